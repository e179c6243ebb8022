package pbs

import (
	"math"
	"math/rand/v2"
	"slices"
	"sort"
	"time"

	"cartwheel/harness"
)

const (
	bucketsPerDoubling   = 8                       // buckets for each doubling of the latency
	delayBuckets         = 32 * bucketsPerDoubling // up to 36 minutes
	repliesPerRequestMax = 16                      // limit on the number of replies counted per request
	trials               = 10_000                  // standard error of a point of the curve: at most 0.5 %
	seed                 = 0x9e3779b97f4a7c15      // arbitrary, but fixed so that curves are repeatable
	// A prediction needs at least this many replies to gets, and as many to puts.
	repliesMin = 100
)

// latencyHistogram is a histogram of replica latencies for one type of request. A request ends when
// it has a quorum, so the latencies of the slower replicas are censored: we know only that they
// exceed that of the last reply.
type latencyHistogram struct {
	byLatency            [delayBuckets]int         // replies, by latency
	requestsByLastReply  [delayBuckets]int         // requests, by the latency of their last reply
	repliesByLastReply   [delayBuckets]int         // total replies to the requests counted in requestsByLastReply
	requestsByReplyCount [repliesPerRequestMax]int // requests, by their number of replies
	replies              int
}

// Latencies records how long replicas took to serve the gets and writes of a history.
type Latencies struct{ reads, writes latencyHistogram }

// Add records the replica latencies of a completion, if the store reported them.
func (s *Latencies) Add(op *harness.Op) {
	switch {
	case op.Meta == nil:
	case op.F == harness.Get:
		s.reads.add(op.Meta.Replies)
	default:
		s.writes.add(op.Meta.Replies)
	}
}

// Merge adds the latencies recorded in o.
func (s *Latencies) Merge(o *Latencies) {
	s.reads.merge(&o.reads)
	s.writes.merge(&o.writes)
}

// add records the replies to one request.
func (h *latencyHistogram) add(replies []harness.Reply) {
	n, last := 0, time.Duration(0)
	for _, r := range replies {
		switch r.State {
		case "ok", "stale", "notfound", "repaired":
			if r.RTT > 0 {
				n++
				last = max(last, r.RTT)
				h.byLatency[delayBucket(r.RTT)]++
			}
		}
	}

	if n > 0 {
		h.requestsByLastReply[delayBucket(last)]++
		h.repliesByLastReply[delayBucket(last)] += n
		h.requestsByReplyCount[min(n, repliesPerRequestMax-1)]++
		h.replies += n
	}
}

func (h *latencyHistogram) merge(o *latencyHistogram) {
	for i := range h.byLatency {
		h.byLatency[i] += o.byLatency[i]
		h.requestsByLastReply[i] += o.requestsByLastReply[i]
		h.repliesByLastReply[i] += o.repliesByLastReply[i]
	}
	for i := range h.requestsByReplyCount {
		h.requestsByReplyCount[i] += o.requestsByReplyCount[i]
	}
	h.replies += o.replies
}

// usualQuorum returns the most common number of replies to a request.
func (h *latencyHistogram) usualQuorum() int {
	most := 0
	for n, requests := range h.requestsByReplyCount {
		if requests > h.requestsByReplyCount[most] {
			most = n
		}
	}
	return most
}

func delayBucket(d time.Duration) int {
	us := float64(d) / float64(time.Microsecond)
	return min(max(0, int(math.Log2(max(us, 1))*bucketsPerDoubling)), delayBuckets-1)
}

// bucketMidpoints holds the midpoint of each bucket.
var bucketMidpoints = func() (middle [delayBuckets]time.Duration) {
	for i := range middle {
		middle[i] = time.Duration(math.Exp2((float64(i)+0.5)/bucketsPerDoubling) * float64(time.Microsecond))
	}
	return middle
}()

// estimateCDF estimates the cumulative distribution of latencies over all n replicas, with the
// Kaplan-Meier estimator (JASA 1958). A replica that did not reply is censored at the time when
// its request ended. The remaining probability is assigned to the longest observed latency.
func (h *latencyHistogram) estimateCDF(n int) (cumulative [delayBuckets]float64) {
	risk := 0
	for i := range h.byLatency {
		risk += h.byLatency[i] + max(0, n*h.requestsByLastReply[i]-h.repliesByLastReply[i])
	}

	left, last := 1.0, 0
	for i := range h.byLatency {
		if h.byLatency[i] > 0 {
			left *= 1 - float64(h.byLatency[i])/float64(risk)
			last = i
		}
		cumulative[i] = 1 - left
		risk -= h.byLatency[i] + max(0, n*h.requestsByLastReply[i]-h.repliesByLastReply[i])
	}

	for i := last; i < delayBuckets; i++ {
		cumulative[i] = 1
	}
	return cumulative
}

// A Prediction predicts t-visibility from replica latencies, by Monte Carlo simulation of the WARS
// model of Bailis and others (PBS, VLDB 2012). It assumes that a message takes half of the round
// trip in each direction, and that all replicas are up and equally fast. If the measured curve is
// below the prediction, latency alone does not explain the staleness.
type Prediction struct {
	n, r, w int
	// For each trial, the delay from the acknowledgement until the write was visible; sorted.
	visibilityDelays []time.Duration
}

// Predict returns the prediction for n replicas. It returns nil if there are too few replies, or
// if a quorum exceeds n.
func Predict(s *Latencies, n int) *Prediction {
	p := &Prediction{n: n, r: s.reads.usualQuorum(), w: s.writes.usualQuorum()}
	if s.reads.replies < repliesMin || s.writes.replies < repliesMin || p.r > n || p.w > n {
		return nil
	}

	rs, ws := s.reads.estimateCDF(n), s.writes.estimateCDF(n)
	rnd := rand.New(rand.NewPCG(seed, 0))
	draw := func(from *[delayBuckets]float64) time.Duration {
		at := rnd.Float64()
		return bucketMidpoints[sort.Search(delayBuckets-1, func(i int) bool { return from[i] > at })]
	}

	type replica struct{ write, read time.Duration }
	all := make([]replica, n)
	p.visibilityDelays = make([]time.Duration, 0, trials)
	for range trials {
		for i := range all {
			all[i] = replica{draw(&ws), draw(&rs)}
		}
		slices.SortFunc(all, func(a, b replica) int { return int(a.write - b.write) })
		acked := all[p.w-1].write
		slices.SortFunc(all, func(a, b replica) int { return int(a.read - b.read) })
		visible := time.Duration(math.MaxInt64)
		for _, a := range all[:p.r] {
			visible = min(visible, a.write/2-a.read/2-acked)
		}
		p.visibilityDelays = append(p.visibilityDelays, max(0, visible))
	}

	slices.Sort(p.visibilityDelays)
	return p
}

// visibleProbabilityAfter returns the probability that a get sees a write that was acknowledged t
// earlier.
func (p *Prediction) visibleProbabilityAfter(t time.Duration) float64 {
	n := sort.Search(len(p.visibilityDelays), func(i int) bool { return p.visibilityDelays[i] > t })
	return float64(n) / float64(len(p.visibilityDelays))
}
