package target

import (
	"context"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/layout"
	"cartwheel/harness/cluster/ssh"
	"cartwheel/harness/engine"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/harness/verdict/failure"
)

// A Store describes a store under test: what its clients do and what it guarantees, and how to run
// its nodes. A zero field means that the store lacks that feature.
type Store struct {
	thirdparty.Store

	Doc  string // one sentence
	Port int    // where nodes serve clients
	// Roles are those that the target file states for a compose file or for attached containers.
	Roles     layout.Roles
	Variation Variation // what a hunt may vary
	// Known returns what a hunt accepts or leaves out with these settings. Nil means nothing.
	Known func(settings map[string]string) (failure.Known, error)
	SSH   ssh.Service // controls the store on hosts that a run logs in to
	// Prepare lists setup commands for nodes that the harness did not start.
	Prepare []string
	// Damage says how disk faults may damage the files of attached nodes.
	Damage docker.Damage
	// Tried says which real servers and versions the target has been tested with.
	Tried string
	// Untried is set if the target has never run against a real server.
	Untried   bool
	Weaker    []Weaker
	Published []Publication
	Pods      *Pods // how to run nodes in containers

	repairWords       []string // the field repair of a target file, see [Store.WithRepair]
	secrets           fileSecrets
	composeTargetFile *targetFile // its compose files, and what a target file adds to them
}

// TestCommand returns a command line that tests the store, with the extra arguments args. name is
// the value of --target, already quoted for a shell.
func (s Store) TestCommand(name, args string) string {
	command := "cartwheel test --target " + name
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
	return s.withDefaults(func(o thirdparty.Setting) string { return o.Attached })
}

// InOwnImage returns the store with the default settings for the image that its file names. Other
// versions may support more.
func (s Store) InOwnImage() Store {
	return s.withDefaults(func(o thirdparty.Setting) string { return o.OwnImage })
}

func (s Store) withDefaults(defaultOf func(thirdparty.Setting) string) Store {
	s.Settings = slices.Clone(s.Settings)
	for i, o := range s.Settings {
		if value := defaultOf(o); value != "" {
			others := slices.DeleteFunc(slices.Clone(o.Values), func(v string) bool { return v == value })
			s.Settings[i].Values = append([]string{value}, others...)
		}
	}
	return s
}

// Weaker is a setting that weakens a store's guarantees. Runs still check the store's usual
// consistency model unless --promises names another.
type Weaker struct {
	Setting string // "NAME=VALUE"
	Model   harness.ConsistencyModel
}

// Pods describe how nodes run in containers.
type Pods struct {
	// Image returns the image of the store, and builds it if necessary.
	Image func(ctx context.Context, b docker.Build) (string, error)
	// Options returns the options that depend on the store.
	Options func(r engine.Session) docker.Options
	// Version returns the version of the store in its image; nil if it has none.
	Version func(ctx context.Context, image string) (string, error)
	// Composed is set if a compose file describes the nodes. Image must then precede Options.
	Composed bool
	// Exclusive is set if only one cluster can run at a time.
	Exclusive bool
	// TrialStart is set if the compose file leaves the nodes, their port or their data in doubt. It
	// starts them once; a store that is read afterwards has the result.
	TrialStart func(ctx context.Context, r engine.Session, complete func(*docker.Options)) error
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
