package option

import (
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/engine"
	"cartwheel/nemesis/schedule"
)

// Headings in the help of commands.
const (
	StoreGroup     = "Store under test"
	LoadGroup      = "Workload and faults"
	ResultsGroup   = "Results"
	TimeoutsGroup  = "Timeouts and readiness"
	CrashesGroup   = "Crashes and logs"
	ReferenceGroup = "Reference store only"
)

// Table lists all flags, in the order in which a command line prints them.
var Table = []Option{
	{
		Name: "workload", Group: LoadGroup, AlwaysPrinted: true,
		Field: func(t *engine.Test) any { return &t.Workload },
		Usage: "what clients do (default register for third-party stores, cart for the " +
			`reference store); "cartwheel test --help" lists them`,
	},
	{
		Name: "nemesis", Group: LoadGroup, In: Searches, Default: "partition", AlwaysPrinted: true,
		Field: func(t *engine.Test) any { return &t.Nemesis },
		Usage: "faults to inject, separated by commas: " + engine.NoNemesis + ", " +
			strings.Join(engine.FaultKinds(), ", ") + ", a script such as ./fault.sh, or " + engine.AllNemeses,
	},
	{
		Name: "time", Group: LoadGroup, In: Searches, Default: "30s", AlwaysPrinted: true, Positive: true,
		Field: func(t *engine.Test) any { return &t.Time },
		Usage: "how long clients run; without this flag it grows if --notice needs more",
	},
	{
		Name: "seed", Group: LoadGroup, AlwaysPrinted: true,
		Field: func(t *engine.Test) any { return &t.Seed },
		Usage: "random seed for operations and faults; the same seed repeats them (default: a " +
			"new one, printed first)",
	},
	{
		Name: "episode", Group: LoadGroup, In: Hunt, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.Episode },
		Usage: "run one short sequence of faults, such as partition.returns, in place of random faults; " +
			"a hunt also takes all, and then runs only episodes",
	},
	{
		Name: "gaps", Group: LoadGroup, In: Searches, Default: schedule.GapsUniform,
		Field: func(t *engine.Test) any { return &t.Gaps },
		Usage: "distribution of the times between faults: " + strings.Join(schedule.Gaps(), ", "),
	},
	{
		Name: "overlap", Group: LoadGroup, In: Hunt, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.Overlap },
		Usage: "how kinds of fault overlap: random (the default); none, so that they take turns; or " +
			"windows, which also aims faults at moving data",
	},
	{
		Name: "fault-time", Group: LoadGroup, In: Hunt, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.FaultTime },
		Usage: "mean length of a fault; 100ms restarts a killed node at once (default: a few " +
			"seconds more than --notice)",
	},
	{
		Name: "gap-time", Group: LoadGroup, In: Hunt, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.GapTime },
		Usage: "mean time from the store's recovery to the next fault of a kind (default: 3s)",
	},
	{
		Name: "unusual-keys", Group: LoadGroup, In: Hunt, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.UnusualKeys },
		Usage: "give the store keys and values with punctuation, Unicode and the like, as far as " +
			"it accepts them",
	},
	{
		Name: "faults-until", Group: LoadGroup,
		Field: func(t *engine.Test) any { return &t.FaultsUntil },
		Usage: "begin no further fault after this time, as in the runs of a hunt",
	},
	{
		Name: "ops-until", Group: LoadGroup,
		Field: func(t *engine.Test) any { return &t.OpsUntil },
		Usage: "after so many operations begin no further fault, and slow down to 100 a second",
	},
	{
		Name: "placement", Group: LoadGroup, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return (*string)(&t.Placement) },
		Usage: "reuse the keys' prefix and the nodes' addresses of a run; its test.json has the value",
	},
	{
		Name: "cluster", Group: StoreGroup, Default: "docker",
		Field: func(t *engine.Test) any { return &t.Cluster },
		Usage: "where the nodes run: docker, sim, sim-grpc, sim-ties, k8s; only the reference " +
			"store can be simulated",
	},
	{
		Name: "target", Group: StoreGroup, In: Searches, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.Target },
		Usage: `the store to test: a name from "cartwheel targets", or a file that describes a ` +
			"store; a version may follow, as in etcd:3.5 (default cartwheel.yaml, or else cartwheel)",
	},
	{
		Name: "compose", Group: StoreGroup, In: Hunt | ClientCheck, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.Compose },
		Usage: "start a private copy of the cluster in this compose file, or in the directory " +
			"that has one; may be repeated; see docs/reference/COMPOSE.md",
	},
	{
		Name: "service", Group: StoreGroup, In: Hunt | ClientCheck, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.Services },
		Usage: "with --compose: a service that is a node; may be repeated (default: those of " +
			"the most used image that listen)",
	},
	{
		Name: "without", Group: StoreGroup, In: Hunt | ClientCheck, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.Without },
		Usage: "with --compose: a service to leave out; may be repeated",
	},
	{
		Name: "data", Group: StoreGroup, In: Hunt | ClientCheck, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.Data },
		Usage: "with --compose: the data directory in the nodes' containers (default: the " +
			"volume that they write)",
	},
	{
		Name: "attach", Group: StoreGroup, In: Hunt | ClientCheck, CommandLineOnly: true, List: true,
		Field: func(t *engine.Test) any { return &t.Attach },
		Usage: "test containers that are running already: a compose project, PROJECT/SERVICE, a " +
			"container's name, or a label KEY=VALUE; may be repeated. Or pods: " +
			"k8s:NAMESPACE/statefulset/NAME",
	},
	{
		Name: "ssh", Group: StoreGroup, In: Hunt | Doctor | ClientCheck, CommandLineOnly: true, List: true,
		Field: func(t *engine.Test) any { return &t.SSH },
		Usage: "hosts on which the nodes are running, and which you can log in to: " +
			"n1=[USER@]HOST[:PORT],n2=...; may be repeated; see docs/guides/REMOTE.md",
	},
	{
		Name: "ssh-config", Group: StoreGroup, In: Hunt | Doctor | ClientCheck, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.SSHConfig },
		Usage: "with --ssh: the configuration file of ssh (default: your own)",
	},
	{
		Name: "nodes-at", Group: StoreGroup, In: Hunt | ClientCheck, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.NodesAt },
		Usage: "test nodes that are running anywhere, with only scripts as faults: n1=HOST:PORT,n2=HOST:PORT",
	},
	{
		Name: "port", Group: StoreGroup, In: Hunt | ClientCheck, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.Port },
		Usage: "with --compose, --attach or --ssh: port for clients on the nodes (default: the " +
			"target's, or the only exposed one)",
	},
	{
		Name: "allow-damage", Group: LoadGroup, In: Hunt, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.AllowDamage },
		Usage: "with --attach: the containers' data directory; disk faults may then destroy the " +
			"data in it",
	},
	{
		Name: "client", Group: StoreGroup, In: Hunt | ClientCheck, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.Client },
		Usage: "your client program for the store, such as ./client.py; see docs/reference/CLIENT-PROTOCOL.md",
	},
	{
		Name: "promises", Group: StoreGroup, In: Hunt | ClientCheck, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return (*string)(&t.Model) },
		Usage: "the consistency model to check a third-party store against: " + consistencyModelNames() +
			" (default: the target's)",
	},
	{
		Name: "availability", Group: StoreGroup, In: Hunt, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.Availability },
		Usage: "which nodes of a third-party store must serve under faults: majority, away=K, " +
			"away=zone, peers=K, live or none; a latency may follow, as in majority,p99.9=300ms " +
			"(default: the target's)",
	},
	{
		Name: "replica-repair", Group: StoreGroup, In: Hunt, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.ReplicaRepair },
		Usage: "how a third-party store repairs its replicas: automatic, never, or a hook or command " +
			"that runs like --ready after the last fault (default: the target's, or automatic)",
	},
	{
		Name: "durable-replicas", Group: StoreGroup, In: Hunt, CommandLineOnly: true,
		NoOptDefault: "true",
		Field:        func(t *engine.Test) any { return &t.DurableReplicas },
		Usage: "a node of a third-party store must keep its own copy in a crash; needs a client " +
			"with get-local (default: the target's)",
	},
	{
		Name: "atomic-conditions", Group: StoreGroup, In: Hunt, CommandLineOnly: true,
		NoOptDefault: "true",
		Field:        func(t *engine.Test) any { return &t.AtomicConditions },
		Usage: "at most one conditional write of a third-party store may succeed on each condition, " +
			"under any model (default: the target's)",
	},
	{
		Name: "zones", Group: StoreGroup, In: Hunt, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.Zones },
		Usage: "the racks or datacenters of a third-party store's nodes, in rotation: with a,b " +
			"n1 and n3 are in a (default: the target's)",
	},
	{
		Name: "startup", Group: TimeoutsGroup, In: Searches, CommandLineOnly: true, Positive: true,
		Field: func(t *engine.Test) any { return &t.TimeLimits.Startup },
		Usage: "how long a node may take until it serves, at the start and after a restart " +
			"(default: the store's, or 5m)",
	},
	{
		Name: "timeout", Group: TimeoutsGroup, In: Searches, CommandLineOnly: true, Positive: true,
		Field: func(t *engine.Test) any { return &t.TimeLimits.Timeout },
		Usage: "how long a client waits for one operation (default: the store's, or 3s)",
	},
	{
		Name: "notice", Group: TimeoutsGroup, In: Searches, CommandLineOnly: true, Positive: true,
		Field: func(t *engine.Test) any { return &t.TimeLimits.Notice },
		Usage: "how long nodes take to detect that another one is gone; faults last longer " +
			"(default: the store's)",
	},
	{
		Name: "settle", Group: TimeoutsGroup, In: Searches, CommandLineOnly: true, Positive: true,
		Field: func(t *engine.Test) any { return &t.TimeLimits.Settle },
		Usage: "deadline for the nodes to converge after the last fault (default: the store's, " +
			"or 30s)",
	},
	{
		Name: "tombstones", Group: TimeoutsGroup, In: Hunt, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.TimeLimits.Tombstones },
		Usage: "how long the store keeps tombstones; --workload delete lets keys rest longer",
	},
	{
		Name: "ready", Group: TimeoutsGroup, In: Hunt | ClientCheck, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.Ready },
		Usage: "command that exits with 0 once a node serves; it runs in each node's container, " +
			"with --nodes-at on this machine",
	},
	{
		Name: "quiescent", Group: TimeoutsGroup, In: Hunt, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.Quiescent },
		Usage: "command that exits with 0 once a node has no handoff or repair left; it runs " +
			"like --ready",
	},
	{
		Name: "nodes", Group: StoreGroup, In: Searches, Positive: true,
		Field: func(t *engine.Test) any { return &t.Nodes },
		Usage: "number of nodes (default: 5, or as the target specifies)",
	},
	{
		Name: "concurrency", Group: LoadGroup, In: Searches, Positive: true,
		Field: func(t *engine.Test) any { return &t.Concurrency },
		Usage: "number of concurrent clients (default: twice the nodes; at least 10 for " +
			"transactions)",
	},
	{
		Name: "rate", Group: LoadGroup, In: Searches,
		Field: func(t *engine.Test) any { return &t.Rate },
		Usage: "operations per second, of all clients together (default: the workload's)",
	},
	{
		Name: harness.AdjustWrites, Group: LoadGroup, In: Hunt, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.Writes },
		Usage: "percentage of a third-party store's operations that write (default 50)",
	},
	{
		Name: harness.AdjustKeys, Group: LoadGroup, In: Hunt, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.Keys },
		Usage: "keys of a third-party store that are in use at a time (default and minimum: one " +
			"for five clients)",
	},
	{
		Name: harness.AdjustValueSize, Group: LoadGroup, In: Hunt, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.ValueSize },
		Usage: "size of the values in a third-party store, such as 64KB; reads verify their " +
			"content (default: a few bytes)",
	},
	{
		Name: "set", Group: StoreGroup, In: Sim | Hunt, CommandLineOnly: true, List: true,
		Field: func(t *engine.Test) any { return &t.Settings },
		Usage: "setting of any store, the reference store too, as NAME=VALUE; may be repeated; " +
			`"cartwheel targets NAME" lists them`,
	},
	{
		Name: "schedule", Group: LoadGroup, In: Sim,
		Field: func(t *engine.Test) any { return &t.Schedule },
		Usage: "replay the faults in this file: the schedule.json of a run, which you may edit",
	},
	{
		Name: "image", Group: StoreGroup, In: Hunt | ClientCheck, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.Image },
		Usage: "container image of the store (default: the target's own)",
	},
	{
		Name: "upgrade-from", Group: LoadGroup, In: Hunt, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.UpgradeFrom },
		Usage: "start the nodes on this older version or image, and upgrade them one by one " +
			"under load",
	},
	{
		Name: "overlay", Group: ReferenceGroup,
		Field: func(t *engine.Test) any { return &t.Overlay },
		Usage: `file for "go build -overlay", to build the store with a bug of your own`,
	},
	{
		Name: "capture", Group: ResultsGroup, NoOptDefault: docker.CaptureAll,
		Field: func(t *engine.Test) any { return &t.Capture },
		Usage: "record the packets of every node for Wireshark; --capture='FILTER' limits them, " +
			"in tcpdump's syntax, such as 'tcp port 7070' or 'host n2'",
	},
	{
		Name: "crash-pattern", Group: CrashesGroup, In: Hunt, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.Crashes.Patterns },
		Usage: "regular expression for lines of the nodes' logs that are crashes, in addition to " +
			"the built-in ones; may be repeated",
	},
	{
		Name: "crash-ignore", Group: CrashesGroup, In: Hunt, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.Crashes.Ignore },
		Usage: "regular expression for a line of a crash report or exception that is to be " +
			"ignored; may be repeated",
	},
	{
		Name: "crash-exit", Group: CrashesGroup, In: Hunt, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.Crashes.Exits },
		Usage: "regular expression for a line with which the store announces a deliberate exit; " +
			"may be repeated",
	},
	{
		Name: "log-file", Group: CrashesGroup, In: Hunt, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.Crashes.Logs },
		Usage: "log file on the nodes to search and to keep, besides their output; may be repeated",
	},
	{
		Name: "keep-data", Group: ResultsGroup, In: Hunt, CommandLineOnly: true,
		Field: func(t *engine.Test) any { return &t.KeepData },
		Usage: "how much of each node's data directory a failed run keeps, compressed; 0: nothing " +
			"(default " + engine.DefaultKeepData + ")",
	},

	// These apply to one execution, and are not stored in its test.
	{
		Name: "results", Group: ResultsGroup, Default: "results",
		Usage: "folder for results",
	},
	{
		Name: "keep", Group: ResultsGroup,
		Usage: "leave the cluster running at the end, until 'cartwheel clean' removes it",
	},

	// Further settings of the reference store need no row, because --set reaches them.
	referenceSettingOption(Option{
		Name: "read-quorum", Short: "r", Field: newVariable[int], Positive: true,
		Usage: "replicas that must answer a read (R; default: the workload's)",
	}),
	referenceSettingOption(Option{
		Name: "write-quorum", Short: "w", Field: newVariable[int], Positive: true,
		Usage: "replicas that must store a write (W; default: the workload's)",
	}),
	referenceSettingOption(Option{
		Name: "quorum", Field: newVariable[string],
		Usage: "which nodes count for quorums: strict, only the key's owners; sloppy, also " +
			"fallback nodes for owners that are down (default: the workload's)",
	}),
	referenceSettingOption(Option{
		Name: "repair", Field: newVariable[string],
		Usage: "read repair: async, blocking, none, sampled (default: the workload's)",
	}),
	referenceSettingOption(Option{
		Name: "no-anti-entropy", Field: newVariable[bool],
		Usage: "switch anti-entropy off: only hints and read repair bring replicas up to date",
	}),
	referenceSettingOption(Option{
		Name: "hint-bytes", Field: newVariable[uint64],
		Usage: "bytes of hints that a node stores for others (default: the workload's, or else " +
			"the store's)",
	}),
	referenceSettingOption(Option{
		Name: "hint-rate", Field: newVariable[int],
		Usage: "bytes of hints per second that a node sends to one owner (default: the " +
			"workload's, or else the store's)",
	}),
	referenceSettingOption(Option{
		Name: "durability", Field: newVariable[string],
		Usage: "which replicas have a write on disk when it is acknowledged: all, one (the " +
			"coordinator), none (experimental, needs --flush-after) (default: the workload's)",
	}),
	referenceSettingOption(Option{
		Name: "flush-after", Field: newVariable[time.Duration],
		Usage: "how long a write may stay only in memory, where --durability allows it " +
			"(default: the workload's, or else the store's)",
	}),
	referenceSettingOption(Option{
		Name: "vary", Field: newVariable[bool],
		Usage: "let the seed choose settings of the store, such as small limits on its memory",
	}),
}

// referenceSettingOption returns a flag that stands for the reference store's setting of the same
// name.
func referenceSettingOption(o Option) Option {
	o.Setting, o.Group, o.In = true, ReferenceGroup, Sim
	return o
}

// newVariable is the [Option.Field] of a setting, which a test stores only as text.
func newVariable[T any](*engine.Test) any { return new(T) }

func consistencyModelNames() string {
	var names []string
	for _, c := range harness.Claims() {
		names = append(names, string(c.Promise))
	}
	return strings.Join(names, ", ")
}
