package harness

import "context"

// Administrative tasks. Each has one step when the fault is injected and one when it is healed.
const (
	TaskDrain   = "drain"   // a node refuses clients, then serves them again
	TaskRestore = "restore" // a node writes a backup, then merges it into its newer data
	TaskBackup  = "backup"  // a node copies its whole disk in both steps
	TaskMisuse  = "misuse"  // a node gets requests at and beyond its limits
	TaskRotate  = "rotate"  // add a new CA, then replace the certificates and the admin token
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
	TrustNewCA           Rotation = iota // everyone trusts a new CA and the current one, but no older one
	IssueCredentials                     // everyone gets certificates from the new CA, and operators a new token
	EmptyCredentialFiles                 // empties the nodes' key and token files until the next Issue
)

// A Rotator is a cluster that can replace the credentials of nodes and clients while they run.
type Rotator interface {
	// Rotate does a step. Calls must not overlap.
	Rotate(Rotation) error
	// UnauthorizedClients returns the indices of clients that the nodes must not accept as
	// operators. There are none if the cluster runs without credentials.
	UnauthorizedClients() []int
	// UnconnectedOperators returns the indices of two operator clients that have not connected yet.
	// The first has a current certificate, the second the one that was replaced last.
	UnconnectedOperators() (present, former int)
}
