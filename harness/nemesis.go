package harness

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"
)

// A Fault is one entry of a schedule. All its random choices are already made, so a saved schedule
// can be edited and replayed.
type Fault struct {
	ID string `json:"id"` // "f1", "f2", ... in the order of Start
	// "partition", "pause", "kill", "packet", "clock", "disk", "membership", "power",
	// "crash", "stall"
	Kind string `json:"kind"`
	Name string `json:"name"` // the variant: "halves", "one-way", "one"
	// when it is planned to begin, since the beginning of the load
	Start time.Duration `json:"start"`
	Stop  time.Duration `json:"stop"` // when it is planned to be healed
	// partition: links to block; default: all between Nodes and the others. packet: links to
	// degrade
	Links []Link `json:"links,omitempty"`
	// partition: one side of it; other kinds: the affected nodes
	Nodes []NodeID `json:"nodes,omitempty"`
	// chooses the nodes when the fault begins; Nodes then has the result
	Role *Role `json:"role,omitempty"`

	Signal string     `json:"signal,omitempty"` // kill: "KILL", the default, or "TERM"
	Shape  *Shape     `json:"shape,omitempty"`  // packet: what happens to packets
	Skew   *Skew      `json:"skew,omitempty"`   // clock: how it is wrong
	Disk   *DiskFault `json:"disk,omitempty"`   // disk: how it misbehaves
	Spare  NodeID     `json:"spare,omitempty"`  // membership: the machine that is added
	// membership: what becomes of the change at Stop. By default it stays, unless another one
	// follows.
	Then ChangeOutcome `json:"then,omitempty"`
	// operator: what the simulated operator does; Nodes, Signal and Spare belong to it
	Intervention *Intervention `json:"intervention,omitempty"`
	// kill: the nodes restart on the new version, see [Upgrader]
	Upgrade bool `json:"upgrade,omitempty"`
	// the store keeps nothing on disk, so the nodes that the fault kills lose their data
	Diskless bool `json:"diskless,omitempty"`
	// with Diskless: the store claims to survive a restart without data
	SurvivesWipe bool `json:"survives_wipe,omitempty"`
	// power: the seed that chooses the unsynced data that survives, see [PowerTearer]; 0: none does
	Tear uint32 `json:"tear,omitempty"`
	// crash, stall: where a thread is held. After a run it is the point that was reached.
	Point *Point `json:"point,omitempty"`
	// a condition for which the fault waits from Start on. Stop moves by the time waited.
	On *Trigger `json:"on,omitempty"`

	// RestartPolicy is set only in the call of [Nemesis.Heal]. Without it, a node is retried until
	// the context ends.
	RestartPolicy *RestartPolicy `json:"-"`
	// OnRequest is set only in the call of [Nemesis.Inject], and is optional. A change of members
	// or a hook calls it before each attempt to ask the store.
	OnRequest func() `json:"-"`
}

// A Trigger aims a fault at something that the store does. It has either During or Event.
type Trigger struct {
	// "membership" or "operator": a node is joining or leaving, or a hook is running
	During string `json:"during,omitempty"`
	Event  string `json:"event,omitempty"` // a node logs this event of the target file
	// the longest wait; the fault then begins all the same
	Within time.Duration `json:"within"`
	Delay  time.Duration `json:"delay,omitempty"` // from the condition to the fault
	// the fault hits the node that meets the condition, in place of its own nodes
	SameNode bool `json:"same_node,omitempty"`
	// the least time for which the fault is active; later faults wait for it
	Lasts time.Duration `json:"lasts,omitempty"`
}

// OfClients reports whether the fault blocks only links of [Clients], so that the nodes still reach
// each other.
func (f Fault) OfClients() bool {
	return len(f.Links) > 0 && !slices.ContainsFunc(f.Links, func(l Link) bool { return !l.OfClients() })
}

// Affects reports whether a node is one of the fault's nodes, or an end of one of its links.
func (f Fault) Affects(n NodeID) bool {
	return slices.Contains(f.Nodes, n) ||
		slices.ContainsFunc(f.Links, func(l Link) bool { return l.From == n || l.To == n })
}

