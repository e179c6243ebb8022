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

// An Operator is a target whose nodes operators can give tasks while they serve. Each task has a
// beginning and an end. An error means that the node has not done what it was asked for. done says
// in a few words what it did.
type Operator interface {
	// Tasks lists the tasks that its nodes can do.
	Tasks() []string
	BeginTask(ctx context.Context, c Cluster, n NodeID, task string) (done string, err error)
	EndTask(ctx context.Context, c Cluster, n NodeID, task string) (done string, err error)
}

// A Rotator is a cluster that can replace the credentials of nodes and clients while they run.
type Rotator interface {
	// Rotate makes all trust a new authority or, in the second step, replaces their certificates
	// and the operators' token.
	Rotate(second bool) error
	// Strangers returns the numbers of clients that the nodes must not take for operators. There
	// are none if the cluster runs without credentials.
	Strangers() []int
}
