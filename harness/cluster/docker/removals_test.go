package docker

import (
	"slices"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/events"

	"cartwheel/harness"
)

func TestRemovalBeginsWithTheFirstSignalToTheLastProcess(t *testing.T) {
	const start, destroy = "start", "destroy"
	for name, c := range map[string]struct {
		events []string // one a minute: an action, or the signal of a kill
		want   int      // the event that begins the removal
	}{
		"removed by force":      {[]string{start, "9", destroy}, 1},
		"stopped":               {[]string{start, "15", "9", destroy}, 1},
		"killed, and restarted": {[]string{"9", start, "19", "18", "9", destroy}, 4},
		"crashed with --rm":     {[]string{"9", start, destroy}, 2},
	} {
		w := &removalWatch{expected: map[string]*expectedContainer{}}
		w.expect(expectedContainer{id: "a"})
		for i, what := range c.events {
			m := events.Message{Action: events.Action(what), TimeNano: int64(i) * int64(time.Minute)}
			if m.Actor.ID = "a"; what != start && what != destroy {
				m.Action, m.Actor.Attributes = events.ActionKill, map[string]string{"signal": what}
			}
			w.noteEvent(m)
		}

		got, want := w.expected["a"].removalStart(), time.Unix(int64(c.want)*60, 0)
		if got.After(want) || want.Sub(got) > killEventLagMax {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}

func TestRemovalsAreOnlyThoseFromOutside(t *testing.T) {
	needEngine(t)
	t.Parallel()
	o := quietOptions(t, runName(t))
	o.Nodes = 2
	ctx, c := t.Context(), startCluster(t, o)

	mustSucceed(t, c.Kill(ctx, "n1"), c.Wipe(ctx, "n1"), c.Add(ctx, "n3"), c.Remove(ctx, "n3"))
	if got := c.removals(ctx); len(got) > 0 {
		t.Errorf("after the run's own removals: got %+v, want none", got)
	}

	cli, force := c.running.cli, container.RemoveOptions{Force: true}
	mustSucceed(t, cli.ContainerRemove(ctx, c.ContainerID("n1"), force),
		cli.ContainerRemove(ctx, c.running.pod("n2").host, force))

	var got []string
	for _, removal := range c.removals(ctx) {
		if got = append(got, removal.Container); removal.Time.IsZero() {
			t.Errorf("got %+v, want a time", removal)
		}
	}
	prefix := "cartwheel-" + o.Run
	if want := []string{prefix + "-n1-store", prefix + "-n2-host"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestStopRestoresAttachedNodesWhoseSidecarsWereRemoved(t *testing.T) {
	f := newAttachFixture(t)
	t.Parallel()
	names := f.startContainers(3, func(_ int, s *containerSpec) { s.config.Cmd = s.config.Cmd[:1] })
	ctx, a := t.Context(), f.attachAndStart(names...)
	r := a.cluster.running
	mustSucceed(t, a.Cut(ctx, "f1", []harness.Link{{From: "n2", To: "n1"}}), a.Pause(ctx, "n2"),
		a.Skew(ctx, "n1", harness.Skew{Offset: time.Hour}))

	clock := r.factory.containerName(peer{node: "n1"}, roleClock)
	removed := []string{clock, r.pod("n1").host, r.pod("n2").host, r.pod("n3").host, names[2]}
	for _, name := range removed {
		mustSucceed(t, f.factory.cli.ContainerRemove(ctx, name, container.RemoveOptions{Force: true}))
	}
	if got := a.Monitor().Removals(ctx); len(got) != len(removed) {
		t.Errorf("got %+v, want %d removals", got, len(removed))
	}
	mustSucceed(t, a.Stop(ctx))

	f.factory.hostImage = r.factory.hostImage
	for name, now := range f.containerStates(names[:2], "") {
		if now.state != "running" || now.rules != "" {
			t.Errorf("%s is %+v, want it running without rules", name, now)
		}
	}
	awaitClockOffset(t, f.attachAndStart(names[:2]...), "restored", "n1", 0)
}