// Evidence holds the observations that verify a fault. Times are relative to the start of the load.
type Evidence struct {
	Injected time.Duration `json:"injected"`         // when the fault became active
	Healed   time.Duration `json:"healed,omitempty"` // when healing it began
	Probes   []Probe       `json:"probes,omitempty"`
	Dropped  uint64        `json:"dropped,omitempty"` // packets dropped, without probes
	// packets or disk operations that it changed, delayed or failed
	Hit uint64 `json:"hit,omitempty"`
	// why the fault could not be verified; empty if nothing went wrong
	Problems []string `json:"problems,omitempty"`
	// when an injection or a heal began that then failed, and may have left its nodes in any state
	FailedAt time.Duration `json:"failed_at,omitempty"`
	// one of the Problems is that the fault happened to have nothing to affect
	Missed bool `json:"missed,omitempty"`
	// for a fault with a Point: the one at which a thread was held, and see [PointStatus.Passed]
	Reached *Point   `json:"reached,omitempty"`
	Passed  []string `json:"passed,omitempty"`
	// for a fault that has not reached its Point: see [PointStatus.MissingFunction]
	MissingFunction string `json:"missing_function,omitempty"`
	// for a power loss, a crash, or damage to files: why its nodes had nothing to lose
	Idle string `json:"idle,omitempty"`
	// what the fault cannot test, such as writes that a power loss cannot drop
	Untested []string `json:"untested,omitempty"`
	// for a fault with a [Trigger]: the node that met the condition; empty if none did in time
	TriggeredBy NodeID `json:"triggered_by,omitempty"`
	// for a membership fault of a third-party store: the changes that made it and undid it
	Changes []MemberChange `json:"changes,omitempty"`
	// for a change of members in an episode or a scenario: when the run saw that it had ended
	ChangeEnded time.Duration `json:"change_ended,omitempty"`
	// for an intervention: the nodes that ran but were impaired, at some time before it was healed
	Impaired map[NodeID]Condition `json:"impaired,omitempty"`
}

// A MemberChange is one change that a store was asked to make to its members.
type MemberChange struct {
	Name  string        `json:"name"` // "join", "leave" or "replace"
	Node  NodeID        `json:"node"` // the one that joins or leaves
	Began time.Duration `json:"began"`
	Ended time.Duration `json:"ended,omitempty"` // when the harness stopped waiting for it

	Completed bool `json:"completed,omitempty"` // all members know of it, and have no data to move
	Pending   bool `json:"pending,omitempty"`   // it neither completed nor was refused in time
	// of a pending change: the longest that the same change took on these nodes before, if known
	TookBefore time.Duration `json:"took_before,omitempty"`
}

// IsVerified reports whether the fault was verified: it was injected, stayed active until it was
// healed, and was healed. It is false without probes or without an injection time.
func (e Evidence) IsVerified() bool {
	return len(e.Problems) == 0 && len(e.Probes) > 0 && e.Injected > 0 && e.Healed >= e.Injected
}

// Began returns the earliest time at which the fault may have had an effect: that of the last probe
// before the injection. Injecting and verifying can take seconds, so Injected may be much later.
func (e Evidence) Began() time.Duration {
	for _, p := range slices.Backward(e.Probes) {
		if p.When == "before" && 0 < p.Time && p.Time <= e.Injected {
			return p.Time
		}
	}
	return e.Injected
}

// A Probe is one observation of a fault, compared with what was expected.
type Probe struct {
	When string        `json:"when"` // "before", "during", "after"
	What string        `json:"what"` // "n1->n2 open", "n3 paused"
	Want bool          `json:"want"`
	Got  bool          `json:"got"`
	Time time.Duration `json:"time"` // since the beginning of the load
	// the node of which a thread was seen to be held at [Evidence.Reached], if the probe is about that
	Held NodeID `json:"held,omitempty"`
}

// A Skipper is a nemesis that may skip faults that a cluster does not support.
type Skipper interface {
	// Skipped lists the skipped faults. It is valid after Check has returned nil.
	Skipped() []Skip
}

// A Nemesis injects faults of one or more kinds. Inject and Heal may be called concurrently for
// different faults. For one fault, each is called once: first Inject, then Heal, even if Inject
// failed.
type Nemesis interface {
	Name() string
	// Check returns an error if the cluster does not support these faults. It is called before
	// anything starts.
	Check(c Cluster) error
	// Plan generates a random schedule for a load of length span. All faults are healed before its
	// end. The result depends only on the arguments.
	Plan(r *rand.Rand, nodes []NodeID, span time.Duration) []Fault
	// Inject injects the fault and verifies that it is active.
	Inject(ctx context.Context, c Cluster, f Fault, now func() time.Duration) (Evidence, error)
	// Heal verifies that the fault is still active, heals it, and verifies that it is gone. It adds
	// its observations to e. A change of members that [Fault.Stays] is only awaited, and a second
	// call may undo it.
	Heal(ctx context.Context, c Cluster, f Fault, e *Evidence, now func() time.Duration) error
}
