package harness

import "strings"

// An Effect is something that a fault does to a cluster. Effects can be combined with |. The
// runner, the checkers and the report ask a fault for its effects, and do not match its name.
type Effect uint

// The effects of faults.
const (
	BlocksLinks    Effect = 1 << iota // packets on some links are dropped
	FreezesNodes                      // processes are stopped, and later resumed
	KillsNodes                        // processes end, and are restarted when the fault is healed
	MayRestart                        // a node may run a new process afterwards
	DropsUnsynced                     // a real disk loses what was not synced
	ImpairsDisk                       // a disk is slow, fails, or has damaged files
	SkewsClocks                       // wall clocks are wrong
	ChangesMembers                    // nodes join or leave the cluster
	RunsTask                          // an administrative task runs, such as a backup
	RefusesClients                    // a node serves other nodes, but no clients
	NeedsRealNodes                    // no simulation can repeat the fault
	RunsUserCode                      // the user's code may do anything to any node
	KillsAgain                        // healing kills a node once more while it starts
	TracesCalls                       // a tracer stops a node at a system call or in a function
	HoldsThread                       // one thread of a node waits, while its other threads run
	AwaitsWrites                      // it tests only the writes that succeed after it has killed a first node

	failsIO         // reads or writes of a disk return errors
	losesDisk       // a member's disk is gone once the fault is injected
	losesDiskOnHeal // a member's disk is gone once the fault is healed
	rewindsDisk     // a member runs on an earlier state of its disk, and nothing there shows it
)

// OwnCrash is the name of a kill that no nemesis has injected: its nodes have crashed by
// themselves, and the run restarts them.
const OwnCrash = "crashed"

// faultEffects maps each fault kind to the effects of all its faults, and KIND=NAME to the
// additional effects of one fault. The table is here and not in package nemesis, because checkers
// need it for stored histories.
var faultEffects = map[string]Effect{
	"partition":  BlocksLinks,
	"packet":     0,
	"pause":      FreezesNodes,
	"clock":      SkewsClocks,
	"kill":       KillsNodes | MayRestart,
	"power":      KillsNodes | MayRestart | DropsUnsynced | NeedsRealNodes,
	"crash":      KillsNodes | MayRestart | TracesCalls | NeedsRealNodes,
	"stall":      HoldsThread | TracesCalls | NeedsRealNodes,
	"disk":       ImpairsDisk | MayRestart,
	"membership": ChangesMembers | MayRestart,
	"operator":   RunsTask,
	"script":     NeedsRealNodes | RunsUserCode,
	"custom":     NeedsRealNodes | RunsUserCode,

	"kill=recovery": KillsAgain,
	"kill=delete":   NeedsRealNodes,
	"kill=drain":    NeedsRealNodes,

	"crash=power":     DropsUnsynced,
	"crash=power-all": DropsUnsynced,
	"crash=degraded":  AwaitsWrites,

	"disk=" + DiskReadErrors:  failsIO,
	"disk=" + DiskWriteErrors: failsIO,
	"disk=" + DiskFull:        failsIO,
	"disk=" + DiskReadOnly:    failsIO,
	"disk=" + DiskFullAll:     failsIO,
	"disk=" + DiskRollback:    rewindsDisk,
	"disk=" + DiskWipe:        rewindsDisk,
	"disk=" + DiskDisaster:    rewindsDisk,

	// Only stored schedules have faults of these two names.
	"disk=" + DiskOld:   NeedsRealNodes,
	"disk=" + DiskEmpty: NeedsRealNodes,

	"membership=replace": losesDisk,
	"membership=rebuild": losesDisk,
	"membership=zombie":  losesDiskOnHeal,
	"membership=evict":   losesDiskOnHeal,
	"membership=rewind":  losesDiskOnHeal | rewindsDisk,

	"operator=" + TaskDrain:        RefusesClients,
	"operator=" + TaskIntervention: ImpairsDisk | MayRestart,
}

// Does reports whether the fault has any of the effects. A fault of an unknown kind has none.
func (f Fault) Does(effects Effect) bool {
	all, name := faultEffects[f.Kind], f.Name
	if all&ChangesMembers != 0 { // a prefix, as in "late-rebuild", only says when it happens
		name = name[strings.LastIndex(name, "-")+1:]
	}
	if f.Upgrade {
		all |= NeedsRealNodes
	}
	if f.Intervention != nil {
		all |= f.Intervention.effects(f)
	}
	return (all|faultEffects[f.Kind+"="+name])&effects != 0
}
