package harness

import "context"

// Tasks of operators.
const (
	TaskDrain   = "drain"   // a node refuses clients, and serves them again at the end
	TaskRestore = "restore" // a node writes a backup, and merges it into later data at the end
	TaskBackup  = "backup"  // a node copies its whole disk, and again at the end
	TaskMisuse  = "misuse"  // a node gets requests at its limits, and past them
	TaskRotate  = "rotate"  // all trust a new authority, and get certificates and a token at the end
)

// An Operator is a target whose nodes can run administrative tasks while they serve. Each task has
// a beginning and an end. An error means that the node did not perform the task; done briefly
// describes what it did.
type Operator interface {
	// Tasks lists the tasks that its nodes can do.
	Tasks() []string
	BeginTask(ctx context.Context, c Cluster, n NodeID, task string) (done string, err error)
	EndTask(ctx context.Context, c Cluster, n NodeID, task string) (done string, err error)
}

// A Rotation is a step of replacing credentials.
type Rotation int

// Steps of replacing credentials.
const (
	Trust Rotation = iota // all trust a new authority and the present one, and no earlier one
	Issue                 // all get certificates of the new authority, and operators a new token
	Spoil                 // until Issue, the files of the nodes' key and of the token are empty
)

// A Rotator is a cluster that can replace the credentials of nodes and clients while they run.
type Rotator interface {
	// Rotate does a step. Calls must not overlap.
	Rotate(Rotation) error
	// Strangers returns the numbers of clients that the nodes must not accept as operators. There
	// are none if the cluster runs without credentials.
	Strangers() []int
	// Newcomers returns the numbers of two operators that have no connection yet. The second has
	// the certificate that was replaced last.
	Newcomers() (present, former int)
}
