package harness

import (
	"context"
)

// A DiskLoss says when a fault destroys data on the disks of its nodes.
type DiskLoss int

// When data is lost.
const (
	NoDiskLoss   DiskLoss = iota
	LostAtInject          // while the fault is injected
	LostAtHeal            // the node runs on the disk until the fault is healed
)

// DiskLoss reports whether and when the fault destroys data on disks: it corrupts a file, kills a
// node that has its data only in memory, or replaces a member whose disk is gone or holds an old
// state. A member that leaves gracefully hands its data off and loses nothing.
func (f Fault) DiskLoss() DiskLoss {
	switch {
	case f.Disk != nil && f.Disk.AtRest(), f.Diskless:
		return LostAtInject
	case f.Disk != nil && f.Disk.HarmsFile(): // the node may notice when it is restarted
		return LostAtHeal
	case f.Does(losesDiskOnHeal):
		return LostAtHeal
	case f.Does(losesDisk):
		return LostAtInject
	}
	return NoDiskLoss
}

// IsLossTolerated reports whether the store claims to keep its guarantees after the fault's
// [Fault.DiskLoss].
func (f Fault) IsLossTolerated() bool { return f.SurvivesWipe || f.Disk != nil && f.Disk.Tolerated }

// RewindsDisk reports whether the fault lets a node run on an earlier state of its disk, which may
// be the empty one, without a sign of that on the disk.
func (f Fault) RewindsDisk() bool { return f.Does(rewindsDisk) }

// FailsDiskIO reports whether the fault makes reads or writes of a disk return errors.
func (f Fault) FailsDiskIO() bool { return f.Does(failsIO) }

// LeavesDamage reports whether the fault damages files permanently. A store may refuse to run on
// such files, so the affected nodes need not serve afterwards. If they do, their responses must be
// correct.
func (f Fault) LeavesDamage() bool { return f.Disk != nil && f.Disk.Stays }

// A DamageLogger is a [DiskFaulter] that reports how its faults have changed files.
type DamageLogger interface {
	// DamageLog lists the changes to a node's files in order, with offsets and hashes.
	DamageLog(ctx context.Context, n NodeID) ([]string, error)
}
