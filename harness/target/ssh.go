package target

import (
	"cartwheel/harness"
	"cartwheel/internal/cluster/ssh"
)

// A Service holds the commands that find, stop and start a store on a host, and print its log. They
// may contain templates.
type Service = ssh.Service

// service is the field ssh of a file.
type service struct {
	Find  words `yaml:"find"`
	Stop  words `yaml:"stop"`
	Start words `yaml:"start"`
	Logs  words `yaml:"logs"`
}

func (s service) commands() Service {
	return Service{Find: s.Find, Stop: s.Stop, Start: s.Start, Logs: s.Logs}
}

// check validates the commands. fills validates the templates of a field.
func (s service) check(all *problems, fills func(field string, texts ...string)) {
	all.need(len(s.Find) > 0 || len(s.Stop)+len(s.Start) == 0, "ssh",
		"stop and start need find, a command that prints the ids of the store's processes")
	fills("ssh.find", s.Find...)
	fills("ssh.stop", s.Stop...)
	fills("ssh.start", s.Start...)
	fills("ssh.logs", s.Logs...)
}

// Services returns the function that fills the templates of [Store.SSH] for a node.
func (s Store) Services(settings map[string]string) func(harness.NodeID,
	map[harness.NodeID]string) Service {
	return func(n harness.NodeID, members map[harness.NodeID]string) Service {
		fill := contextOf(n, members, settings).filled
		return Service{
			Find: fill(s.SSH.Find...), Stop: fill(s.SSH.Stop...), Start: fill(s.SSH.Start...),
			Logs: fill(s.SSH.Logs...),
		}
	}
}
