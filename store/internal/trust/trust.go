package trust

// Evidence is what a node knows about its disk. The zero Evidence is that of an intact disk.
type Evidence struct {
	// Found at the start.
	NoIdentity     bool // neither the database nor the file beside it has a node number
	Restored       bool // the database comes from a backup
	OtherOwner     bool // another node has used the directory
	DatabaseBehind bool // the files beside the database show that it has lost writes, or is gone

	// Found at any time.
	Damaged         bool // corrupted files were removed, or an earlier refill has not ended
	Replaced        bool // a peer has known the node with another disk
	ForgottenEvents bool // the node has received events of its own that it does not remember
	MissedSweep     bool // peers know that the node noted a sweep, and the disk lacks that note
	WriteFailed     bool // a write to the disk has failed
}

// Dots says under which identity a node may issue dots.
type Dots int

// The values of Dots, from the least trust to the most.
const (
	NoDots         Dots = iota // it coordinates no writes
	NewNumber                  // under a new node number
	NewIncarnation             // under its node number, with new actors
)

// Reads says which reads may count a node's answers.
type Reads int

// The values of Reads, from the least trust to the most. Strict reads, reads with PR and listings
// count a node only with AllReads. Sloppy reads count it otherwise only if too few others answer.
const (
	NoReads       Reads = iota
	SloppyIfFound       // sloppy reads, if some node has the key: its own "not found" means nothing
	SloppyReads         // sloppy reads: it is only stale, like a node that has missed writes
	AllReads
)

// Rights are what a node may do with its disk.
type Rights struct {
	Dots   Dots
	Reads  Reads
	Source bool // other nodes may copy its records
}

// NeedsRefill reports whether the node must copy its partitions from all their other owners. It may
// lack writes that it has acknowledged, and each of them is on some other owner.
func (r Rights) NeedsRefill() bool { return r.Reads < AllReads }

// A state is a row of the table. A disk can be in several states at once.
type state struct {
	name    string
	applies func(Evidence) bool
	rights  Rights
}

var states = []state{
	{
		"intact", func(Evidence) bool { return true },
		Rights{NewIncarnation, AllReads, true},
	},
	{
		"new", func(e Evidence) bool { return e.NoIdentity },
		Rights{NewNumber, AllReads, true},
	},
	{
		"copied", func(e Evidence) bool { return e.Restored || e.OtherOwner },
		Rights{NewNumber, SloppyReads, true},
	},
	{
		"rolled back", func(e Evidence) bool { return e.ForgottenEvents },
		Rights{NewIncarnation, SloppyReads, true},
	},
	{
		"incomplete", func(e Evidence) bool { return e.DatabaseBehind || e.Damaged || e.Replaced },
		Rights{NewIncarnation, SloppyIfFound, true},
	},
	{
		"read-only", func(e Evidence) bool { return e.WriteFailed },
		Rights{NoDots, AllReads, true},
	},
	{
		"fenced", func(e Evidence) bool { return e.MissedSweep },
		Rights{NoDots, NoReads, false},
	},
}

// Decide returns the rights that all states of the disk allow.
func Decide(e Evidence) Rights {
	r := states[0].rights
	for _, s := range states[1:] {
		if s.applies(e) {
			r = Rights{min(r.Dots, s.rights.Dots), min(r.Reads, s.rights.Reads), r.Source && s.rights.Source}
		}
	}
	return r
}
