package index

import (
	"errors"
	"iter"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding"
	"cartwheel/harness/history/timeline"
)

// vectorEntriesPerKeyMax limits the total size of one key's vectors to 256 million entries (1 GiB).
// Only a key with very many blind writes approaches it, since each such write starts a new chain.
const vectorEntriesPerKeyMax = 256 << 20

var errTooWide = errors.New("too many concurrent writes to compare")

// None is the position of a write, answer or line that does not exist.
const None = -1

// Ambiguous marks a sibling that could belong to more than one write.
const Ambiguous = -2

// An Index holds the causal structure of a history: what each write supersedes, and which writes
// each response contains. It is read-only once built. Apart from Lines it keeps only numbers and
// the values of carts, a few hundred bytes per operation.
type Index struct {
	Lines       []harness.Op    // for explanations
	Times       []time.Duration // time of each line
	Keys        []*Key          // sorted by key; see also [Index.AllKeys]
	Faults      timeline.Faults
	lostDisks   []timeline.LostDisk
	Audits      []harness.Op  // completions of the nodes' audits
	Disks       []byte        // the Result of the line with a simulation's record of its disks, or nil
	PendingWork string        // why the cluster did not become quiescent; empty if it did
	Terms       finding.Terms // the guarantees that the current checker enforces
	// AttemptedFaults also has those whose injection has failed.
	AttemptedFaults timeline.Faults
	// SearchMemory limits a search of the current checker on one key, in bytes; 0: its default.
	SearchMemory int64
	// Built on first use, for checkers that allow for garbage-collected tombstones.
	collected *tombstoneGCKeyCache
	// batches yields the index of each batch, if the history is not in memory.
	batches iter.Seq[*Index]
}

// Batches yields the index of each batch of keys, for a checker from [NewKeyChecker]. A history in
// memory has one batch, whose index is x.
func (x *Index) Batches() iter.Seq[*Index] {
	if x.batches == nil {
		return slices.Values([]*Index{x})
	}
	return x.batches
}

// AllKeys yields the keys of all [Index.Batches].
func (x *Index) AllKeys() iter.Seq[*Key] {
	return func(yield func(*Key) bool) {
		for part := range x.Batches() {
			for _, k := range part.Keys {
				if !yield(k) {
					return
				}
			}
		}
	}
}

// A Key holds all operations on one key. Writes and answers are referred to by their int32
// positions in Writes and Answers. Inv and Done are positions in Lines.
type Key struct {
	Name    string
	Lines   []harness.Op
	Times   []time.Duration
	Writes  []Write      // in call order
	Answers []Answer     // in order of completion
	Rounds  [][]CopyRead // the final reads, round by round

	Chains          [][]int32 // the writes of each chain
	cells           int
	lostDisks       []timeline.LostDisk // those that the history's record of the disks does not account for
	placements      *placementTable     // which nodes stored each write; see Write.placement
	UnknownContexts int                 // number of writes whose context came from no earlier response
	NoTombstones    bool                // deletes took effect, but no answer ever showed a tombstone
	// TombstonesCollected is set if answers also cover deletes whose tombstones may have been
	// garbage-collected.
	TombstonesCollected bool

	AllObservedWrites []int32          // the writes that each answer contains, concatenated; see Seen
	tombstoneNames    []string         // names of the tombstones that responses contained
	Deletes           []int32          // positions of the deletes in Writes
	deleteByTombstone map[string]int   // maps a tombstone's name to its delete
	Changes           map[int32]Change // by write, for the writes that have an Action
	build             *keyBuildState   // nil once the index is built
}

// writeOutcome is the result of a write, stored in one byte.
type writeOutcome uint8

const (
	indeterminate writeOutcome = iota // it may have taken effect, or may yet
	acknowledged
	failed
)

