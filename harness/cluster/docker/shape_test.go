package docker

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/clustertest"
	"cartwheel/internal/ctxtime"
)

// datagramStats is a chatter's statistics about the datagrams from one peer.
type datagramStats struct {
	Got, Twice, Overtaken, Missing int
	Fastest, Slowest               time.Duration
}

// receivedOn returns what l.To has received from l.From since the last call.
func receivedOn(t *testing.T, c *Cluster, l harness.Link) datagramStats {
	t.Helper()
	conn, err := net.DialTimeout("tcp", c.Address(l.To), 5*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()

	if err := conn.SetDeadline(time.Now().Add(5 * time.Second)); err != nil {
		t.Fatal(err)
	}

	lines := bufio.NewReader(conn)
	if _, err := lines.ReadString('\n'); err != nil {
		t.Fatal(err)
	}

	var all map[string]datagramStats
	if err := json.NewDecoder(lines).Decode(&all); err != nil {
		t.Fatal(err)
	}

	_, p, err := c.pod(l.From)
	if err != nil {
		t.Fatal(err)
	}
	return all[p.IP().String()]
}

// eventually polls look until it returns true.
func eventually(t *testing.T, what string, look func() (bool, string)) {
	t.Helper()
	var last string
	for begun := time.Now(); time.Since(begun) < clustertest.WaitTimeout; {
		ok, saw := look()
		if ok {
			return
		}
		last = saw
		if !ctxtime.Sleep(t.Context(), 100*time.Millisecond) {
			break
		}
	}
	t.Fatalf("%s: did not happen within %s; at last: %s", what, clustertest.WaitTimeout, last)
}

// needQueue skips the test if Shapes reports that the kernel has no packet queue.
func needQueue(t *testing.T, c *Cluster) {
	t.Helper()
	if can := c.Shapes(); !slices.Contains(can, harness.ShapeDelay) {
		t.Skipf("SKIPPED: this kernel can only do %v to packets", can)
	}
}

func TestEveryShapeAffectsPacketsAsSpecified(t *testing.T) {
	needEngine(t)
	o := chatterOptions(t, runName(t))
	o.Nodes = 2
	c := startCluster(t, o)
	needQueue(t, c)
	there, back := harness.Link{From: "n1", To: "n2"}, harness.Link{From: "n2", To: "n1"}
	const late = 300 * time.Millisecond
	for _, test := range []struct {
		name  string
		shape harness.Shape
		shows func(s datagramStats) bool // must hold for some sample
		never func(s datagramStats) bool // must hold for no sample
	}{
		{name: "loss", shape: harness.Shape{Loss: 0.5}, shows: func(s datagramStats) bool {
			return s.Missing > 0 && s.Got > 0
		}},
		{name: "nth", shape: harness.Shape{Nth: 3}, shows: func(s datagramStats) bool {
			return s.Missing > 0 && s.Got > s.Missing
		}},
		{name: "total loss", shape: harness.Shape{Loss: 1}, shows: func(s datagramStats) bool {
			return s.Got == 0
		}},
		{
			name: "delay", shape: harness.Shape{Delay: late},
			shows: func(s datagramStats) bool { return s.Got > 0 },
			never: func(s datagramStats) bool { return s.Got > 0 && s.Fastest < late || s.Twice > 0 },
		},
		{name: "jitter", shape: harness.Shape{Jitter: late}, shows: func(s datagramStats) bool {
			return s.Overtaken > 0
		}},
		{name: "duplicate", shape: harness.Shape{Duplicate: 0.5}, shows: func(s datagramStats) bool {
			return s.Twice > 0 && s.Got > s.Twice
		}},
		{name: "reorder", shape: harness.Shape{Reorder: 0.3}, shows: func(s datagramStats) bool {
			return s.Overtaken > 0
		}, never: func(s datagramStats) bool { return s.Twice > 0 }},
		// The receiver's checksum detects corrupted packets, so they look like losses.
		{name: "corrupt", shape: harness.Shape{Corrupt: 0.5}, shows: func(s datagramStats) bool {
			return s.Missing > 0 && s.Got > 0
		}},
		{name: "rate", shape: harness.Shape{Rate: 440}, shows: func(s datagramStats) bool {
			return s.Got > 0 && s.Fastest > 90*time.Millisecond
		}},
		{name: "all", shape: harness.Shape{
			Delay: late, Loss: 0.2, Duplicate: 0.5, Jitter: late,
			Rate: 1 << 20,
		}, shows: func(s datagramStats) bool {
			return s.Got > 0 && s.Fastest >= late && s.Twice > 0 && s.Missing > 0
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			begun := time.Now()
			if err := c.Shape(t.Context(), "f1", []harness.Link{there}, test.shape); err != nil {
				t.Fatal(err)
			}
			t.Logf("shaped within %s", time.Since(begun))

			// Discard the statistics of packets that were in flight before the fault.
			receivedOn(t, c, there)
			ctxtime.Sleep(t.Context(), 2*late)
			receivedOn(t, c, back)
			settled := receivedOn(t, c, there)
			eventually(t, "what the shape says", func() (bool, string) {
				s := receivedOn(t, c, there)
				if test.never != nil && test.never(s) {
					t.Fatalf("got %+v, which it must not do", s)
				}
				return test.shows(s), fmt.Sprintf("%+v, at first %+v", s, settled)
			})

			eventually(t, "the reverse link is unaffected", func() (bool, string) {
				s := receivedOn(t, c, back)
				return s.Got > 0 && s.Fastest < late && s.Twice+s.Missing == 0, fmt.Sprintf("%+v", s)
			})

			eventually(t, "packets are counted", func() (bool, string) {
				got, err := c.Shaped(t.Context(), "f1")
				if err != nil {
					t.Fatal(err)
				}
				if _, ok := got[there]; !ok || len(got) != 1 {
					t.Fatalf("got counts %v, want one of %v", got, there)
				}
				return got[there] > 0, fmt.Sprint(got)
			})

			// A degraded link must not be reported as blocked.
			if got, err := c.Probe(t.Context(), []harness.Link{there, back}); err != nil || !got[there] || !got[back] {
				t.Errorf("probes under %s: got %v, %v; want both open", test.name, got, err)
			}
			if err := c.Unshape(t.Context(), "f1"); err != nil {
				t.Fatal(err)
			}
			if got, err := c.Shaped(t.Context(), "f1"); err == nil {
				t.Errorf("a fault that was undone has counts: %v; want an error", got)
			}

			eventually(t, "the link is good again", func() (bool, string) {
				s := receivedOn(t, c, there)
				return s.Got > 5 && s.Slowest < late && s.Twice+s.Missing+s.Overtaken == 0, fmt.Sprintf("%+v", s)
			})
		})
	}
}

func TestShapesCombineWithEachOtherAndPartitions(t *testing.T) {
	needEngine(t)
	o := chatterOptions(t, runName(t))
	o.Nodes = 3
	c := startCluster(t, o)
	needQueue(t, c)
	ctx := t.Context()
	ab, cb := harness.Link{From: "n1", To: "n2"}, harness.Link{From: "n3", To: "n2"}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	must(c.Shape(ctx, "f1", []harness.Link{ab}, harness.Shape{Delay: 200 * time.Millisecond}))
	must(c.Shape(ctx, "f2", []harness.Link{ab, cb}, harness.Shape{Delay: 300 * time.Millisecond}))
	for l, want := range map[harness.Link]time.Duration{
		ab: 500 * time.Millisecond,
		cb: 300 * time.Millisecond,
	} {
		eventually(t, "delays add up", func() (bool, string) {
			s := receivedOn(t, c, l)
			return s.Got > 0 && s.Fastest >= want, fmt.Sprintf("%s->%s: %+v", l.From, l.To, s)
		})
	}

	must(c.Cut(ctx, "f3", []harness.Link{ab}))
	eventually(t, "a cut link carries nothing", func() (bool, string) {
		s := receivedOn(t, c, ab)
		return s.Got == 0, fmt.Sprintf("%+v", s)
	})

	must(c.Unshape(ctx, "f1"))
	must(c.Mend(ctx, "f3"))
	eventually(t, "the other shaping holds", func() (bool, string) {
		s := receivedOn(t, c, ab)
		return s.Got > 0 && s.Fastest >= 300*time.Millisecond && s.Slowest < 500*time.Millisecond, fmt.Sprintf("%+v",
			s)
	})

	got, err := c.Shaped(ctx, "f2")
	if err != nil || len(got) != 2 || got[ab] == 0 || got[cb] == 0 {
		t.Errorf("got %v, %v; want counts of both links", got, err)
	}

	// If the shaper dies, packets pass and Shaped returns an error.
	r, err := c.runningState()
	must(err)
	_, err = r.pod("n2").Shell.Script(ctx, `kill -9 $(grep -slzxE 'serve|control' /proc/[0-9]*/cmdline | cut -d/ -f3)`)
	must(err)
	if got, err := c.Shaped(ctx, "f2"); err == nil {
		t.Errorf("a dead shaper's counts: %v; want an error", got)
	}

	// Shaping again starts a new shaper.
	must(c.Shape(ctx, "f2", []harness.Link{cb}, harness.Shape{Delay: 300 * time.Millisecond}))
	eventually(t, "a new shaper works", func() (bool, string) {
		s := receivedOn(t, c, cb)
		return s.Got > 0 && s.Fastest >= 300*time.Millisecond, fmt.Sprintf("%+v", s)
	})
	must(c.Unshape(ctx, "f2"))
	must(c.Unshape(ctx, "f2"))
}

func TestUnsupportedShapesAreRefused(t *testing.T) {
	needEngine(t)
	o := quietOptions(t, runName(t))
	o.Nodes = 2
	c := startCluster(t, o)
	link := []harness.Link{{From: "n1", To: "n2"}}
	for name, try := range map[string]error{
		"nothing":       c.Shape(t.Context(), "f1", link, harness.Shape{}),
		"impossible":    c.Shape(t.Context(), "f1", link, harness.Shape{Loss: 2}),
		"unknown nodes": c.Shape(t.Context(), "f1", []harness.Link{{From: "n1", To: "n9"}}, harness.Shape{Loss: 1}),
	} {
		if try == nil {
			t.Errorf("%s: got no error, want one", name)
		}
	}

	c.kernel = func() kernelSupport { return kernelSupport{Loss: true} }
	err := c.Shape(t.Context(), "f1", link, harness.Shape{Delay: time.Second})
	if err == nil || !strings.Contains(err.Error(), "no delay here, only [loss nth]") {
		t.Errorf("delay where there is no queue: got %v", err)
	}
	if active, err := c.links.Active(t.Context()); active || err != nil {
		t.Errorf("a fault is active: got %v, %v; want false", active, err)
	}
}
