package target

import (
	"cartwheel/harness"
	"cartwheel/harness/cluster/ssh"
)

// sshServiceSpec is the field ssh of a file.
type sshServiceSpec struct {
	Find  commandWords `yaml:"find"`
	Stop  commandWords `yaml:"stop"`
	Start commandWords `yaml:"start"`
	Logs  commandWords `yaml:"logs"`
}

func (s sshServiceSpec) commands() ssh.Service {
	return ssh.Service{Find: s.Find, Stop: s.Stop, Start: s.Start, Logs: s.Logs}
}

// check validates the commands. checkTemplates validates the templates of a field.
func (s sshServiceSpec) check(all *fieldProblems, checkTemplates func(field string, texts ...string)) {
	all.require(len(s.Find) > 0 || len(s.Stop)+len(s.Start) == 0, "ssh",
		"stop and start need find, a command that prints the ids of the store's processes")
	checkTemplates("ssh.find", s.Find...)
	checkTemplates("ssh.stop", s.Stop...)
	checkTemplates("ssh.start", s.Start...)
	checkTemplates("ssh.logs", s.Logs...)
}

// Services returns the function that fills the templates of [Store.SSH] for a node.
func (s Store) Services(settings map[string]string) func(harness.NodeID, map[harness.NodeID]string) ssh.Service {
	return func(n harness.NodeID, members map[harness.NodeID]string) ssh.Service {
		fill := newNodeTemplateData(n, members, settings).renderAll
		return ssh.Service{
			Find: fill(s.SSH.Find...), Stop: fill(s.SSH.Stop...), Start: fill(s.SSH.Start...),
			Logs: fill(s.SSH.Logs...),
		}
	}
}
