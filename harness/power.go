package harness

import "context"

// A PowerCutter is a [Killer] that can also cut a node's power: the process ends, and the node's
// disk loses what was written to it but not synced. Restart brings the node back.
type PowerCutter interface {
	// PreparePower must be called before Start. The nodes then get disks that can lose power. If
	// that is not possible, the error says why and what to do, and the nodes get ordinary disks.
	PreparePower() error
	// CutPower returns when the process is gone and the disk is ready for the next one. The node
	// may be paused or dead already.
	CutPower(ctx context.Context, n NodeID) (PowerCut, error)
}

// A PowerCut is what a node's disk looked like before and after it lost power.
type PowerCut struct {
	FilesBefore, FilesAfter int64
	BytesBefore, BytesAfter int64
	// Canaries that the cluster wrote to the disk. The synced one must survive, the other must not.
	SyncedKept, UnsyncedKept bool
}

// EndsProcesses reports whether the fault ends the processes of its nodes, and is healed by
// starting them again: it is a kill or a power loss.
func (f Fault) EndsProcesses() bool { return f.Does(KillsNodes) }
