package suite

import (
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/launch/option"
	"cartwheel/harness/target"
	"cartwheel/internal/plaintext"
)

// A Config holds the settings of a run: the flags of "cartwheel test" as a struct. The zero value of a
// field is its default. [Config.Command] prints them as a command line.
type Config struct {
	Suite    string // names the run and its folder; default: the workload's name
	Workload string // see Workloads; default "cart"
	Nemesis  string // see Nemeses, separated by commas; default "partition"
	// how times between faults are drawn, see [schedule.Gaps]; default "uniform"
	Gaps        string
	Cluster     string        // see Clusters; default "docker"
	Seed        uint64        // determines all random choices
	Time        time.Duration // of the load; default 30s, or more for a store that is slow
	Nodes       int           // default 5
	Concurrency int           // client threads; default twice the nodes
	Rate        float64       // operations a second, all threads together; default: the workload's

	R, W   int    // read and write quorums; default: the workload's
	Quorum string // "strict" or "sloppy"; default: the workload's
	Repair string // of reads: "async", "blocking", "none" or "sampled"; default: the workload's

	NoAntiEntropy bool   // disables anti-entropy: only hints and reads repair replicas
	HintBytes     uint64 // bytes of hints that a node keeps for others; default: the workload's
	// bytes of hints a second that a node delivers to one owner; default: the workload's
	HintRate int

	Durability string // of writes: "all", "one" or "none"; default: the workload's
	// delay until writes with a lower durability are flushed; required for durability "none".
	// Default: the workload's
	FlushAfter time.Duration
	Vary       bool // the seed chooses the store's other settings

	// Target is a built-in store, or a file that describes one; see package target. If it and the
	// next six fields are empty, the run starts the reference store.
	Target string
	Store  *target.Store   `json:"-"` // replaces Target with a Go value; not printed
	There  harness.Cluster `json:"-"` // nodes that the calling program runs; not printed
	// command of a program that talks to the store, see package bridge; default: the store's own
	Client string
	// base folder for the target file and the client program; default: the current folder
	Dir string
	// comma-separated containers that are already running, see [docker.Attachment]; or
	// k8s:NAMESPACE/statefulset/NAME
	Attach  string
	NodesAt string // nodes that run anywhere: "n1=HOST:PORT,n2=HOST:PORT"
	// hosts on which nodes are already running: "n1=USER@HOST,n2=USER@HOST:PORT"; and the
	// configuration file of ssh, by default the user's
	SSH, SSHConfig string
	// the port on which attached nodes serve clients; default: the only one that they expose
	Port int
	// the data directory of attached containers, if disk faults may destroy what is in it
	AllowDamage string
	// the consistency model to check, see [harness.Claims]; default: the one that the store
	// declares
	Promises string
	Settings string      // of the store: "NAME=VALUE,NAME=VALUE"
	Pace     target.Pace // time limits that override the store's own
	// commands that override the store's own, see [target.Store.WithCommands]
	Ready, Quiescent string

	// the version or image on which nodes start, before a rolling upgrade under load; for the
	// reference store a git revision
	UpgradeFrom string

	Schedule string // file of faults to replay instead of planning them; see schedule.json of a run
	Image    string // of the store, present in the engine; default: see [docker.StoreImage]
	Overlay  string // file for "go build -overlay" when the image is built
	Built    bool   // this program was built with the Overlay, which a simulation needs
	Mutant   string // id of the seeded bug in the Overlay or this build, for Command
	Control  bool   // expect a violation; control workloads imply this
	Results  string // folder for results; empty: nothing is written
	// tcpdump filter for the packets to record, or [CaptureAll]; containers only. Default: no
	// capture
	Capture string
	Keep    bool   // leave the cluster running
	Program string // how this program is called, for Command; default "bin/cartwheel"

	// Flags has the values of flags that have no field here, in the syntax of a URL's query:
	// "NAME=VALUE&NAME=VALUE".
	Flags string

	// Test, if it is not nil, resets all fields but Store, There, Built, Results, Keep and Program to
	// their defaults.
	//
	// Deprecated: set the other fields instead.
	Test *OpaqueTest `json:"-"`
}

// CaptureAll asks for the packets between nodes, and those of clients.
const CaptureAll = docker.CaptureAll

// ErrConfig reports invalid settings.
var ErrConfig = engine.ErrInvalid

// Command returns the command line that repeats the run from the same working directory. A run that
// a program built from Go values has none.
func (k Config) Command() string {
	t, env, _ := k.toTest(Hooks{}) // [Check] reports the error
	return launch.CommandLine(t, env)
}

// Arguments returns the command line of the run without the program's name. For brevity it omits
// defaults and the results directory.
func (k Config) Arguments() []string {
	t, env, _ := k.toTest(Hooks{}) // [Check] reports the error
	return launch.Arguments(t, env)
}

// Quoted quotes a word for a shell.
func Quoted(s string) string { return plaintext.ShellWord(s) }

// toTest converts the settings and the hooks to the arguments of [launch.Run]. An error is about
// Config.Flags.
func (k Config) toTest(h Hooks) (t engine.Test, env launch.Env, err error) {
	env = launch.Env{
		Hooks: launch.Hooks(h), Store: k.Store, There: k.There,
		Results: k.Results, Keep: k.Keep, Built: k.Built, Program: k.Program,
	}
	if k.Test != nil {
		return t, env, nil
	}

	for _, o := range option.Table {
		if knob := o.FieldInConfig(&k); o.Group == option.ReferenceGroup && knob.IsValid() && !knob.IsZero() {
			env.ReferenceFlags = append(env.ReferenceFlags, "--"+o.Name)
		}
	}

	t.Name, t.Dir, t.Mutant, t.Control = k.Suite, k.Dir, k.Mutant, k.Control
	err = option.CopyConfigToTest(&t, &k)
	return t, env, err
}

// configOf is the inverse of [Config.toTest], for [Kubernetes]. All settings are in Config.Settings.
func configOf(t engine.Test, env launch.Env) Config {
	k := Config{
		Suite: t.Name, Dir: t.Dir, Mutant: t.Mutant, Control: t.Control, Store: env.Store, There: env.There,
		Results: env.Results, Keep: env.Keep, Built: env.Built, Program: env.Program,
	}
	option.CopyTestToConfig(&k, t)
	return k
}
