package harness

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A Resizer can add machines to a running cluster and wipe a machine's disk. [Cluster.Nodes] still
// lists only the initial machines; Spares lists the added ones. A new machine is not a member of
// the store until a [MemberChanger] makes it one.
type Resizer interface {
	// Add creates a machine with an empty disk and starts its node. The node knows the addresses of
	// the others, but is not yet a member. A duplicate name is an error. After an error nothing is
	// left behind.
	Add(ctx context.Context, n NodeID) error
	// Remove removes an added machine with its process and its disk. Removing an initial machine is
	// an error; removing an unknown one is not.
	Remove(ctx context.Context, n NodeID) error
	// Spares lists the added machines, oldest first.
	Spares() []NodeID
	// Wipe empties the disk of a dead node. Its next process starts like an added machine, under a
	// new name (see [NodeAfterWipes]). A live node is an error.
	Wipe(ctx context.Context, n NodeID) error
}

// A ChangeOutcome says what becomes of a change of members when its fault ends.
type ChangeOutcome string

// The outcomes of a change.
const (
	// ChangeStays keeps the new membership. An undo would move the data again, and could so repair
	// what the change has damaged.
	ChangeStays ChangeOutcome = "stay"
	// ChangeIsUndone restores the old membership.
	ChangeIsUndone ChangeOutcome = "undo"
)

// CanStay reports whether a fault is a join, a leave or a replacement that needs no undo.
func (f Fault) CanStay() bool {
	names := []string{"join", "leave", "replace", "amid-leave", "late-leave"}
	return f.Does(ChangesMembers) && slices.Contains(names, f.Name)
}

// Stays reports whether a fault is a change of members that outlasts the run.
func (f Fault) Stays() bool { return f.Then == ChangeStays }

// Removes reports whether a fault lets a node leave, or replaces it by a new machine.
func (f Fault) Removes(n NodeID) bool {
	return f.Does(ChangesMembers) && slices.Contains(f.Nodes, n) &&
		(f.Spare != "" || strings.HasSuffix(f.Name, "leave"))
}

// MembersAfter returns the members after the changes among some faults, in the order of joining.
func MembersAfter(members []NodeID, faults ...Fault) []NodeID {
	members = slices.Clone(members)
	for _, f := range faults {
		members = slices.DeleteFunc(members, f.Removes)
		if f.Does(ChangesMembers) && f.Spare != "" && f.Intervention == nil {
			members = append(members, f.Spare)
		}
	}
	return members
}

// A Rewinder can put a node back on an old copy of its disk, like an operator who restores a
// single node from a backup.
type Rewinder interface {
	// Keep saves an image of a node's disk, replacing the previous image. The image holds what
	// would survive a power loss at this moment.
	Keep(ctx context.Context, n NodeID) error
	// Rewind replaces the disk of a dead node with the saved image. It is an error if there is no
	// image, or if the node is alive.
	Rewind(ctx context.Context, n NodeID) error
}

// NodeAfterWipes returns the name of the node on a machine whose disk has been wiped the given
// number of times: n3 at first, then n3.2, n3.3 and so on. The name changes because a store may
// refuse the name of a former member.
func NodeAfterWipes(machine NodeID, wiped int) NodeID {
	if wiped == 0 {
		return machine
	}
	return NodeID(fmt.Sprintf("%s.%d", machine, wiped+1))
}

// MachineOf returns the machine on which a node runs: n3 for n3.2. Outside of membership changes
// the harness uses only names of machines.
func MachineOf(n NodeID) NodeID {
	machine, _, _ := strings.Cut(string(n), ".")
	return NodeID(machine)
}

// A MemberChanger is a target that can change its membership while it serves. Make one change at a
// time, through a node that knows of the previous one. A call returns as soon as one node has
// stored the change; use View to learn when all nodes know it and all data has moved. Repeating a
// change is not an error.
type MemberChanger interface {
	// Join makes a node a member.
	Join(ctx context.Context, c Cluster, n NodeID) error
	// Leave removes a member gracefully: it first hands off its data.
	Leave(ctx context.Context, c Cluster, n NodeID) error
	// Replace puts a new node in the place of a member that is lost with its disk. Both may have
	// run on the same machine, before and after its disk was emptied.
	Replace(ctx context.Context, c Cluster, gone, by NodeID) error
	// View returns one node's view of the membership.
	View(ctx context.Context, c Cluster, n NodeID) (MemberView, error)
}

// An Admitter is a [MemberChanger] that has to prepare each node with an empty disk before it
// starts. Its cluster does not start added machines. After Admit the caller starts the node, and
// then calls Join or Replace.
type Admitter interface {
	// Admit announces a node that is about to start. It first removes the dead member gone, unless
	// that is empty.
	Admit(ctx context.Context, c Cluster, n, gone NodeID) error
}

// ErrPending marks the error of a step that has not failed, but needs more time.
var ErrPending = errors.New("still in progress")

// A MemberLister is a target whose clients must use only current members, because responses from
// other nodes are undefined.
type MemberLister interface {
	// Members returns the nodes that clients may use now, in a fixed order. It does not block.
	Members(c Cluster) []NodeID
}

// A Weigher is a [MemberChanger] that can also give a member another zone and another capacity.
type Weigher interface {
	Weigh(ctx context.Context, c Cluster, n NodeID, zone string, capacity int) error
}

// A Mover is a [MemberChanger] that can also give a member another address.
type Mover interface {
	// Move gives a member's machine a second address, and asks the store to use that one. It may be
	// repeated.
	Move(ctx context.Context, c Cluster, n NodeID) error
	// FinishMove takes the old address away. It fails while a member may still use it.
	FinishMove(ctx context.Context, c Cluster, n NodeID) error
}

// ConflictingChanger is a [Weigher] that can make conflicting membership changes.
type ConflictingChanger interface {
	// CommitConflictingCapacities commits two different capacities for a member, at two nodes at
	// once.
	CommitConflictingCapacities(ctx context.Context, c Cluster, n NodeID) error
	// Abort cancels the change in progress. It is not an error if it is too late for that.
	Abort(ctx context.Context, c Cluster) error
}

// A MemberView is one node's view of the membership.
type MemberView struct {
	Members []NodeID // machines of the members, sorted
	Nodes   []NodeID // nodes that run on them, in the same order; see [NodeAfterWipes]
	// this node believes that the last change is complete: no data is left to move
	Settled bool
}

// A TargetAware nemesis needs the target to inject its faults, for example membership changes. The
// runner calls Meet once, before Check.
type TargetAware interface {
	SetTarget(t Target)
}
