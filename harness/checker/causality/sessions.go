package causality

import (
	"context"
	"fmt"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding/story"
)

// Kinds of anomalies that [Sessions] finds.
const (
	OwnWriteUnread = "own-write-unread" // a get misses its own session's acknowledged write
	ReadWentBack   = "read-went-back"   // a get misses a write that its session read earlier
	// WriteOvertaken violates monotonic writes: a get returns a write, but misses an earlier
	// acknowledged write of the same writer.
	WriteOvertaken = "write-overtaken"
	// ReadOvertaken violates writes-follow-reads: a get returns a write, but misses a version that
	// the writer had read before.
	ReadOvertaken = "read-overtaken"
)

// Sessions checks the four session guarantees of Terry and others (PDIS 1994) for each key: read
// your writes, monotonic reads, monotonic writes, and writes follow reads. A session is the
// sequence of operations of one process, whichever nodes it contacts. An indeterminate operation
// ends the process, and so its session.
func Sessions() harness.Checker { return index.NewKeyChecker("sessions", checkSessionGuarantees) }

// A session holds the writes to one key that a process has made (own) and read (seen). The vectors
// are shared, and must not be modified.
type session struct {
	own, seen          index.Vector
	lastWrite, lastGet int32 // its latest acknowledged write, and its latest get
}

// A sessionViolation is a get that violates a session guarantee.
type sessionViolation struct {
	kind    string
	answer  int32
	missing index.Vector
	// dependentWrite is the returned write that depends on the missing writes, or index.None.
	dependentWrite int32
	earlierAnswer  int32 // the earlier answer that covered the missing writes, or index.None
}

func checkSessionGuarantees(ctx context.Context, x *index.Index) harness.Finding {
	c := x.Collect(OwnWriteUnread, ReadWentBack, ReadOvertaken, WriteOvertaken)
	reads, open := 0, 0
	keys := 0
	for k := range x.AllKeys() {
		keys++
		if ctx.Err() != nil {
			break
		}
		n, skipped := checkSessionsOfKey(k, func(v sessionViolation) {
			c.Add(v.kind, 0, func() harness.Anomaly { return explainSessionViolation(k, x, v) })
		})
		reads, open = reads+n, open+skipped
	}

	if reads == 0 {
		return uncheckedFinding(x.Terms, OwnWriteUnread, "no get with a known causal past")
	}

	figures := map[string]float64{"reads": float64(reads), "unjudged": float64(open)}
	return c.WithCases(reads).Finding(
		story.Count(reads, "get", "gets")+" of "+story.Count(keys, "key", "keys"),
		nil,
		figures,
	)
}

// checkSessionsOfKey checks the operations on one key in history order. It returns the numbers of
// gets that it checked and skipped.
func checkSessionsOfKey(k *index.Key, found func(sessionViolation)) (checkedReads, open int) {
	if k.NoTombstones {
		return 0, 0
	}

	state := make(map[int32]session) // by process
	begun := make([]session, len(k.Writes))
	next := 0
	for i := range k.Answers {
		a := &k.Answers[i]
		for ; next < len(k.Writes) && k.Writes[next].Inv < a.Done; next++ {
			s, ok := state[k.Writes[next].Process]
			if !ok {
				s.lastWrite, s.lastGet = index.None, index.None
			}
			begun[next] = s
		}

		if a.Replica {
			continue
		}

		s, ok := state[a.Process]
		if !ok {
			s.lastWrite, s.lastGet = index.None, index.None
		}

		switch {
		case a.Write != index.None:
			s.own, s.lastWrite = s.own.Union(k.Writes[a.Write].Covered), a.Write
		case a.Incomplete:
			open++
			continue
		default:
			checkedReads++
			checkReadAgainstSession(k, int32(i), s, begun, found)
			s.seen, s.lastGet = s.seen.Union(a.Covered), int32(i)
		}
		state[a.Process] = s
	}
	return checkedReads, open
}

func checkReadAgainstSession(k *index.Key, i int32, s session, begun []session, found func(sessionViolation)) {
	a := &k.Answers[i]
	if !a.Covered.Covers(s.own) {
		found(sessionViolation{OwnWriteUnread, i, s.own, index.None, index.None})
	}
	if !a.Covered.Covers(s.seen) {
		found(sessionViolation{ReadWentBack, i, s.seen, index.None, s.lastGet})
	}

	for _, w := range k.ObservedWrites(a) {
		if w < 0 || k.Writes[w].Inv > a.Done {
			continue
		}
		if b := begun[w]; !a.Covered.Covers(b.own) {
			found(sessionViolation{WriteOvertaken, i, b.own, w, index.None})
		}
		if b := begun[w]; !a.Covered.Covers(b.seen) {
			found(sessionViolation{ReadOvertaken, i, b.seen, w, b.lastGet})
		}
	}
}

func explainSessionViolation(k *index.Key, x *index.Index, v sessionViolation) harness.Anomaly {
	a := &k.Answers[v.answer]
	w := k.FirstMissing(a, v.missing)
	get, put := k.Lines[a.Inv], k.Lines[w.Inv]
	out := harness.Anomaly{Key: k.Name, Element: story.Element(put), Ops: []int{
		put.Index, get.Index,
		k.Lines[a.Done].Index,
	}}

	switch v.kind {
	case OwnWriteUnread:
		out.Story = append(
			out.Story,
			fmt.Sprintf(
				"Process %d does not see its own write: %s was acknowledged to it, or superseded by one that was, before %s.",
				get.Process,
				story.Op(put),
				story.Op(get),
			),
		)
	case ReadWentBack:
		seen := &k.Answers[v.earlierAnswer]
		out.Ops = append(out.Ops, k.Lines[seen.Done].Index)
		out.Story = append(
			out.Story,
			fmt.Sprintf(
				"Process %d goes back in time: it has already seen %s, which %s misses.",
				get.Process,
				story.Op(put),
				story.Op(get),
			),
		)
	default:
		dependent := k.Lines[k.Writes[v.dependentWrite].Inv]
		out.Ops = append(out.Ops, dependent.Index)
		what := "written"
		if v.kind == ReadOvertaken {
			what = "read"
			out.Ops = append(out.Ops, k.Lines[k.Answers[v.earlierAnswer].Done].Index)
		}
		out.Story = append(out.Story, fmt.Sprintf("%s shows %s, but not %s, which process %d had %s before.",
			story.Subject(get), story.Op(dependent), story.Op(put), dependent.Process, what))
	}

	return out
}
