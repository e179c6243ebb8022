package suite

import (
	"time"

	"cartwheel/harness"
)

// A Config holds the settings of a run: the flags of "cartwheel test" as a struct. The zero value of a
// field is its default.
type Config struct {
	Suite    string // names the run and its folder; default: the workload's name
	Workload string // default "cart"
	Nemesis  string // kinds of fault, separated by commas; default "partition"
	// how times between faults are drawn, see [schedule.Gaps]; default "uniform"
	Gaps        string
	Cluster     string        // "docker" (the default) or "sim"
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
	// next fields are empty, the run starts the reference store.
	Target string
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
	Settings string             // of the store: "NAME=VALUE,NAME=VALUE"
	Pace     harness.TimeLimits // time limits that override the store's own
	// commands that override the store's own
	Ready, Quiescent string

	// the version or image on which nodes start, before a rolling upgrade under load; for the
	// reference store a git revision
	UpgradeFrom string

	Schedule string // file of faults to replay instead of planning them; see schedule.json of a run
	Image    string // of the store, present in the engine; default: see [docker.StoreImage]
	Overlay  string // file for "go build -overlay" when the image is built
	Mutant   string // id of the seeded bug in the Overlay
	Control  bool   // expect a violation; control workloads imply this
	Results  string // folder for results; empty: nothing is written
	// tcpdump filter for the packets to record, or "all"; containers only. Default: no
	// capture
	Capture string
	Keep    bool // leave the cluster running

	// Flags has the values of flags that have no field here, in the syntax of a URL's query:
	// "NAME=VALUE&NAME=VALUE".
	Flags string
}
