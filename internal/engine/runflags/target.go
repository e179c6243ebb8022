package runflags

import (
	"strings"

	"github.com/spf13/pflag"

	"cartwheel/harness"
	"cartwheel/harness/suite"
	"cartwheel/harness/target"
)

// Target adds the flags that say which store to test, and where its nodes are.
func Target(f *pflag.FlagSet, k *suite.Knobs) {
	var promises []string
	for _, c := range harness.Claims() {
		promises = append(promises, string(c.Promise))
	}
	f.StringVar(&k.Target, "target", "",
		"the store to test: a name from \"cartwheel targets\", or a file that describes a "+
			"store; a version may follow, as in etcd:3.5 (default "+target.OwnName+")")
	f.Var((*list)(&k.Attach), "attach",
		"test containers that are running already: a compose project, PROJECT/SERVICE, a "+
			"container's name, or a label KEY=VALUE; may be repeated. Or pods: "+
			"k8s:NAMESPACE/statefulset/NAME")
	SSH(f, k, "test nodes that are running on hosts which you can log in to")
	f.StringVar(&k.NodesAt, "nodes-at", "",
		"test nodes that are running anywhere, without faults: n1=HOST:PORT,n2=HOST:PORT")
	f.IntVar(&k.Port, "port", 0,
		"with --attach or --ssh: port for clients on the nodes (default: the target's, or the "+
			"only exposed one)")
	f.StringVar(&k.AllowDamage, "allow-damage", "",
		"with --attach: the containers' data directory; disk faults may then destroy the data "+
			"in it")
	f.StringVar(&k.Client, "client", "",
		"your client program for the store, such as ./client.py; see docs/CLIENTS.md")
	f.StringVar(&k.Promises, "promises", "",
		"the consistency model to check a third-party store against: "+strings.Join(promises,
			", ")+" (default: the target's)")
	f.Var((*list)(&k.Settings), "set",
		"setting of any store, the reference store too, as NAME=VALUE; may be repeated; "+
			`"cartwheel targets NAME" lists them`)
}

// SSH adds the flags that name hosts.
func SSH(f *pflag.FlagSet, k *suite.Knobs, purpose string) {
	f.Var((*list)(&k.SSH), "ssh",
		purpose+": n1=[USER@]HOST[:PORT],n2=...; may be repeated; see docs/SSH.md")
	f.StringVar(&k.SSHConfig, "ssh-config", "",
		"with --ssh: the configuration file of ssh (default: your own)")
}

// A list is a flag that may be repeated. It joins its values with commas.
type list string

func (l *list) String() string { return string(*l) }
func (l *list) Type() string   { return "strings" }
func (l *list) Set(value string) error {
	if *l != "" {
		value = string(*l) + "," + value
	}
	*l = list(value)
	return nil
}
