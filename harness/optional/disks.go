package optional

import (
	"context"
	"time"

	"cartwheel/harness"
)

// A BackupKeeper is a cluster that keeps backups of its disks. It takes the first when it starts.
type BackupKeeper interface {
	// BackUpDisks takes a backup of each initial node.
	BackUpDisks(context.Context) error
	// RestoreBackup replaces the disk of a dead node.
	RestoreBackup(context.Context, harness.Restore) error
}

// A DiskRecorder is a cluster that records what its disks held whenever a fault changed one.
type DiskRecorder interface {
	// RecordDecision is called before the operator answers a fenced node, and the function that it
	// returns afterwards. That need not be called if the node has refused.
	RecordDecision(n harness.NodeID, answer string) (answered func())
	// ReleaseDisk notes that a node has left the cluster, and has declared its data handed over.
	// Wiping that disk then excuses no loss.
	ReleaseDisk(harness.NodeID)
	// DiskRecord returns an encoded diskrecord.Record, or nil if there was no change and no
	// intervention. Its sizes lack those of the contexts.
	DiskRecord() []byte
}

// A DiskReporter is a target that adds a record of the disks to the end of a history.
type DiskReporter interface {
	// ReportDisks returns an encoded diskrecord.Record, or nil. After an error, sizes are missing.
	ReportDisks(context.Context, harness.Cluster) ([]byte, error)
}

// A FenceOperator is a target whose nodes serve nothing while their disk may have deleted values.
type FenceOperator interface {
	// ConditionOf returns how a node is impaired, or "". A node that has started within the given
	// time counts as not serving.
	ConditionOf(context.Context, harness.Cluster, harness.NodeID, time.Duration) (harness.Condition, error)
	// AnswerFencedNode tells a node to keep or to discard its data, if it waits for that. An empty
	// answer means the one that the store's manual advises. It returns the answer given, or "".
	AnswerFencedNode(ctx context.Context, c harness.Cluster, n harness.NodeID, answer string) (given string, err error)
}
