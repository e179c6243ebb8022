package admission

import (
	"fmt"
	"testing"
	"time"
)

// controllerWithShare returns a controller that is already seeing client requests.
func controllerWithShare(share float64) *Controller {
	c := NewController(50*time.Millisecond, 0)
	c.quietTicks, c.share = 0, share
	return c
}

// Each case feeds client requests of a fixed latency and checks the share after each second.
func TestShareFollowsClientLatency(t *testing.T) {
	for _, test := range []struct {
		name    string
		rate    int // client requests a second
		latency time.Duration
		late    int // requests per thousand that take ten times as long
		seconds int
		stall   bool // the engine stalls all the time
		from    float64
		want    string // share after each second
	}{
		{
			name: "no limit is needed", rate: 100, latency: time.Millisecond, seconds: 2,
			from: ShareMax, want: "4096 4096",
		},
		{
			name: "a slow foreground halves it at once, down to the floor", rate: 200,
			latency: 80 * time.Millisecond, seconds: 3, from: ShareMax, want: "256 16 16",
		},
		{
			name: "the 99th percentile decides", rate: 4000, latency: 8 * time.Millisecond,
			late:    20,
			seconds: 2, from: ShareMax, want: "256 16",
		},
		{
			name: "one in two hundred does not", rate: 4000, latency: 8 * time.Millisecond, late: 5,
			seconds: 2, from: ShareMax, want: "4096 4096",
		},
		{
			name: "a fast one gives back a little at a time", rate: 100, latency: time.Millisecond,
			seconds: 3, from: 256, want: "326 416 530",
		},
		{
			name: "growth per tick is capped", rate: 100,
			latency: time.Millisecond, seconds: 3, from: 2048, want: "2304 2560 2816",
		},
		{
			name: "latency above half the target holds the share", rate: 100,
			latency: 30 * time.Millisecond, seconds: 2, from: 256, want: "256 256",
		},
		{
			name: "too few samples do not reduce the share", rate: 4, latency: time.Second,
			seconds: 2,
			from:    ShareMax, want: "4096 4096",
		},
		{
			name: "too few slow samples do not raise the share", rate: 4, latency: time.Second,
			seconds: 2,
			from:    256,
			want:    "256 256",
		},
		{name: "nothing in the foreground: no limit", rate: 0, seconds: 3, from: 256, want: "326 4096 4096"},
		{
			name: "a stall leaves the floor", rate: 100, latency: time.Millisecond, stall: true,
			seconds: 2, from: ShareMax, want: "16 16",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := controllerWithShare(test.from)
			if test.stall {
				c.Stalled(0, true)
			}

			got := ""
			for second := range test.seconds {
				at := time.Duration(second) * time.Second
				for n := range test.rate {
					latency := test.latency
					if n%1000 < test.late {
						latency *= 10
					}
					c.Observe(at+time.Duration(n)*time.Second/time.Duration(test.rate), latency)
				}
				share, _ := c.Share(at + time.Second)
				got += fmt.Sprintf(" %.0f", share)
			}

			if got != " "+test.want {
				t.Errorf("got%s, want %s", got, test.want)
			}
		})
	}
}

// Unlimited background work would slow most clients, so the first client request after an idle
// period drops the share to initialShare.
func TestFirstClientRequestLowersTheShare(t *testing.T) {
	c := NewController(50*time.Millisecond, 0)
	for _, at := range []time.Duration{time.Second, time.Hour} {
		if share, limited := c.Share(at); share != ShareMax || limited {
			t.Errorf("before: share %v, limited %t; want %v, false", share, limited, ShareMax)
		}
		c.Observe(at, time.Millisecond)
		if share, limited := c.Share(at); share != initialShare || !limited {
			t.Errorf("after the first operation: share %v, limited %t, want %d", share, limited, initialShare)
		}
	}

	c.Observe(time.Hour+time.Second, time.Millisecond)
	if share, _ := c.Share(time.Hour + time.Second); share <= initialShare {
		t.Errorf("a second later: share %v, want more than %d", share, initialShare)
	}
}

func TestLongIdlePeriodRemovesTheLimit(t *testing.T) {
	c := NewController(time.Millisecond, 0)
	c.Stalled(0, true)
	c.Stalled(time.Second, false)
	if share, limited := c.Share(time.Second); share > ShareMin+gainPerTickMax || !limited {
		t.Errorf("after a stall: share %v, limited %t", share, limited)
	}
	if share, limited := c.Share(1000 * time.Hour); share != ShareMax || limited {
		t.Errorf("after a long silence: share %v, limited %t", share, limited)
	}
}

// Latencies from before a reduction must not cause another. Otherwise one slow tick would reduce
// the share to the minimum while it stays in the window.
func TestReductionDiscardsEarlierLatencies(t *testing.T) {
	c := controllerWithShare(ShareMax)
	for n := range 100 {
		c.Observe(time.Duration(n)*time.Millisecond, time.Second)
	}
	for n := range 100 {
		c.Observe(tickInterval+time.Duration(n)*time.Millisecond, time.Millisecond)
	}
	if share, _ := c.Share(2 * tickInterval); share != ShareMax/2+gainPerTickMax {
		t.Errorf("share is %v after one slow tick and one fast one, want %d", share, ShareMax/2+gainPerTickMax)
	}
}

func TestQuantilesAreAnEighthTooHighAtMost(t *testing.T) {
	for _, d := range []time.Duration{
		0, time.Microsecond, 3 * time.Microsecond,
		777 * time.Microsecond, 50 * time.Millisecond, 2 * time.Second, 60 * time.Second,
	} {
		w := latencyWindow{steps: make([]latencyHistogram, 4)}
		w.add(d)
		got, count := w.quantile(0.99)
		floor := max(d, time.Microsecond)
		if count != 1 || got < floor || float64(got) > 1.126*float64(floor) {
			t.Errorf("%v: got %v of %d, want one sample, at most an eighth above %v", d, got, count, floor)
		}
	}

	w := latencyWindow{steps: make([]latencyHistogram, 2)}
	w.add(time.Hour) // beyond the range, so it counts in the last bucket
	w.rotate()
	w.rotate()
	if _, count := w.quantile(0.5); count != 0 {
		t.Errorf("%d are left in a window that has passed, want 0", count)
	}
}
