package causality

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sort"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
)

// CausalityBroken is the kind of anomaly that [Causal] finds.
const CausalityBroken = "causality-broken"

// vectorEntriesMax limits the total size of the vector clocks (operations times sessions) to 512
// MiB.
const vectorEntriesMax = 128 << 20

var errTooManySessions = errors.New("too many sessions and operations to track causal dependencies")

// Causal checks causal consistency across all keys: a client that sees a write must also see that
// write's causal dependencies (Ahamad and others, 1995). These are the writer's own acknowledged
// writes, the writes that it has read, and their dependencies in turn. Using a context from
// another client counts as a read. An indeterminate write becomes a dependency only once some
// client has read it. The property holds if all four guarantees of [Sessions] hold and clients
// communicate only through the store. Dynamo does not guarantee it.
func Causal() harness.Checker { return index.NewKeyChecker("causal", checkCausal, CausalityBroken) }

func checkCausal(ctx context.Context, x *index.Index) harness.Finding {
	c := x.Collect(CausalityBroken)
	var checkedReads, open, batches int
	sessions := make(map[int32]int32)
	for part := range x.Batches() {
		s := newSweep(part)
		err := s.run(ctx, func(m missedDependency) {
			c.Add(CausalityBroken, 0, func() harness.Anomaly { return m.explain(x) })
		})
		if err != nil {
			return finding.Unknown("%v", err)
		}
		checkedReads, open, batches = checkedReads+s.checked, open+s.open, batches+1
		maps.Copy(sessions, s.sessions)
	}
	if checkedReads == 0 {
		return uncheckedFinding(x.Terms, CausalityBroken, "no get with a known causal past")
	}

	checked := story.Count(checkedReads, "get", "gets") + " of " + story.Count(len(sessions), "session", "sessions")
	if batches > 1 {
		checked += ", without the dependencies between batches of keys"
	}
	return c.WithCases(checkedReads).Finding(checked, nil, map[string]float64{
		"reads": float64(checkedReads), "unjudged": float64(open), "sessions": float64(len(sessions)),
	})
}

// A vectorClockSweep processes a history in line order and tracks vector clocks. A clock holds, for
// each session, the number of its operations that happened before a given point.
type vectorClockSweep struct {
	x             *index.Index
	effects       []writeOrResponseRef // by line
	sessions      map[int32]int32
	clocks        []index.Vector               // current clock of each session
	observedByKey []map[int32][]observedWrites // by key and session
	writeVectors  [][]index.Vector             // clock of each write, by key
	answers       []map[int32]index.Vector
	cells         int
	checked, open int
}

// A writeOrResponseRef identifies the write that a history line invokes, or the response that it
// records.
type writeOrResponseRef struct {
	key    int32
	number int32 // position in Key.Writes or Key.Answers
	kind   int8  // writeLine, responseLine, or 0 for any other line
}

const (
	writeLine int8 = iota + 1
	responseLine
)

// observedWrites is the set of a key's writes that a session had observed as of its operation seq.
type observedWrites struct {
	seq  int32
	line int32
	set  index.Vector
}

// A missedDependency is a causal dependency that a get did not cover.
type missedDependency struct {
	k      *index.Key
	answer int32
	write  *index.Write
	line   int32 // the response through which a client observed the write
}

func newSweep(x *index.Index) *vectorClockSweep {
	s := &vectorClockSweep{x: x, effects: make([]writeOrResponseRef, len(x.Times)), sessions: make(map[int32]int32)}
	for i, k := range x.Keys {
		s.writeVectors = append(s.writeVectors, make([]index.Vector, len(k.Writes)))
		s.observedByKey = append(s.observedByKey, make(map[int32][]observedWrites))
		foreign := make(map[int32]index.Vector) // answers whose context another process used
		for j := range k.Writes {
			w := &k.Writes[j]
			s.effects[w.Inv] = writeOrResponseRef{int32(i), int32(j), writeLine}
			if w.From != index.None && k.Answers[w.From].Process != w.Process {
				foreign[w.From] = nil
			}
		}
		s.answers = append(s.answers, foreign)
		for j := range k.Answers {
			if a := &k.Answers[j]; !a.Replica {
				s.effects[a.Done] = writeOrResponseRef{int32(i), int32(j), responseLine}
			}
		}
	}
	return s
}

