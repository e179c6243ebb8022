package pbs

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
)

// The test draws latencies for all replicas, but records only those within each quorum. The
// prediction from these must match a separate computation that uses all latencies.
func TestPredictionCorrectsForCensoredLatencies(t *testing.T) {
	for _, c := range []struct{ n, r, w int }{
		{3, 1, 1},
		{3, 1, 2},
		{3, 2, 1},
		{3, 2, 2},
		{5, 1, 1},
	} {
		rnd := rand.New(rand.NewPCG(1, uint64(c.n*100+c.r*10+c.w)))
		slow := func() time.Duration {
			return time.Duration((1 + 20*rnd.ExpFloat64()) * float64(time.Millisecond))
		}
		fast := func() time.Duration {
			return time.Duration((1 + 2*rnd.ExpFloat64()) * float64(time.Millisecond))
		}
		var s Latencies
		const trials = 20000
		truth := make(map[time.Duration]int)
		waits := []time.Duration{
			0, time.Millisecond, 4 * time.Millisecond, 16 * time.Millisecond,
			64 * time.Millisecond,
		}

		for range trials {
			ws, rs := make([]time.Duration, c.n), make([]time.Duration, c.n)
			for i := range ws {
				ws[i], rs[i] = slow(), fast()
			}
			recordFastestReplies(&s.writes, ws, c.w)
			recordFastestReplies(&s.reads, rs, c.r)
			acked := slices.Sorted(slices.Values(ws))[c.w-1]
			inTime := slices.Sorted(slices.Values(rs))[c.r-1]
			for _, wait := range waits {
				for i := range ws {
					// Reads and writes reach a replica after half of their round trip.
					if rs[i] <= inTime && ws[i]/2 <= acked+wait+rs[i]/2 {
						truth[wait]++
						break
					}
				}
			}
		}

		p := Predict(&s, c.n)
		if p == nil || p.r != c.r || p.w != c.w {
			t.Fatalf("%+v: the prediction is %+v; want one with the same R and W", c, p)
		}

		for _, wait := range waits {
			want := float64(truth[wait]) / trials
			if got := p.visibleProbabilityAfter(wait); math.Abs(got-want) > 0.03 {
				t.Errorf(
					"%+v: %s after its acknowledgement a write is visible to %.3f, predicted %.3f",
					c,
					wait,
					want,
					got,
				)
			}
		}

		if c.r+c.w > c.n && p.visibleProbabilityAfter(0) != 1 {
			t.Errorf("%+v: quorums intersect, but immediate visibility is only %.3f; want 1", c,
				p.visibleProbabilityAfter(0))
		}
		if c.r+c.w <= c.n && p.visibleProbabilityAfter(0) > 0.99 {
			t.Errorf("%+v: immediate visibility is %.3f, want some staleness", c, p.visibleProbabilityAfter(0))
		}
	}
}

// recordFastestReplies records only the fastest replies to a request, as many as its quorum.
func recordFastestReplies(h *latencyHistogram, all []time.Duration, quorum int) {
	var replies []harness.Reply
	for _, rtt := range slices.Sorted(slices.Values(all))[:quorum] {
		replies = append(replies, harness.Reply{State: "ok", RTT: rtt})
	}
	h.add(replies)
}

func TestNoPredictionFromTooFewReplies(t *testing.T) {
	var s Latencies
	for range 10 {
		recordFastestReplies(&s.reads, []time.Duration{time.Millisecond}, 1)
		recordFastestReplies(&s.writes, []time.Duration{time.Millisecond}, 1)
	}
	if p := Predict(&s, 3); p != nil {
		t.Errorf("predicted %+v of 10 answers, want no prediction", p)
	}
}
