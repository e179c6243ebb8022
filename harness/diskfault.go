package harness

import (
	"errors"
	"fmt"
	"time"
)

// What a [DiskFault] can do. Each constant stands for one of its fields.
const (
	DiskSlow        = "slow"
	DiskReadErrors  = "read-errors"
	DiskWriteErrors = "write-errors"
	DiskFull        = "full"
	DiskReadOnly    = "read-only"
	DiskBitFlips    = "bit-flips"
	DiskRotten      = "rotten"
	DiskRotting     = "rotting"
	DiskTruncated   = "truncated"
	DiskBadHints    = "bad-hints"
	DiskBadRecords  = "bad-records"
	DiskOld         = "old"
	DiskEmpty       = "empty"
	DiskBackup      = "backup"
	DiskNoDatabase  = "no-database"
	DiskBadManifest = "bad-manifest"
)

// Names of the disk faults that are not called like their effect.
const (
	DiskRollback = "rollback" // DiskOld, with the copy of a paused or a stopped node
	DiskWipe     = "wipe"     // DiskEmpty
	DiskDisaster = "disaster" // DiskBackup on the first node, and DiskEmpty on the second
	DiskFullAll  = "full-all" // DiskFull on all nodes
)

// ErrNothingToLose means that a fault would not change a node's files, because there are none or
// they still equal their copy.
var ErrNothingToLose = errors.New("the disk has nothing to lose")

// A DiskFault describes the behaviour of a faulty disk. The zero DiskFault is a healthy disk.
// Probabilities are from 0 to 1 and apply to each operation independently.
type DiskFault struct {
	Slow       time.Duration `json:"slow,omitempty"`        // added to the time of each operation
	ReadErrors float64       `json:"read_errors,omitempty"` // chance that a read fails (EIO)
	// chance that a write fails (EIO); it may have taken effect
	WriteErrors float64 `json:"write_errors,omitempty"`
	// the disk is full: writes fail (ENOSPC)
	Full     bool `json:"full,omitempty"`
	ReadOnly bool `json:"read_only,omitempty"` // all writes fail (EROFS)
	// chance that a read returns data with one wrong bit
	BitFlips float64 `json:"bit_flips,omitempty"`

	// chance that a hint is stored with one wrong bit, permanently
	BadHints   float64 `json:"bad_hints,omitempty"`
	BadRecords float64 `json:"bad_records,omitempty"` // the same for a record

	// Rotten and Truncated corrupt one file of a dead node, once. Rotten flips a bit at this
	// position, given as a fraction of the file's length; 1 is the last byte.
	Rotten float64 `json:"rotten,omitempty"`
	// Rotting does the same as Rotten, while the node runs.
	Rotting float64 `json:"rotting,omitempty"`
	// Truncated removes this fraction of the file from its end; at 1 all of it.
	Truncated float64 `json:"truncated,omitempty"`
	// File chooses the file by its position in name order: 0 is the first and 1 the last. In
	// simulation, the log files of a folder come first.
	File float64 `json:"file,omitempty"`

	// Old copies the data directory, and puts the copy back when the fault is healed.
	Old bool `json:"old,omitempty"`
	// Empty deletes the data of a dead node. Nothing brings it back.
	Empty bool `json:"empty,omitempty"`
	// Stays leaves the damage in place when the fault is healed, unless the node has refused to
	// start with it. The node is then no longer required to serve.
	Stays bool `json:"stays,omitempty"`

	// Tolerated says that the store claims to survive this Old or Empty disk. The fault then excuses
	// neither a stale read nor a crash.
	Tolerated bool `json:"tolerated,omitempty"`
	// MustStart says that the store claims to start and serve with this damage, which Stays.
	MustStart bool `json:"must_start,omitempty"`

	// Stopped shuts the node down while Old takes its copy. Otherwise the node is only paused.
	Stopped bool `json:"stopped,omitempty"`
	// Backup is like Old, but the store restores the copy with its own procedure, on an empty disk.
	Backup bool `json:"backup,omitempty"`
	// NoDatabase deletes the databases of a dead node, and leaves the files beside them.
	NoDatabase bool `json:"no_database,omitempty"`
	// BadManifest corrupts the manifest of a dead node's database, permanently.
	BadManifest bool `json:"bad_manifest,omitempty"`
}