func (s *vectorClockSweep) sessionNumber(process int32) int32 {
	n, ok := s.sessions[process]
	if !ok {
		n = int32(len(s.sessions))
		s.sessions[process] = n
		s.clocks = append(s.clocks, nil)
	}
	return n
}

func (s *vectorClockSweep) run(ctx context.Context, found func(missedDependency)) error {
	for line, h := range s.effects {
		if line%4096 == 0 && ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if h.kind == 0 {
			continue
		}

		k := s.x.Keys[h.key]
		switch h.kind {
		case writeLine:
			w := &k.Writes[h.number]
			q := s.sessionNumber(w.Process)
			clock := s.clocks[q]
			if w.From != index.None && k.Answers[w.From].Process != w.Process {
				clock = clock.Union(s.answers[h.key][w.From])
			}
			clock = clock.With(q, clock.At(q)+1)
			s.clocks[q], s.writeVectors[h.key][h.number] = clock, clock
			s.cells += len(clock)
		case responseLine:
			s.applyResponse(h, k, int32(line), found)
		}

		if s.cells > vectorEntriesMax {
			return errTooManySessions
		}
	}
	return nil
}

func (s *vectorClockSweep) applyResponse(h writeOrResponseRef, k *index.Key, line int32, found func(missedDependency)) {
	a := &k.Answers[h.number]
	q := s.sessionNumber(a.Process)
	clock := s.clocks[q]
	set := a.Covered
	if a.Write != index.None {
		set = k.Writes[a.Write].Covered
	} else {
		for _, w := range k.ObservedWrites(a) {
			if w >= 0 {
				clock = clock.Union(s.writeVectors[h.key][w])
			}
		}
		switch {
		case a.Incomplete || k.NoTombstones:
			s.open++
		default:
			s.checked++
			s.checkGet(h, k, clock, found)
		}
		clock = clock.With(q, clock.At(q)+1)
	}

	s.clocks[q] = clock
	if _, foreign := s.answers[h.key][h.number]; foreign {
		s.answers[h.key][h.number] = clock
		s.cells += len(clock)
	}

	bySession := s.observedByKey[h.key]
	list := bySession[q]
	if n := len(list); n > 0 {
		set = list[n-1].set.Union(set)
	}
	bySession[q] = append(list, observedWrites{clock.At(q), line, set})
}

// checkGet verifies that a get covers every write to its key that happened before it.
func (s *vectorClockSweep) checkGet(
	h writeOrResponseRef, k *index.Key, clock index.Vector, found func(missedDependency),
) {
	a := &k.Answers[h.number]
	bySession := s.observedByKey[h.key]
	worst := missedDependency{}
	for q, list := range bySession {
		n := clock.At(q)
		j := sort.Search(len(list), func(j int) bool { return list[j].seq > n })
		if j == 0 || a.Covered.Covers(list[j-1].set) {
			continue
		}
		w := k.FirstMissing(a, list[j-1].set)
		if worst.write == nil || w.Inv < worst.write.Inv || w == worst.write && list[j-1].line < worst.line {
			worst = missedDependency{k, h.number, w, list[j-1].line}
		}
	}

	if worst.write != nil {
		found(worst)
	}
}

func (m missedDependency) explain(x *index.Index) harness.Anomaly {
	k, a := m.k, &m.k.Answers[m.answer]
	put, get, learnt := k.Lines[m.write.Inv], k.Lines[a.Inv], k.Lines[m.line]
	return harness.Anomaly{
		Key:     k.Name,
		Element: story.Element(put),
		Ops:     []int{put.Index, learnt.Index, get.Index, k.Lines[a.Done].Index},
		Story: []string{
			fmt.Sprintf(
				"%s of key %s misses its causal dependency %s: process %d had seen that write "+
					"at %s (op %d), and its later operations have reached process %d.",
				story.Subject(get),
				k.Name,
				story.Op(put),
				learnt.Process,
				story.Time(learnt.Time),
				learnt.Index,
				get.Process,
			),
		},
	}
}
