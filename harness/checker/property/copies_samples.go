package property

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/history/errorkind"
	"cartwheel/harness/history/timeline"
)

// copySamples are the reads of local copies in a history, with all that is needed to interpret
// them. It keeps only what concerns all keys, and [copySamples.batches] yields the keys.
type copySamples struct {
	terms      harness.Terms
	history    *batch.History
	outline    []harness.Op
	selectsKey func(harness.Op) bool // a key is sampled if it has such an operation
	cached     []*sampledKey         // all keys, if the history is in memory

	nodes []harness.NodeID // all nodes that were ever sent a request, or added by a fault
	copyFaults

	// causalWritesByIndex has the writes of the current batch by the index of the invocation, if
	// contexts order writes.
	causalWritesByIndex map[int]*index.Write
	indexFailed         bool // some batch could not be indexed

	keyCount      int
	hasFinalReads bool
	// By workload: how many reads of copies succeeded and failed during the load.
	readInLoad, failedInLoad map[string]int

	successfulReads, nonEmptyReads int    // successful reads, and those that showed a value
	firstReadError                 string // the first error of a read

	ownersProblem   string // why an answer to [harness.Owners] could not be used
	nodeNamesDiffer bool   // the store has other names for the nodes, so no answer can be used
	undoesWrites    bool   // some key has lost a write, or a copy went back without a crash
	spareCopies     bool   // more than N nodes had a copy of some key
}

// A sampledKey has the reads of one key's local copies. The embedded key has only the writes and
// the final reads.
type sampledKey struct {
	*keyHistory
	failedAt    map[string]time.Duration        // by value: when its write failed; keyHistory has no such writes
	copies      map[harness.NodeID][]*operation // successful reads, in order
	failedReads []*operation                    // of copies
	// readsAfterLoad has each node's last attempt to read its copy between the end of the load and
	// the key's final reads.
	readsAfterLoad map[harness.NodeID]*operation
	readTimes      []time.Duration          // when reads of copies began, also failed ones
	ownerLists     []*operation             // answers that name all owners
	deletes        []*operation             // that may have taken effect
	expiring       []*operation             // puts with a TTL that may have taken effect
	addTotalsCache map[*operation]addTotals // the cache of [sampledKey.addTotalsAtRead]

	firstRollbackAt time.Duration // when a copy first went back without a crash, or [timeline.Forever]
	lost            bool          // the final reads lack an acknowledged write

	readInLoad, failedInLoad int // how many reads of copies succeeded and failed during the load
}

// HasCopySamples reports whether a history has reads of local copies.
func HasCopySamples(h []harness.Op) bool {
	return slices.ContainsFunc(h, harness.Op.IsSample)
}

func collectSamples(ctx context.Context, terms harness.Terms, h *batch.History) *copySamples {
	return collectSamplesWhere(ctx, terms, h, harness.Op.IsSample)
}

// collectSamplesWhere returns the samples of the keys that have an operation for which wanted
// returns true.
func collectSamplesWhere(
	ctx context.Context, terms harness.Terms, h *batch.History, wanted func(harness.Op) bool,
) *copySamples {
	s := &copySamples{
		terms: terms, history: h, outline: h.Outline(), selectsKey: wanted,
		readInLoad: make(map[string]int), failedInLoad: make(map[string]int),
	}
	s.nodes, s.copyFaults = timeline.NodesOf(s.outline), copyFaultsOf(s.outline)
	for _, w := range s.faults {
		if spare := w.Fault.Spare; spare != "" && !slices.Contains(s.nodes, spare) {
			s.nodes = append(s.nodes, spare)
		}
	}

	for lines := range h.Batches() {
		keys := s.parseKeys(lines)
		for _, k := range keys {
			s.addKeyToTotals(k)
		}
		if h.InMemory() {
			s.cached = keys
		}
		if ctx.Err() != nil {
			break
		}
	}
	return s
}

func (s *copySamples) addKeyToTotals(k *sampledKey) {
	s.keyCount++
	s.hasFinalReads = s.hasFinalReads || len(k.finalRounds) > 0
	s.readInLoad[k.workload()] += k.readInLoad
	s.failedInLoad[k.workload()] += k.failedInLoad
	if n := s.terms.Replication.N; n > 0 && k.countHolders() > n {
		s.spareCopies = true
	}
}