// effects returns an entry for each possible effect on a disk.
func (f DiskFault) effects() possibleEffects {
	return possibleEffects{
		{DiskSlow, f.Slow != 0, checkNonNegative(DiskSlow, f.Slow)},
		{DiskReadErrors, f.ReadErrors != 0, checkProbability(DiskReadErrors, f.ReadErrors)},
		{DiskWriteErrors, f.WriteErrors != 0, checkProbability(DiskWriteErrors, f.WriteErrors)},
		{DiskFull, f.Full, nil},
		{DiskReadOnly, f.ReadOnly, nil},
		{DiskBitFlips, f.BitFlips != 0, checkProbability(DiskBitFlips, f.BitFlips)},
		{DiskRotten, f.Rotten != 0, checkProbability(DiskRotten, f.Rotten)},
		{DiskRotting, f.Rotting != 0, checkProbability(DiskRotting, f.Rotting)},
		{DiskTruncated, f.Truncated != 0, checkProbability(DiskTruncated, f.Truncated)},
		{DiskBadHints, f.BadHints != 0, checkProbability(DiskBadHints, f.BadHints)},
		{DiskBadRecords, f.BadRecords != 0, checkProbability(DiskBadRecords, f.BadRecords)},
	}
}

// DiskFaultNames lists the effects, except those for which [DiskFault.ReplacesData] is true: a
// store need not survive those.
func DiskFaultNames() []string { return DiskFault{}.effects().effectNames(true) }

// Does lists the fault's effects, as Disk constants.
func (f DiskFault) Does() []string {
	return append(f.effects(), possibleEffects{
		{DiskOld, f.Old, nil},
		{DiskEmpty, f.Empty, nil},
		{DiskBackup, f.Backup, nil},
		{DiskNoDatabase, f.NoDatabase, nil},
		{DiskBadManifest, f.BadManifest, nil},
	}...).effectNames(false)
}

// RestoresCopy reports whether the fault copies a node's data, and puts it back when it is healed.
func (f DiskFault) RestoresCopy() bool { return f.Old || f.Backup }

func (f DiskFault) erasesData() bool { return f.Empty || f.NoDatabase || f.BadManifest }

// ReplacesData reports whether the node continues with older data or none. Nothing undoes that.
func (f DiskFault) ReplacesData() bool { return f.RestoresCopy() || f.erasesData() }

// AtRest reports whether the fault corrupts files of a stopped node.
func (f DiskFault) AtRest() bool { return f.Rotten != 0 || f.Truncated != 0 || f.erasesData() }

// HarmsFile reports whether the fault corrupts a file once. Such a fault can be healed only while
// the node is stopped.
func (f DiskFault) HarmsFile() bool { return f.AtRest() || f.Rotting != 0 || f.RestoresCopy() }

// Damages reports whether the fault changes stored or returned data.
func (f DiskFault) Damages() bool {
	return f.BitFlips != 0 || f.BadHints != 0 || f.BadRecords != 0 || f.HarmsFile()
}

// Fails reports whether the fault does more than make operations slow.
func (f DiskFault) Fails() bool { return f != DiskFault{Slow: f.Slow} }

// Valid returns an error that lists the fault's problems, or nil. A fault without an effect is
// invalid.
func (f DiskFault) Valid() error {
	errs := append(f.effects().validationErrors(), checkProbability("file", f.File))
	if len(f.Does()) == 0 {
		errs = append(errs, errors.New("a disk fault that does nothing"))
	}
	if f.Stays && !f.HarmsFile() {
		errs = append(errs, errors.New(`"stays" is for damage to files`))
	}
	if f.MustStart && !f.Stays {
		errs = append(errs, errors.New(`"must_start" needs "stays"`))
	}
	if f.Stopped && !f.Old {
		errs = append(errs, errors.New(`"stopped" needs "old"`))
	}
	if f.Tolerated && !f.Old && !f.Empty {
		errs = append(errs, errors.New(`"tolerated" needs "old" or "empty"`))
	}
	if f.HarmsFile() && len(f.Does()) > 1 {
		errs = append(errs, fmt.Errorf("%v at once: damage to files is a fault of its own", f.Does()))
	}
	return errors.Join(errs...)
}
