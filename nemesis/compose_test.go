package nemesis

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
)

func TestComposeDeliversFaultsToNestedNemeses(t *testing.T) {
	for name, nest := range map[string]func(...harness.Nemesis) harness.Nemesis{
		"Compose": Compose, "ComposeSupported": ComposeSupported,
	} {
		synctest.Test(t, func(t *testing.T) {
			c, now := startFakeCluster(t)
			n := Compose(new(Partition), nest(new(Kill), new(Pause)))
			if err := n.Check(c); err != nil {
				t.Fatal(err)
			}

			pause := harness.Fault{ID: "f1", Kind: PauseKind, Nodes: c.Nodes()[:1]}
			e, err := n.Inject(t.Context(), c, pause, now) // as in a replay, without Plan
			if err == nil {
				err = n.Heal(t.Context(), c, pause, &e, now)
			}
			if err != nil || !e.IsVerified() {
				t.Errorf("%s: got %v and the problems %q, want a verified pause", name, err, joinProblems(e))
			}
			if _, err := n.Inject(t.Context(), c, harness.Fault{ID: "f2", Kind: ClockKind}, now); err == nil {
				t.Errorf("%s: got no error for a kind that no part has", name)
			}
		})
	}
}

func TestFuncWaitsForItsPausedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, now := startFakeCluster(t)
		var active bool
		set := func(to bool) func(context.Context, string) error {
			return func(context.Context, string) error { active = to; return nil }
		}
		isActive := func(context.Context, string) (bool, error) { return active, nil }
		funcs := Funcs{{"first", set(true), set(false), isActive}, {"second", set(true), set(false), isActive}}

		n, node := Compose(new(Pause), funcs), c.Nodes()[:1]
		if err := n.Check(c); err != nil {
			t.Fatal(err)
		}

		pause := harness.Fault{ID: "f1", Kind: PauseKind, Nodes: node}
		paused, err := n.Inject(t.Context(), c, pause, now)
		if err != nil {
			t.Fatal(err)
		}

		time.AfterFunc(3*time.Second, func() { _ = n.Heal(t.Context(), c, pause, &paused, now) })
		f := harness.Fault{ID: "f2", Kind: FuncKind, Name: "second", Nodes: node}
		e, err := n.Inject(t.Context(), c, f, now)
		if err == nil {
			err = n.Heal(t.Context(), c, f, &e, now)
		}
		if err != nil || !e.IsVerified() || e.Injected < 3*time.Second {
			t.Errorf("injected at %v, verified %t: %s %v; want verified, at 3s or later",
				e.Injected, e.IsVerified(), joinProblems(e), err)
		}
	})
}

func TestKindsAgreeWithTheirDeclaredEffects(t *testing.T) {
	simulated := map[string]bool{}
	for _, k := range SimulatedKinds() {
		simulated[k.Name] = true
	}
	for _, k := range Kinds() {
		f := harness.Fault{Kind: k.Name}
		if f.Does(harness.NeedsRealNodes) == simulated[k.Name] {
			t.Errorf("%s: simulated %t, but harness/effect.go disagrees", k.Name, simulated[k.Name])
		}
		if k.Name != PacketKind && !f.Does(^harness.Effect(0)) {
			t.Errorf("%s has no effects in harness/effect.go", k.Name)
		}
	}
}
