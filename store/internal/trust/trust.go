package trust

// Evidence is what a node knows about its disk. The zero Evidence is that of an intact disk.
type Evidence struct {
	// Found at the start.
	NoIdentity     bool // neither the database nor the file beside it has a node number
	Restored       bool // the database comes from a backup
	OtherOwner     bool // another node has used the directory
	DatabaseBehind bool // the files beside the database show that it has lost writes, or is gone

	// Found at any time.
	Refilling   bool // the disk may lack writes that the node has acknowledged
	Outdated    bool // the verdict on the open databases is not [Use]
	Fenced      bool // such databases were set aside, and are neither kept nor discarded yet
	WriteFailed bool // a write to the disk has failed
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
	SloppyIfFound       // sloppy reads that find the key, or that an intact owner answers
	SloppyReads
	AllReads
)

// Rights are what a node may do with its disk.
type Rights struct {
	Dots   Dots
	Reads  Reads
	Source bool // other nodes may copy its partitions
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
	{"intact", func(Evidence) bool { return true }, Rights{NewIncarnation, AllReads, true}},
	{"new", func(e Evidence) bool { return e.NoIdentity || e.isCopy() }, Rights{NewNumber, AllReads, true}},
	{
		"incomplete", func(e Evidence) bool { return e.isCopy() || e.DatabaseBehind || e.Refilling },
		Rights{NewIncarnation, SloppyReads, true},
	},
	{"read-only", func(e Evidence) bool { return e.WriteFailed }, Rights{NoDots, AllReads, true}},
	{"outdated", func(e Evidence) bool { return e.Outdated }, Rights{NoDots, NoReads, false}},
	{"fenced", func(e Evidence) bool { return e.Fenced }, Rights{NewIncarnation, SloppyIfFound, false}},
}

func (e Evidence) isCopy() bool { return e.Restored || e.OtherOwner }

// Decide returns the rights that all states of the disk allow.
func Decide(e Evidence) Rights {
	r := states[0].rights
	if e == (Evidence{}) { // every request asks
		return r
	}

	for _, s := range states[1:] {
		if s.applies(e) {
			r = Rights{min(r.Dots, s.rights.Dots), min(r.Reads, s.rights.Reads), r.Source && s.rights.Source}
		}
	}
	return r
}
