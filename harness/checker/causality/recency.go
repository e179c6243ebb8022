package causality

import (
	"context"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
)

// Stale is the kind of anomaly that [Recency] finds: a get that lacks a write which
// was acknowledged before the get was called.
const Stale = "stale-read"

// Recency compares each get with the writes acknowledged before it began. With strict quorums, R+W
// > N, the get must return or supersede all of them (section 4.5 of the paper). In other modes it
// measures how stale gets are, both in versions and in seconds since the oldest missed
// acknowledgement.
//
// The figures also include the lag of writes: the time from a write's acknowledgement to the start
// of the last get that misses it.
func Recency() harness.Checker { return index.NewKeyChecker("recency", checkRecency) }

// A staleRead describes the acknowledged writes that one get missed.
type staleRead struct {
	answer  int32
	oldest  int32 // the missing write that was acknowledged first
	age     time.Duration
	missing []int32 // positions in Key.Writes, ordered by chain
}

func checkRecency(ctx context.Context, x *index.Index) harness.Finding {
	c := x.Collect(Stale)
	var reads, open, afterWrite, staleKeys int
	var ages []time.Duration
	var versions []int
	lagging := make(map[string]time.Duration) // the longest lag of a key

	// lags has one entry for every acknowledged write.
	var lags []time.Duration
	keys := 0
	for k := range x.AllKeys() {
		keys++
		if ctx.Err() != nil {
			break
		}

		lag, longest := make(map[int32]time.Duration), time.Duration(0)
		staleAtEnd := false
		n := findStale(k, x.Terms, func(s staleRead) {
			final := k.Answers[s.answer].Replica
			if !final || !staleAtEnd { // final reads are repeated, so they count once for each key
				c.NoteKey(Stale, k.Name, nil)
				c.Add(Stale, len(s.missing), func() harness.Anomaly { return explainStale(k, x, s) })
			}
			if final {
				staleAtEnd = true
				return
			}
			for _, w := range s.missing {
				lag[w] = k.Times[k.Answers[s.answer].Inv] - k.Times[k.Writes[w].Done]
			}
			ages, versions = append(ages, s.age), append(versions, len(s.missing))
		})

		reads, open, afterWrite = reads+n.checked, open+n.skipped, afterWrite+n.afterWrite
		if staleAtEnd {
			staleKeys++
		}

		for i := range k.Writes {
			if k.Writes[i].Acked() {
				lags = append(lags, lag[int32(i)])
				longest = max(longest, lag[int32(i)])
			}
		}
		if longest > 0 {
			finding.KeepGreatest(lagging, k.Name, longest)
		}
	}

	if reads+afterWrite == 0 {
		return uncheckedFinding(x.Terms, Stale, "no get with a known causal past")
	}

	figures := map[string]float64{
		"reads": float64(reads), "unjudged": float64(open),
		"stale": float64(len(ages)), "stale_share": float64(len(ages)) / float64(max(reads, 1)),
	}

	finding.Percentiles(figures, "stale_seconds", ages, time.Duration.Seconds)
	finding.Percentiles(
		figures,
		"stale_versions",
		versions,
		func(n int) float64 { return float64(n) },
	)

	finding.Percentiles(figures, "lag_seconds", lags, time.Duration.Seconds)
	for _, key := range finding.Greatest(lagging) {
		figures["lag_seconds_max/"+key] = lagging[key].Seconds()
	}

	checked := story.Count(reads, "get", "gets") + " of " + story.Count(keys, "key", "keys")
	if len(ages) > 0 {
		checked += fmt.Sprintf(", up to %.3f s behind", slices.Max(ages).Seconds())
	}
	if staleKeys > 0 {
		figures["stale_final_keys"] = float64(staleKeys)
		checked += ", and in the final reads, which were stale for " + story.Count(staleKeys, "key", "keys")
	}
	return c.WithCases(afterWrite).Finding(checked, nil, figures)
}

// readCounts are the numbers of reads of a key.
type readCounts struct {
	checked, skipped int // gets of clients
	afterWrite       int // gets and final reads that could have been stale
}

