package admission

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// Under random client load and unlimited demand, the controller never exceeds overloadShareMax
// during overload. The test also checks that overload did occur.
func TestGrantsStayWithinTheOverloadBound(t *testing.T) {
	var late, beyond float64
	for seed := range uint64(6) {
		synctest.Test(t, func(t *testing.T) {
			g, r := newGate(t), rand.New(rand.NewPCG(seed, 1))
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()

			var wg sync.WaitGroup
			for range 4 {
				wg.Go(func() {
					for g.Of(Repair)(ctx, 0) == nil {
						time.Sleep(time.Millisecond)
					}
				})
			}

			// Each period has its own request rate and share of slow requests.
			for ctx.Err() == nil {
				rate, chance := 1+r.ExpFloat64()*100, []float64{0, 0.05, 0.5, 1, 1}[r.IntN(5)]
				for end := time.Now().Add(time.Duration(r.IntN(10)) * time.Second); time.Now().Before(end); {
					time.Sleep(time.Duration(r.ExpFloat64() / rate * float64(time.Second)))
					latency := time.Millisecond
					if r.Float64() < chance {
						latency = 51*time.Millisecond + time.Duration(r.IntN(1000))*time.Millisecond
					}
					g.Observe(latency)
				}
				time.Sleep(time.Duration(r.IntN(2)) * time.Second)
			}

			wg.Wait()
			s := g.Stats()
			late, beyond = late+s.Late, beyond+s.LateAboveLimit
		})
	}

	if beyond != 0 || late < 300 {
		t.Errorf("%.0f of %.0f slices were beyond the bound", beyond, late)
	}
}

// Slices granted faster than overloadShareMax are counted, but only after client requests have been
// slow for long enough.
func TestOverloadCheckDetectsUnthrottledGrants(t *testing.T) {
	const target = 50 * time.Millisecond
	for _, c := range []struct {
		name  string
		late  int // slow requests per tick
		other int // fast requests per tick
		ticks int
		want  bool
	}{
		{name: "late for long", late: 6, ticks: 10, want: true},
		{name: "not long enough", late: 6, ticks: 4},
		{name: "too few to tell", late: 2, ticks: 10},
		{name: "some in time", late: 6, other: 1, ticks: 10},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := overloadGrantAudit{target: target, nextTick: tickInterval}
			now := time.Duration(0)
			for range c.ticks {
				for range c.late {
					s.observeLatency(now, 2*target)
				}
				for range c.other {
					s.observeLatency(now, target)
				}
				now += tickInterval
			}
			for range 10 {
				s.recordGrant(now, 1)
			}
			if got := s.excess > 0; got != c.want {
				t.Errorf("%v of %v slices beyond the bound, want any: %t", s.excess, s.grantedInOverload, c.want)
			}
		})
	}
}