// A Write is a put or a delete.
type Write struct {
	Inv, Done      int32 // Done is None without a completion
	Process        int32
	From           int32 // the answer that supplied its context, or None
	Chain, Pos     int32 // its chain and its position there; see Vector
	placement      int32 // number of its placement; 0 if unknown
	unknownBefore  int32 // it may also supersede any write that began before this line
	outcome        writeOutcome
	gone           bool // see findGoneWrites
	restored       bool // a change of a disk has brought the version back
	accepted       bool // it has put the version on a disk that is not outdated
	Tombstone      bool
	Incomplete     bool   // part of its causal past is unknown
	TombstoneKnown bool   // it is a delete whose tombstone could be identified
	Covered        Vector // the write itself and all that it supersedes

	MayBeOverwritten bool // by a put that has not seen it, see [Key.WithOverwrites]
}

// An Answer is a successful response to a read or a write.
type Answer struct {
	Inv, Done    int32
	Process      int32
	Write        int32  // the write that it acknowledges; None for a read
	first        int32  // offset of its siblings in Key.Sights
	SiblingCount int32  // number of siblings
	Token        int32  // number of its context within the key; 0 if it has none
	Set          uint64 // order-independent hash of its siblings
	Live         int32  // number of siblings that are not tombstones
	Replica      bool   // it is a direct read of one replica, not a client read
	Incomplete   bool   // part of its causal past is unknown
	Covered      Vector // its siblings and all that they supersede

	unknownBefore int32 // it may also cover any write that began before this line
}

// isBareAck reports whether the answer acknowledges a write and lists no siblings.
func (a *Answer) isBareAck() bool { return a.Write != None && a.Set == 0 }

// A Change is what a write did to a cart or a counter: its Action, Element and Value.
type Change struct{ Action, Element, Value string }

// A CopyRead is one node's copy of a key, read in the final phase.
type CopyRead struct {
	Node      harness.NodeID
	Inv, Done int32
	Answer    int32  // None if the copy could not be read
	State     string // equal copies have equal states
	Siblings  []harness.Sibling
}

// Holds reports whether the answer is known to contain or supersede w.
func (a *Answer) Holds(w *Write) bool { return w.In(a.Covered) }

// IsGet reports whether the answer is the response to a client's get.
func (a *Answer) IsGet() bool { return a.Write == None && !a.Replica }

// Supersedes reports whether u is known to be in the causal past of w.
func (w *Write) Supersedes(u *Write) bool { return w != u && u.In(w.Covered) }

// In reports whether the set v contains the write.
func (w *Write) In(v Vector) bool { return v.At(w.Chain) >= w.Pos }

// Acked reports whether the store acknowledged the write.
func (w *Write) Acked() bool { return w.outcome == acknowledged }

// Effective reports whether the write may have taken effect, that is, did not definitely fail.
func (w *Write) Effective() bool { return w.outcome != failed }

// ObservedWrites returns the write behind each sibling of an answer. An entry is None if no write
// produced the sibling, and Doubtful if several could have.
func (k *Key) ObservedWrites(a *Answer) []int32 {
	return k.AllObservedWrites[a.first : a.first+a.SiblingCount]
}

// FinalReads returns the last round of the final reads.
func (k *Key) FinalReads() []CopyRead {
	if len(k.Rounds) == 0 {
		return nil
	}
	return k.Rounds[len(k.Rounds)-1]
}

// Stuck reports whether the replicas did not change over several rounds of final reads. A write
// that they lack is then lost rather than delayed.
func (k *Key) Stuck() bool {
	if len(k.Rounds) < 2 {
		return false
	}
	first := make(map[harness.NodeID]string)
	for _, c := range k.Rounds[0] {
		first[c.Node] = c.State
	}
	return !slices.ContainsFunc(k.FinalReads(), func(c CopyRead) bool {
		return c.Answer == None || first[c.Node] != c.State
	})
}

// Deleted reports whether a delete that supersedes the write may have taken effect. With acked only
// acknowledged deletes count.
func (k *Key) Deleted(w *Write, acked bool) bool {
	for _, i := range k.Deletes {
		if d := &k.Writes[i]; d.Effective() && (d.Acked() || !acked) && d.Supersedes(w) {
			return true
		}
	}
	return false
}

// Live returns the siblings that are not tombstones.
func Live(siblings []harness.Sibling) []harness.Sibling {
	return slices.DeleteFunc(slices.Clone(siblings), func(s harness.Sibling) bool { return s.Tombstone })
}