// workload returns the key's workload in a mixed run, and otherwise "". The keys of one workload
// are no evidence for those of another, which may have another data type.
func (k *sampledKey) workload() string {
	if workload, _, mixed := strings.Cut(k.name, "--"); mixed {
		return workload
	}
	return ""
}

// batches yields the lines of each batch with its sampled keys.
func (s *copySamples) batches() iter.Seq2[[]harness.Op, []*sampledKey] {
	return func(yield func([]harness.Op, []*sampledKey) bool) {
		for lines := range s.history.Batches() {
			keys := s.cached
			if !s.history.InMemory() {
				scratch := *s // s has already counted these reads
				keys = scratch.parseKeys(lines)
			}
			if s.nodeNamesDiffer {
				for _, k := range keys {
					k.ownerLists = nil
				}
			}

			if !yield(lines, keys) {
				return
			}
		}
	}
}

// parseKeys returns the sampled keys of a batch. It counts their reads, and notes their errors.
func (s *copySamples) parseKeys(lines []harness.Op) (keys []*sampledKey) {
	for name, own := range calls.ByKey(calls.FromHistory(lines)) {
		if !slices.ContainsFunc(own, func(c calls.Call) bool { return s.selectsKey(*c.Inv) }) {
			continue
		}
		var ops []*operation
		for _, c := range own {
			ops = append(ops, new(operationOf(c)))
		}
		if k := s.parseKey(name, ops); k != nil {
			keys = append(keys, k)
		}
	}
	return keys
}

// typeOfKey infers a key's data type from its operations. The type is unknown if a function with
// unknown effects, or a removal of elements, has changed the key.
func typeOfKey(ops []*operation) (t Type, known bool) {
	number := false
	for _, o := range ops {
		switch {
		case o.inv.F == harness.Remove, o.inv.IsCustom() && o.isWrite():
			return t, false
		case o.inv.F == harness.Append:
			t = List
		case o.inv.F == harness.Add:
			t = Set
		case len(o.done.Siblings) > 0 && o.done.Siblings[0].Value != "":
			number = !strings.Contains(o.done.Siblings[0].Value, "{")
		}
	}

	if t == Set && number {
		t = Counter
	}
	return t, true
}

// parseKey returns nil if the effect of one of the key's writes is not known.
func (s *copySamples) parseKey(name string, ops []*operation) *sampledKey {
	t, known := typeOfKey(ops)
	if !known {
		return nil
	}

	k := &sampledKey{
		keyHistory:      &keyHistory{name: name, typ: t, byValue: make(map[string]*operation)},
		copies:          make(map[harness.NodeID][]*operation),
		readsAfterLoad:  make(map[harness.NodeID]*operation),
		failedAt:        make(map[string]time.Duration),
		addTotalsCache:  make(map[*operation]addTotals),
		firstRollbackAt: timeline.Forever,
	}

	for _, o := range ops {
		switch {
		case o.inv.IsSample():
			s.addSample(k, o)
		case o.inv.F == harness.ReplicaRead:
			if o.decode(t) != nil {
				o.outcome = harness.Fail
			}
			k.addFinalRead(o)
		case !o.isWrite():
		case o.outcome == harness.Fail:
			if o.decode(t) == nil && o.value != "" {
				k.failedAt[o.value] = o.done.Time
			}
		case o.decode(t) != nil:
			return nil
		default:
			k.add(o)
			if o.isDelete() {
				k.deletes = append(k.deletes, o)
			} else if o.inv.TTL > 0 {
				k.expiring = append(k.expiring, o)
			}
		}
	}
	return k
}

func (s *copySamples) addSample(k *sampledKey, o *operation) {
	if o.inv.F == harness.Owners || len(o.done.Owners) > 0 {
		s.addOwnerList(k, o)
	}
	if o.inv.F != harness.GetLocal {
		return
	}

	k.readTimes = append(k.readTimes, o.inv.Time)
	n, problem := o.inv.Node, o.done.Error
	if o.inv.Phase == harness.Final && len(k.finalRounds) == 0 {
		k.readsAfterLoad[n] = o
	}
	if err := o.decode(k.typ); err != nil {
		o.outcome, problem = harness.Fail, err.Error()
	}

	if o.inv.Phase == harness.Load && o.outcome == harness.OK {
		k.readInLoad++
	} else if o.inv.Phase == harness.Load {
		k.failedInLoad++
	}
	if o.outcome != harness.OK {
		k.failedReads = append(k.failedReads, o)
		s.firstReadError = cmp.Or(s.firstReadError, fmt.Sprintf("%s answered %q", n, problem))
		return
	}
	if k.typ == Register { // a write that was applied twice may be two siblings
		o.shown = slices.Compact(o.shown)
	}

	k.copies[n] = append(k.copies[n], o)
	s.successfulReads++
	if !isEmptyCopy(o) {
		s.nonEmptyReads++
	}
}

