package property

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
)

// SessionsChecker checks [ReadYourWrites] and [MonotonicReads] (Terry and others, "Session
// guarantees for weakly consistent replicated data", 1994). A session is one process on one key.
func SessionsChecker(t Type) harness.Checker { return newPerKeyChecker("steady", t, checkSessions) }

// A clientSession is what one client knows of a key.
type clientSession struct {
	*keyHistory
	writes []*operation // the client's acknowledged writes
	last   *operation   // the client's last read that showed something, or may have shown a delete

	newest   *operation            // register: the latest-invoked write that the client has read
	newestBy *operation            // register: the read that showed newest
	replaced map[string]*operation // register: values that the client saw replaced, by which read
	seen     map[string]*operation // set, list: the first read that showed each element
	minCount int                   // counter: the client's highest read, plus its own adds since
}

func checkSessions(_ context.Context, keys iter.Seq[*keyHistory], _ *batch.History) harness.Finding {
	found := finding.Collect(finding.Terms{}, causality.OwnWriteUnread, causality.ReadWentBack)
	reads, afterWrite, afterRead := 0, 0, 0
	for k := range keys {
		if k.decremented { // a counter with decrements may rightly go down as well as up
			continue
		}

		sessions := make(map[int]*clientSession)
		for _, o := range k.ops {
			if o.inv.Process < 0 || o.outcome != harness.OK {
				continue
			}

			s := sessions[o.inv.Process]
			if s == nil {
				s = &clientSession{keyHistory: k, replaced: map[string]*operation{}, seen: map[string]*operation{}}
				sessions[o.inv.Process] = s
			}
			if o.isWrite() {
				s.writes, s.minCount = append(s.writes, o), s.minCount+o.number
				continue
			}

			reads++
			if len(s.writes) > 0 {
				afterWrite++
			}
			if s.last != nil {
				afterRead++
			}

			if earlier := s.contradictedOp(o); earlier != nil {
				kind := causality.ReadWentBack
				if earlier.isWrite() {
					kind = causality.OwnWriteUnread
				}
				floor := s.minCount
				found.Add(kind, o.inv.Index-earlier.inv.Index, func() harness.Anomaly {
					return k.explainSession(earlier, o, floor)
				})
			}
			s.recordRead(o)
		}
	}

	var doubts []string
	if afterWrite == 0 {
		doubts = append(doubts, "no client read a key after writing it")
	}
	if afterRead == 0 {
		doubts = append(doubts, "no client read a key again after seeing a value")
	}

	all := story.Count(reads, "read", "reads")
	f := buildFinding(found.WithCases(max(afterWrite, afterRead)),
		fmt.Sprintf("%s, %d of them after the client's own write", all, afterWrite), doubts,
		map[string]float64{"reads": float64(reads)},
		summaryClause{causality.OwnWriteUnread, "of " + all + " lacked the client's own acknowledged write"},
		summaryClause{causality.ReadWentBack, "of " + all + " lacked what the client had read before"})
	return doubt.IfUnknown(f, doubt.TooFewOperations)
}

// contradictedOp returns an earlier operation of the session that a read fails to reflect, or nil.
func (s *clientSession) contradictedOp(read *operation) *operation {
	var own *operation
	if len(s.writes) > 0 {
		own = s.writes[len(s.writes)-1]
	}

	switch s.typ {
	case Register:
		switch {
		case own != nil && s.readPredatesWrite(read, own):
			return own
		case s.newest != nil && s.readPredatesWrite(read, s.newest):
			return s.newestBy
		// concurrent writes may be seen in any order, but must not alternate
		case len(read.shown) == 1:
			return s.replaced[read.shown[0]]
		}
	case Counter:
		switch {
		case read.number >= s.minCount:
		case s.last != nil && (own == nil || own.inv.Index < s.last.inv.Index):
			return s.last
		default:
			return own
		}
	default:
		if missing := writesAbsentFrom(s.writes, read); len(missing) > 0 {
			return missing[0]
		}
		shown := setOf(read.shown)
		var first *operation
		for element, shownBy := range s.seen {
			if !shown[element] && (first == nil || shownBy.inv.Index < first.inv.Index) {
				first = shownBy
			}
		}
		return first
	}
	return nil
}

// recordRead adds what a read showed to the session. Phantoms are left to their own checker.
func (s *clientSession) recordRead(read *operation) {
	if len(read.shown) == 0 && read.number == 0 && !s.mayBeDeleted() || read.number < s.minCount {
		return
	}

	for _, v := range read.shown {
		w := s.byValue[v]
		switch {
		case w == nil:
			return
		case s.typ != Register && s.seen[v] == nil:
			s.seen[v] = read
		case s.typ == Register && (s.newest == nil || w.inv.Time > s.newest.inv.Time):
			s.newest, s.newestBy = w, read
		}
	}

	if s.typ == Register && s.last != nil {
		for _, v := range s.last.shown {
			// A write of unknown outcome may be delivered again later.
			if !slices.Contains(read.shown, v) && s.byValue[v].outcome == harness.OK {
				s.replaced[v] = read
			}
		}
	}
	s.last, s.minCount = read, read.number
}

func (k *keyHistory) explainSession(earlier, read *operation, floor int) harness.Anomaly {
	before := fmt.Sprintf("%s was acknowledged", story.Op(*earlier.inv))
	if !earlier.isWrite() {
		before = fmt.Sprintf("%s showed %s", story.Op(*earlier.inv), k.describeRead(earlier))
	}

	var fault string
	switch {
	case k.typ == Register:
		fault = "which is older"
	case k.typ == Counter:
		fault = fmt.Sprintf("although the client's reads and adds sum to at least %d", floor)
	case earlier.isWrite():
		fault = "without " + story.Value(earlier.value)
	default:
		shown := setOf(read.shown)
		i := slices.IndexFunc(earlier.shown, func(e string) bool { return !shown[e] })
		fault = "without " + story.Value(earlier.shown[i])
	}

	return harness.Anomaly{
		Key:     k.name,
		Element: earlier.value,
		Ops:     lineIndices(earlier, read),
		Story: []string{
			fmt.Sprintf("Process %d on key %s: %s, but its later %s showed %s, %s.",
				read.inv.Process, k.name, before, story.Op(*read.inv), k.describeRead(read), fault),
		},
	}
}

// writesAbsentFrom returns the writes whose elements a read lacks.
func writesAbsentFrom(writes []*operation, read *operation) []*operation {
	shown := setOf(read.shown)
	isShown := func(w *operation) bool { return shown[w.value] }
	return slices.DeleteFunc(slices.Clone(writes), isShown)
}

func setOf(values []string) map[string]bool {
	set := make(map[string]bool, len(values))
	for _, v := range values {
		set[v] = true
	}
	return set
}
