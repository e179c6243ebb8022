package causality

import (
	"context"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
)

// QuorumsName is the name of the checker of [Quorums].
const QuorumsName = "quorums"

// Quorums checks that each get shows what its own request has asked for. It must show the
// acknowledged writes whose quorums overlap its own, and all that its context covers.
type Quorums struct {
	Replicas int // N
	// Owners returns how many owners of its key a request is sure to reach if it succeeds.
	Owners func(request harness.Op) int
}

// Checker returns the checker.
func (q Quorums) Checker() harness.Checker { return index.NewKeyChecker(QuorumsName, q.check) }

func (q Quorums) check(ctx context.Context, x *index.Index) harness.Finding {
	c := x.Collect(Stale, ReadWentBack)
	overlapping, inSessions := 0, 0
	for k := range x.AllKeys() {
		if ctx.Err() != nil {
			break
		}
		if !k.NoTombstones { // without tombstones, an empty get may be due to a delete
			overlapping += q.checkOverlaps(k, x, c)
			inSessions += checkContextsOfGets(k, c)
		}
	}

	checked := fmt.Sprintf("%s after a write with an overlapping quorum, and %d in sessions",
		story.Count(overlapping, "get", "gets"), inSessions)
	return c.WithCases(overlapping+inSessions).Finding(checked, nil, map[string]float64{})
}

// checkOverlaps returns how many gets of a key had to show a write.
func (q Quorums) checkOverlaps(k *index.Key, x *index.Index, c *finding.Collector) (cases int) {
	overlap := func(w *index.Write, get *index.Answer) bool {
		return w.Acked() && w.Done < get.Inv && q.Owners(k.Lines[w.Inv])+q.Owners(k.Lines[get.Inv]) > q.Replicas
	}

	findStale(k, x.Terms, func(s staleRead) {
		get := &k.Answers[s.answer]
		s.missing = slices.DeleteFunc(s.missing, func(w int32) bool { return !overlap(&k.Writes[w], get) })
		if len(s.missing) == 0 {
			return
		}

		s.oldest = slices.MinFunc(s.missing, func(v, w int32) int { return int(k.Writes[v].Done - k.Writes[w].Done) })
		s.age = k.Times[get.Inv] - k.Times[k.Writes[s.oldest].Done]
		c.NoteKey(Stale, k.Name, nil)
		c.Add(Stale, len(s.missing), func() harness.Anomaly { return explainStale(k, x, s) })
	})

	for i := range k.Answers {
		get := &k.Answers[i]
		mayOverlap := get.IsGet() && !get.Incomplete && q.Owners(k.Lines[get.Inv]) > 0
		if mayOverlap && slices.ContainsFunc(k.Writes, func(w index.Write) bool { return overlap(&w, get) }) {
			cases++
		}
	}
	return cases
}

// checkContextsOfGets returns how many gets of a key had the context of an earlier answer.
func checkContextsOfGets(k *index.Key, c *finding.Collector) (cases int) {
	byContext := make(map[string]*index.Answer)
	for i := range k.Answers {
		a := &k.Answers[i]
		earlier := byContext[string(k.Lines[a.Inv].Context)]
		if token := k.Lines[a.Done].Token; len(token) > 0 {
			byContext[string(token)] = a
		}
		if earlier == nil || !a.IsGet() || a.Incomplete {
			continue
		}

		cases++
		if !a.Covered.Covers(earlier.Covered) {
			c.Add(ReadWentBack, 0, func() harness.Anomaly { return explainUnmetContext(k, a, earlier) })
		}
	}
	return cases
}

func explainUnmetContext(k *index.Key, a, earlier *index.Answer) harness.Anomaly {
	get, put := k.Lines[a.Inv], k.Lines[k.FirstMissing(a, earlier.Covered).Inv]
	return harness.Anomaly{
		Key: k.Name, Element: story.Element(put),
		Ops: []int{put.Index, k.Lines[earlier.Done].Index, get.Index, k.Lines[a.Done].Index},
		Story: []string{fmt.Sprintf("%s of key %s misses %s, although its context covers that write.",
			story.Subject(get), k.Name, story.Op(put))},
	}
}
