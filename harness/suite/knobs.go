package suite

import (
	"fmt"
	"reflect"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/target"
	"cartwheel/internal/engine"
	"cartwheel/internal/target/reference"
)

// Knobs are the settings of a run: the flags of "cartwheel test" as a struct. The zero value of a
// field is its default. [Knobs.Command] prints them as a command line.
type Knobs struct {
	Suite    string // names the run and its folder; default: the workload's name
	Workload string // see Workloads; default "cart"
	Nemesis  string // see Nemeses, separated by commas; default "partition"
	// how times between faults are drawn, see [schedule.Gaps]; default "uniform"
	Gaps        string
	Cluster     string        // see Clusters; default "docker"
	Seed        uint64        // of everything random
	Time        time.Duration // of the load; default 30s, or more for a store that is slow
	Nodes       int           // default 5
	Concurrency int           // client threads; default twice the nodes
	Rate        float64       // operations a second, all threads together; default: the workload's

	R, W   int    // replicas to ask; default: the workload's
	Quorum string // "strict" or "sloppy"; default: the workload's
	Repair string // of reads: "async", "blocking", "none" or "sampled"; default: the workload's

	NoAntiEntropy bool   // nodes do not compare what they hold: hints and reads alone repair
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
	Store  *target.Store   `json:"-"` // the same as a value, for programs; not printed
	There  harness.Cluster `json:"-"` // nodes that the calling program runs; not printed
	// command of a program that talks to the store, see package bridge; default: the store's own
	Client string
	// where a file and a client are looked for; default: the current folder
	Dir string
	// comma-separated containers that are already running, see [docker.Attachment]; or
	// k8s:NAMESPACE/statefulset/NAME
	Attach  string
	NodesAt string // nodes that run anywhere: "n1=HOST:PORT,n2=HOST:PORT"
	// hosts on which nodes are already running: "n1=USER@HOST,n2=USER@HOST:PORT"; and the
	// configuration file of ssh, by default the user's
	SSH, SSHConfig string
	// on which attached nodes serve clients; default: the only one that they expose
	Port int
	// the data directory of attached containers, if disk faults may destroy what is in it
	AllowDamage string
	// the consistency model to check, see [harness.Claims]; default: the one that the store
	// declares
	Promises string
	Settings string      // of the store: "NAME=VALUE,NAME=VALUE"
	Pace     target.Pace // times that override the store's own
	// commands that override the store's own, see [target.Store.WithCommands]
	Ready, Quiescent string

	// the version or image on which nodes start, before a rolling upgrade under load; for the
	// reference store a git revision
	UpgradeFrom string

	Schedule string // file of faults to replay instead of planning them; see schedule.json of a run
	Image    string // of the store, present in the engine; default: see [docker.StoreImage]
	Overlay  string // file for "go build -overlay" when the image is built
	Built    bool   // this program was built with the Overlay, which a simulation needs
	Mutant   string // bug of the catalogue that the Overlay or this build has in it, for Command
	Control  bool   // the run must find something; so must those of workloads that ask too much
	Results  string // folder for results; empty: nothing is written
	// tcpdump filter for the packets to record, or [CaptureAll]; containers only. Default: no
	// capture
	Capture string
	Keep    bool   // leave the cluster running
	Program string // how this program is called, for Command; default "bin/cartwheel"
}

// CaptureAll asks for the packets between nodes, and those of clients.
const CaptureAll = docker.CaptureAll

// ErrKnobs reports invalid settings.
var ErrKnobs = engine.ErrInvalid

// job converts the settings.
func (k Knobs) job() job {
	j := job{
		Test: engine.Test{
			Name: k.Suite,
			Where: harness.Where{
				SSH: k.SSH, SSHConfig: k.SSHConfig,
				Target: k.Target, Client: k.Client, Attach: listed(k.Attach), NodesAt: k.NodesAt,
				Port: k.Port, Dir: k.Dir, Ready: k.Ready, Quiescent: k.Quiescent,
				AllowDamage: k.AllowDamage,
			},
			Settings: listed(k.Settings), Model: harness.Promise(k.Promises),
			Cluster: k.Cluster, Nodes: k.Nodes, Image: k.Image, Overlay: k.Overlay,
			Capture: k.Capture, UpgradeFrom: k.UpgradeFrom,
			Workload: k.Workload, Concurrency: k.Concurrency, Rate: k.Rate,
			Nemesis: k.Nemesis, Gaps: k.Gaps, Schedule: k.Schedule,
			Seed: k.Seed, Time: k.Time, Pace: k.Pace, Mutant: k.Mutant, Control: k.Control,
		},
		Made:    Made{k.Store, k.There},
		results: k.Results, keep: k.Keep, built: k.Built, program: k.Program,
	}
	for _, f := range k.referenceFlags() {
		if value := reflect.ValueOf(f.value); !value.IsZero() {
			j.Settings = append(j.Settings, fmt.Sprintf("%s=%v", f.name, value))
			j.referenceOnly = append(j.referenceOnly, "--"+f.name)
		}
	}
	if k.Overlay != "" {
		j.referenceOnly = append(j.referenceOnly, "--overlay")
	}
	return j
}

// A referenceFlag is a setting of the reference store that also has a flag and a field in [Knobs].
// Further settings need neither: they are set with --set.
type referenceFlag struct {
	name  string
	value any
}

func (k Knobs) referenceFlags() []referenceFlag {
	return []referenceFlag{
		{reference.ReadQuorum, k.R},
		{reference.WriteQuorum, k.W},
		{reference.Quorum, k.Quorum},
		{reference.Repair, k.Repair},
		{"no-anti-entropy", k.NoAntiEntropy},
		{"hint-bytes", k.HintBytes},
		{"hint-rate", k.HintRate},
		{reference.Durability, k.Durability},
		{"flush-after", k.FlushAfter},
		{reference.Vary, k.Vary},
	}
}

// knobs is the inverse of [Knobs.job], for [Kubernetes].
func (j job) knobs() Knobs {
	return Knobs{
		Suite: j.Name, Target: j.Target, Client: j.Client, Attach: strings.Join(j.Attach, ","),
		NodesAt: j.NodesAt, Port: j.Port, Dir: j.Dir, Ready: j.Ready, Quiescent: j.Quiescent,
		Settings: strings.Join(j.Settings, ","), Promises: string(j.Model),
		Cluster: j.Cluster, Nodes: j.Nodes, Image: j.Image, Overlay: j.Overlay, Capture: j.Capture,
		Workload: j.Workload, Concurrency: j.Concurrency, Rate: j.Rate,
		Nemesis: j.Nemesis, Gaps: j.Gaps, Schedule: j.Schedule,
		Seed: j.Seed, Time: j.Time, Pace: j.Pace, Mutant: j.Mutant, Control: j.Control,
		Store: j.Store, There: j.There, AllowDamage: j.AllowDamage,
		SSH: j.SSH, SSHConfig: j.SSHConfig,
		Results: j.results, Keep: j.keep, Built: j.built, Program: j.program,
		UpgradeFrom: j.UpgradeFrom,
	}
}

// listed splits a comma-separated list.
func listed(list string) []string {
	if list == "" {
		return nil
	}
	return strings.Split(list, ",")
}