// findStale calls found for each read of a key that misses an acknowledged write. In a third-party
// store an incomplete causal past is usual, so such a get is not skipped, but checked against all
// that it may hold.
func findStale(k *index.Key, t finding.Terms, found func(staleRead)) (n readCounts) {
	if k.NoTombstones && !t.ThroughNodes {
		return n // without tombstones, an empty get may be due to a delete
	}

	finalReads := t.ThroughNodes && forbidsAnomaly(t, Stale)
	var ends, gets []int32
	for i := range k.Writes {
		if k.Writes[i].Acked() {
			ends = append(ends, int32(i))
		}
	}

	for i := range k.Answers {
		if a := &k.Answers[i]; a.IsGet() || a.Replica && finalReads {
			gets = append(gets, int32(i))
		}
	}

	slices.SortFunc(ends, func(a, b int32) int { return int(k.Writes[a].Done - k.Writes[b].Done) })
	slices.SortFunc(gets, func(a, b int32) int { return int(k.Answers[a].Inv - k.Answers[b].Inv) })
	var acked index.Vector
	isAfterWrite := false
	for _, g := range gets {
		a := &k.Answers[g]
		call := k.Times[a.Inv]
		for len(ends) > 0 && k.Times[k.Writes[ends[0]].Done] < call {
			isAfterWrite = true
			acked = acked.Join(k.Writes[ends[0]].Covered)
			ends = ends[1:]
		}

		if a.Incomplete && !t.ThroughNodes {
			n.skipped++
			continue
		}
		if !a.Replica {
			n.checked++
		}

		var s staleRead
		if !a.Covered.Covers(acked) {
			s = measureStaleness(k, g, acked, t.MayApplyTwice)
		}
		if isAfterWrite {
			n.afterWrite++
		}
		if len(s.missing) > 0 {
			found(s)
		}
	}
	return n
}

// measureStaleness lists the writes in acked that get g missed, and finds the oldest.
func measureStaleness(k *index.Key, g int32, acked index.Vector, doubles bool) staleRead {
	a := &k.Answers[g]
	mayHold := k.MayHold(a, doubles)
	s := staleRead{answer: g, oldest: index.None}
	for c, n := range acked {
		for pos := a.Covered.At(int32(c)); pos < n; pos++ {
			i := k.Chains[c][pos]
			w := &k.Writes[i]
			if !w.Acked() || k.Times[w.Done] >= k.Times[a.Inv] || mayHold(w) {
				continue
			}
			s.missing = append(s.missing, i)
			if s.oldest == index.None || w.Done < k.Writes[s.oldest].Done {
				s.oldest, s.age = i, k.Times[a.Inv]-k.Times[w.Done]
			}
		}
	}
	return s
}

func explainStale(k *index.Key, x *index.Index, s staleRead) harness.Anomaly {
	a, w := &k.Answers[s.answer], &k.Writes[s.oldest]
	inv, done, put, acked := k.Lines[a.Inv], k.Lines[a.Done], k.Lines[w.Inv], k.Lines[w.Done]
	out := harness.Anomaly{Key: k.Name, Element: story.Element(put), Ops: []int{
		put.Index, acked.Index,
		inv.Index, done.Index,
	}}

	out.Story = []string{
		fmt.Sprintf(
			"%s of key %s was called at %s and misses %s, acknowledged %.3f s earlier.",
			story.Subject(inv),
			k.Name,
			story.Time(inv.Time),
			story.Op(put),
			s.age.Seconds(),
		),
	}
	if len(s.missing) > 1 {
		out.Story[0] += fmt.Sprintf(" It lacks %d acknowledged writes in all.", len(s.missing))
	}

	if t := story.Replies(acked.Meta); t != "" {
		out.Story = append(out.Story, fmt.Sprintf("Who stored %s: %s.", story.Title(put), t))
	}
	if t := story.Replies(done.Meta); t != "" {
		out.Story = append(out.Story, fmt.Sprintf("Replicas that the get asked: %s.", t))
	}
	return out
}

// StaleReads counts the gets that lack a write acknowledged before they were called.
func StaleReads(x *index.Index) int {
	n := 0
	for _, k := range x.Keys {
		findStale(k, x.Terms, func(staleRead) { n++ })
	}
	return n
}
