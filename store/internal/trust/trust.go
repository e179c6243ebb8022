package trust

import "errors"

// Causes of a fence that need no decision of an operator.
var (
	// ErrUnconfirmed ends when an intact member shows that the disk is not too old.
	ErrUnconfirmed = errors.New("no intact member has confirmed its disk yet")
	// ErrDiscarded ends with the next start.
	ErrDiscarded = errors.New("it is about to restart without its data")
)

// Evidence is what a node knows about its disk. The zero Evidence is that of an intact disk.
type Evidence struct {
	// Found at the start.
	NoIdentity     bool // neither the database nor the file beside it has a node number
	Restored       bool // the database comes from a backup
	OtherOwner     bool // another node has used the directory
	DatabaseBehind bool // the files beside the database show that it has lost writes, or is gone

	// Found at any time.
	Refilling   bool // the disk may lack writes that the node has acknowledged
	Fenced      bool // the data is old, or a copy that nobody has confirmed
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
	NoReads Reads = iota
	SloppyReads
	AllReads
)

// Rights are what a node may do with its disk.
type Rights struct {
	Dots  Dots
	Reads Reads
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
	{"intact", func(Evidence) bool { return true }, Rights{NewIncarnation, AllReads}},
	{"new", func(e Evidence) bool { return e.NoIdentity || e.IsCopy() }, Rights{NewNumber, AllReads}},
	{
		"incomplete", func(e Evidence) bool { return e.IsCopy() || e.DatabaseBehind || e.Refilling },
		Rights{NewIncarnation, SloppyReads},
	},
	{"read-only", func(e Evidence) bool { return e.WriteFailed }, Rights{NoDots, AllReads}},
	{"fenced", func(e Evidence) bool { return e.Fenced }, Rights{NoDots, NoReads}},
}

// IsCopy reports whether the database comes from a backup or from another node.
func (e Evidence) IsCopy() bool { return e.Restored || e.OtherOwner }

// Decide returns the rights that all states of the disk allow.
func Decide(e Evidence) Rights {
	r := states[0].rights
	if e == (Evidence{}) { // every request asks
		return r
	}

	for _, s := range states[1:] {
		if s.applies(e) {
			r = Rights{min(r.Dots, s.rights.Dots), min(r.Reads, s.rights.Reads)}
		}
	}
	return r
}

// A PeerDisk is what another node says about its disk.
type PeerDisk struct {
	LayoutID  uint64 // the id of its newest layout version; 0: it has not joined a cluster
	IntactAt  uint64 // its newest layout version, if its disk lacks nothing; otherwise 0
	NewNumber uint64 // its node number, if no write with that number can have been collected; otherwise 0
	IsBlank   bool   // it has no data, and has yet to meet some of its first members
}
