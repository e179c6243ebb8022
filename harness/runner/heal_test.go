package runner_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/nemesis"
)

// unstartable is a cluster whose node n1 may exit when it is started.
type unstartable struct {
	*fake.Cluster
	exits  func() bool
	starts int
}

func (c *unstartable) Restart(ctx context.Context, n harness.NodeID) error {
	if n == "n1" {
		if c.starts++; c.exits() {
			return harness.ErrEnded
		}
	}
	return c.Cluster.Restart(ctx, n)
}

// mortal is the test store, whose dead nodes neither are ready nor answer final reads.
type mortal struct {
	harness.Target
	harness.ReplicaReader
	nodes *fake.Cluster
}

func (m mortal) Ready(ctx context.Context, _ harness.Cluster, n harness.NodeID) error {
	if alive, _ := m.nodes.Alive(ctx, n); !alive {
		return harness.ErrEnded
	}
	return nil
}

func (m mortal) Open(ctx context.Context, _ harness.Cluster, n harness.NodeID,
) (harness.Client, error) {
	return m.Target.Open(ctx, m.nodes, n)
}

func (m mortal) ReadReplica(ctx context.Context, c harness.Cluster, n harness.NodeID, key string,
) (harness.Reading, error) {
	if err := m.Ready(ctx, c, n); err != nil {
		return harness.Reading{}, err
	}
	return m.ReplicaReader.ReadReplica(ctx, m.nodes, n, key)
}

// killedTwice returns a run that kills n1 and n2 twice, with a startup limit of 30 s.
func killedTwice() (*bed, *unstartable) {
	const s = time.Second
	d := newBed(bugs{}, 1)
	c, o := &unstartable{Cluster: d.cluster}, &d.options
	o.Cluster, o.Target = c, mortal{d.store, d.store, d.cluster}
	o.Nemesis = nemesis.Compose(&nemesis.Kill{}, &nemesis.Pause{})
	o.Time, o.Rate, o.StartLimit, o.ConvergeLimit = 100*s, 2, 30*s, 600*s
	o.Schedule = []harness.Fault{
		{ID: "f1", Kind: "kill", Start: 2 * s, Stop: 3 * s, Nodes: c.Nodes()[:2]},
		{ID: "f2", Kind: "kill", Start: 80 * s, Stop: 81 * s, Nodes: c.Nodes()[:2]},
	}
	return d, c
}

func TestRunEndsWhenANodeCannotStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, c := killedTwice()
		c.exits = func() bool { return true }
		res, h, err := d.run(t)
		if took := h[len(h)-1].Time; err != nil || took > 40*time.Second || c.starts > 12 ||
			len(res.Plan.Schedule) != 1 || res.Verdict == harness.Valid ||
			!strings.Contains(reasons(res), "n1 was not started: gave up") {
			t.Errorf("%v: %d starts in %v: %s", err, c.starts, took, reasons(res))
		}
	})
}

// n1 needs n2, which is killed with it, and n3, which is paused for longer than the startup limit.
func TestNodeMayExitUntilItsPeersAreBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, c := killedTwice()
		d.options.Schedule = append(d.options.Schedule, harness.Fault{
			ID: "f3", Kind: "pause", Start: time.Second, Stop: time.Minute, Nodes: c.Nodes()[2:3],
		})
		c.exits = func() bool {
			alive, _ := c.Alive(t.Context(), "n2")
			paused, _ := c.Paused(t.Context(), "n3")
			return !alive || paused
		}
		res, _, err := d.run(t)
		if err != nil || len(res.Faults) != 3 || strings.Contains(reasons(res), "not verified") {
			t.Errorf("%v: %s", err, reasons(res))
		}
	})
}

func TestFinalReadsWaitForADeadNodeWithoutRereading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, c := killedTwice()
		d.options.Nemesis, d.options.Schedule = nil, nil
		time.AfterFunc(time.Minute, func() { _ = c.Kill(t.Context(), "n1") })
		_, h, err := d.run(t)
		reads, most := map[string]int{}, 0
		for _, op := range h {
			if op.F == harness.ReplicaRead && op.Kind == harness.Invoke && op.Node == "n1" {
				reads[op.Key]++
				most = max(most, reads[op.Key])
			}
		}
		if err != nil || most != 2 {
			t.Errorf("%v: %d keys were read up to %d times, want twice", err, len(reads), most)
		}
	})
}
