package bench

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// latencyMax is the longest latency that is recorded. Longer ones count as this.
const latencyMax = time.Minute

// An Op sends one request. A client sends one at a time; n counts its requests from 0.
type Op func(ctx context.Context, client, n int) error

// A Load is the result of a measurement.
type Load struct {
	Done   int   // requests that succeeded
	Failed int   // requests that did not
	Err    error // the error of a request that failed
	// from the first request to the last answer; the sum if loads were added
	Elapsed time.Duration
	// of successful requests, in microseconds
	Latencies *hdrhistogram.Histogram
}

// Rate returns the successful requests a second.
func (l Load) Rate() float64 { return float64(l.Done) / l.Elapsed.Seconds() }

// Quantile returns the latency that q percent of the requests did not exceed.
func (l Load) Quantile(q float64) time.Duration {
	return time.Duration(l.Latencies.ValueAtPercentile(q)) * time.Microsecond
}

// Closed lets each client send requests one after the other for the time d.
func Closed(ctx context.Context, clients int, d time.Duration, op Op) Load {
	begin := time.Now()
	return runClients(ctx, clients, begin, op, func(_, _ int) (time.Time, bool) {
		now := time.Now()
		return now, now.Sub(begin) < d
	})
}

// Open sends rate requests a second, spread round-robin over the clients. Latency is measured from
// the time when a request was due, and not from when its client was free to send it. So a stall of
// the cluster counts for all requests that had to wait. Measuring otherwise is the mistake known
// as coordinated omission.
func Open(ctx context.Context, clients int, d time.Duration, rate float64, op Op) Load {
	begin := time.Now()
	return runClients(ctx, clients, begin, op, func(client, n int) (time.Time, bool) {
		due := time.Duration(float64(n*clients+client) / rate * float64(time.Second))
		return begin.Add(due), due < d
	})
}

// OpenEachSecond is [Open] with a more robust percentile. It measures each second separately, and
// also returns the median of their 99.9th percentiles. A single stall of a disk spoils the
// percentile of the whole load, but only that of one second here.
func OpenEachSecond(
	ctx context.Context, clients int, d time.Duration, rate float64, op Op,
) (all Load, median time.Duration) {
	all = newLoad()
	var worst []time.Duration
	for range max(1, d/time.Second) {
		l := Open(ctx, clients, min(d, time.Second), rate, op)
		all.mergeSequential(l)
		worst = append(worst, l.Quantile(99.9))
	}
	slices.Sort(worst)
	return all, worst[len(worst)/2]
}

func newLoad() Load { return Load{Latencies: hdrhistogram.New(1, latencyMax.Microseconds(), 3)} }

// mergeSequential adds another load that ran before or after this one.
func (l *Load) mergeSequential(other Load) {
	l.Elapsed += other.Elapsed
	l.Done += other.Done
	l.Failed += other.Failed
	l.Latencies.Merge(other.Latencies)
	if other.Err != nil {
		l.Err = other.Err
	}
}

// runClients runs the clients. next returns when the n-th request of a client is due, and false
// after the last one.
func runClients(
	ctx context.Context, clients int, begin time.Time, op Op, next func(client, n int) (time.Time, bool),
) Load {
	loads := make([]Load, clients)
	var wg sync.WaitGroup
	for client := range clients {
		wg.Go(func() {
			l := &loads[client]
			*l = newLoad()
			for n := 0; ctx.Err() == nil; n++ {
				due, more := next(client, n)
				if !more {
					return
				}
				time.Sleep(time.Until(due))
				if err := op(ctx, client, n); err != nil {
					l.Failed++
					l.Err = fmt.Errorf("client %d, request %d: %w", client, n, err)
					continue
				}
				l.Done++
				// It cannot fail, because the value is in the histogram's range.
				_ = l.Latencies.RecordValue(min(max(time.Since(due), time.Microsecond), latencyMax).Microseconds())
			}
		})
	}

	wg.Wait()
	sum := newLoad()
	for _, l := range loads { // they ran at the same time, so Elapsed is set below
		sum.mergeSequential(l)
	}

	sum.Elapsed = time.Since(begin)
	return sum
}
