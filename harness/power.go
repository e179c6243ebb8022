package harness

import (
	"context"
	"strconv"
	"time"
)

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

// A PowerTearer is a [PowerCutter] that can tear writes.
type PowerTearer interface {
	// TearPower is CutPower, but the disk keeps a part of what was not synced, which the seed
	// chooses. The result is a state that a real file system may leave.
	TearPower(ctx context.Context, n NodeID, seed uint32) (PowerCut, error)
}

// A PowerCut is what a node's disk looked like before and after it lost power.
type PowerCut struct {
	FilesBefore, FilesAfter int64
	BytesBefore, BytesAfter int64
	// Canaries that the cluster wrote to the disk. The synced one must survive, the other must not.
	SyncedKept, UnsyncedKept bool
	// If writes were torn: the size of the sectors and pages that were not synced, and of those of
	// them that were kept.
	UnsyncedBytes, TornBytes int64
	// ManualRepair is set if no write was torn because the store documents that it needs one then.
	ManualRepair bool
	// Unwritten is set if no file on the disk has changed since the node was last found ready, or if
	// files outside the disk look more like the store's records than those that have.
	Unwritten bool
	// RecordsOutside is set if a file outside the disk has keys of the load, and is no log.
	RecordsOutside bool
	// Writes that a power loss cannot drop, as lists of directories for users: those outside the
	// disk, and those that bypass the page cache without being synchronous.
	Outside, Direct string
}

// NewKeyPrefix returns the prefix of the keys of a run on a third-party store that begins now.
func NewKeyPrefix(now time.Time) string { return "cw" + strconv.FormatInt(now.UnixMilli(), 36) + "-" }

// KeyPrefixPattern matches any result of [NewKeyPrefix], also in hexadecimal. It shows in which files
// a store keeps its records. It has the syntax of both Go and grep -E.
const KeyPrefixPattern = `cw[0-9a-z]{8}-|6377(3[0-9]|[67][0-9a-fA-F]){8}2[dD]`

// EndsProcesses reports whether the fault ends the processes of its nodes, and is healed by
// starting them again: it is a kill, a crash or a power loss.
func (f Fault) EndsProcesses() bool { return f.Does(KillsNodes) }
