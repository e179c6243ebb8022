package target

import (
	"context"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/layout"
	"cartwheel/harness/reference/sim"
	"cartwheel/harness/target/thirdparty"
)

// A Store describes a store under test. A zero field means that the store lacks that feature.
type Store struct {
	Name string
	Doc  string // one sentence
	// the default consistency model to check; empty: each workload defines its own
	Promise harness.ConsistencyModel
	Nodes   int // default size of a cluster
	Least   int // smallest size of a cluster
	Port    int // where nodes serve clients
	// Roles are those that the target file states for a compose file or for attached containers.
	Roles layout.Roles
	// Layout names the nodes of a compose file, if they have roles.
	Layout harness.Layout
	// Copies is the number of replicas of each key. It is set only for stores whose requests and
	// nodes support harness.ReadOptions, WriteOptions and StoreOptions.
	Copies    int
	Settings  []Setting
	Variation Variation // what a hunt may vary
	// Pace returns the store's time limits for these settings. Nil means the zero Pace.
	Pace func(settings map[string]string) (Pace, error)
	// Claims returns the store's further guarantees for these settings. Nil means none.
	Claims func(settings map[string]string) (Claims, error)
	// Known returns what a hunt accepts or leaves out with these settings. Nil means nothing.
	Known func(settings map[string]string) (Known, error)
	// Ready and Quiescent are commands for a [Shell], with templates. They exit with 0 once a node
	// serves, and once it has no handoff or repair left.
	Ready, Quiescent []string
	// Repair is the field repair of a target file, as words. Set it with [Store.WithRepair].
	Repair []string
	Admin  Admin
	SSH    Service // controls the store on hosts that a run logs in to
	// Prepare lists setup commands for nodes that the harness did not start.
	Prepare []string
	// Damage says how disk faults may damage the files of attached nodes.
	Damage docker.Damage
	// Crashes adds patterns and files to the search for crashes in the nodes' logs.
	Crashes crash.Rules
	// Tried says which real servers and versions the target has been tested with.
	Tried string
	// Untried is set if the target has never run against a real server.
	Untried   bool
	Weaker    []Weaker
	Published []Publication
	Pods      *Pods    // how to run nodes in containers
	Simulate  Simulate // how to simulate nodes
	Protocol  Protocol // how clients talk to nodes, unless Connect is set
	// Functions limits the functions of clients that runs call. Nil allows all.
	Functions []string
	// Connect returns the target for one run. Default: clients that use Protocol.
	Connect func(r Run) harness.Target

	secrets           fileSecrets
	composeTargetFile *targetFile // its compose files, and what a target file adds to them
}

// Trial returns a command line that tests the store, with the extra arguments args. name is the
// value of --target, already quoted for a shell.
func (s Store) Trial(name, args string) string {
	command := "cartwheel test"
	if name != OwnName {
		command += " --target " + name
	}
	if s.Pods == nil {
		command += " --attach PROJECT"
	}
	if args == "" && s.Nodes == 1 {
		args = "--nemesis kill" // the default, a partition, needs two nodes
	}
	if args != "" {
		command += " " + args
	}
	return command
}

// Attached returns the store with the default settings for --attach. Existing nodes usually have
// the store's stock configuration instead of the one in its target file.
func (s Store) Attached() Store {
	return s.withDefaults(func(o Setting) string { return o.Attached })
}

// InOwnImage returns the store with the default settings for the image that its file names. Other
// versions may support more.
func (s Store) InOwnImage() Store {
	return s.withDefaults(func(o Setting) string { return o.OwnImage })
}

func (s Store) withDefaults(defaultOf func(Setting) string) Store {
	s.Settings = slices.Clone(s.Settings)
	for i, o := range s.Settings {
		if value := defaultOf(o); value != "" {
			others := slices.DeleteFunc(slices.Clone(o.Values), func(v string) bool { return v == value })
			s.Settings[i].Values = append([]string{value}, others...)
		}
	}
	return s
}

// A Pace holds the time limits that a run allows a store.
type Pace = harness.TimeLimits

// Claims are a store's guarantees beyond its consistency model.
type Claims = thirdparty.Claims

// Weaker is a setting that weakens a store's guarantees. Runs still check the store's usual
// consistency model unless --promises names another.
type Weaker struct {
	Setting string // "NAME=VALUE"
	Promise harness.ConsistencyModel
}

// Pods describe how nodes run in containers.
type Pods struct {
	// Image returns the image of the store, and builds it if necessary.
	Image func(ctx context.Context, b docker.Build) (string, error)
	// Options returns the options that depend on the store.
	Options func(r Run) docker.Options
	// Version returns the version of the store in its image; nil if it has none.
	Version func(ctx context.Context, image string) (string, error)
	// Composed is set if a compose file describes the nodes. Image must then precede Options.
	Composed bool
	// Exclusive is set if only one cluster can run at a time.
	Exclusive bool
	// Trial is set if the compose file leaves the nodes, their port or their data in doubt. It
	// starts them once; a store that is read afterwards has the result.
	Trial func(ctx context.Context, r Run, complete func(*docker.Options)) error
}

// Compose names compose files, and what cannot be inferred from them. See
// docs/reference/COMPOSE.md.
type Compose struct {
	Files    []string // or directories that have them
	Services []string // the nodes
	Without  []string // services to leave out
	Port     int      // for clients, in the container
	Data     string   // the data directory in the container
}

// Simulate returns a function that makes a simulated cluster, and the target that connects to it.
// Use both for one run only.
type Simulate func(tier sim.Options, o harness.StoreOptions) (fresh func() (*sim.Cluster, error), t harness.Target)