// addOwnerList keeps an answer that names the owners of a key. What the store says must not weaken
// the claim of N, so an answer with fewer than N owners is ignored.
func (s *copySamples) addOwnerList(k *sampledKey, o *operation) {
	named := slices.Compact(slices.Sorted(slices.Values(o.done.Owners)))
	switch {
	case o.done.ErrorKind == errorkind.UnknownNode && !s.moves.Overlap(0, o.done.Time):
		// The store names its nodes differently than the run does. No answer can be trusted then,
		// because names that match ours may match by accident. This does not follow after a change
		// of members, when the unknown node may just be a former member.
		s.nodeNamesDiffer = true
		s.ownersProblem = o.done.Error
	case o.outcome != harness.OK:
		s.ownersProblem = cmp.Or(s.ownersProblem, fmt.Sprintf("%s answered %q", o.inv.Node, o.done.Error))
	case len(named) < max(1, min(s.terms.Replication.N, len(s.nodes))):
		s.ownersProblem = cmp.Or(s.ownersProblem,
			fmt.Sprintf("%s named only %s for key %s", o.inv.Node, story.Count(len(named), "owner", "owners"), k.name))
	default:
		k.ownerLists = append(k.ownerLists, o)
	}
}

// countHolders counts the nodes that showed a value of the key at any time.
func (k *sampledKey) countHolders() (n int) {
	for _, reads := range k.copies {
		if slices.ContainsFunc(reads, func(r *operation) bool { return !isEmptyCopy(r) }) {
			n++
		}
	}
	return n
}

// mayHaveLeftoverCopies reports whether fallback nodes or former owners may have old copies.
func (s *copySamples) mayHaveLeftoverCopies() bool {
	return s.terms.Replication.Sloppy || s.changesMembers()
}

// spareCopyDoubt returns the doubt for keys with an old copy that may be either a defect on an
// owner or a harmless spare copy on another node.
func spareCopyDoubt(keys int) string {
	return fmt.Sprintf("one copy of %s is old, but the store keeps more than N, and it is not known "+
		"whether that node is an owner: have the client answer owners", story.Count(keys, "key", "keys"))
}

func isEmptyCopy(read *operation) bool { return len(read.shown) == 0 && read.number == 0 }

func (s *copySamples) claimsReplication() bool { return s.terms.Replication != harness.Replication{} }

// ownersAt returns the certain owners of a key, which every answer names, and the possible owners,
// which some answer names. It ignores an answer if members changed between that answer and the
// given time. Without any answers, both results are empty.
func (s *copySamples) ownersAt(k *sampledKey, at time.Duration) (certain, possible []harness.NodeID) {
	return s.ownersIn(slices.DeleteFunc(slices.Clone(k.ownerLists), func(v *operation) bool {
		return s.moves.Overlap(min(at, v.inv.Time), max(at, v.end))
	}))
}

func (s *copySamples) ownersIn(views []*operation) (certain, possible []harness.NodeID) {
	for i, v := range views {
		named := v.done.Owners
		for _, n := range named {
			if !slices.Contains(possible, n) {
				possible = append(possible, n)
			}
		}
		if n := s.terms.Replication.N; n > 0 { // a preference list may go on with fallback nodes
			named = named[:min(n, len(named))]
		}
		if i == 0 {
			certain = slices.Compact(slices.Sorted(slices.Values(named)))
		}
		certain = slices.DeleteFunc(certain, func(n harness.NodeID) bool {
			return !slices.Contains(named, n)
		})
	}
	return certain, possible
}

// describeCopy says what a read of a local copy showed.
func (k *sampledKey) describeCopy(read *operation) string {
	return fmt.Sprintf("%s held %s at %s (op %d)",
		read.inv.Node, k.describeRead(read), story.Time(read.end), read.inv.Index)
}
