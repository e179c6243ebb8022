package nemesis

import (
	"context"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
)

// An externalNemesis is a nemesis of another package, which cannot declare its kinds.
type externalNemesis struct {
	None
	kind     string
	received []string
}

func (n *externalNemesis) Name() string { return "outsider " + n.kind }

func (n *externalNemesis) Plan(*rand.Rand, []harness.NodeID, time.Duration) []harness.Fault {
	return []harness.Fault{{Kind: n.kind, Name: "one", Start: time.Second, Stop: 2 * time.Second}}
}

func (n *externalNemesis) Inject(
	_ context.Context, _ harness.Cluster, f harness.Fault, _ func() time.Duration,
) (harness.Evidence, error) {
	n.received = append(n.received, f.Kind)
	return harness.Evidence{}, nil
}

func TestComposeDeliversEachFaultToItsNemesis(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, nested := range []bool{false, true} {
			c, now := startFakeCluster(t)
			a, b := &externalNemesis{kind: "a"}, &externalNemesis{kind: "b"}
			n := Compose(a, new(Pause), b)
			if nested {
				n = Compose(Compose(a, new(Pause)), b)
			}
			if err := n.Check(c); err != nil {
				t.Fatal(err)
			}
			for _, f := range []harness.Fault{{Kind: "a", Name: "one"}, {Kind: "b", Name: "edited"}} {
				if _, err := n.Inject(t.Context(), c, f, now); err != nil { // as a replay, without Plan
					t.Fatal(err)
				}
			}
			if strings.Join(a.received, "") != "a" || strings.Join(b.received, "") != "b" {
				t.Errorf("nested %t: a got %q, b got %q", nested, a.received, b.received)
			}
		}
	})
}

func TestComposeRefusesNemesesWithTheSameFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := startFakeCluster(t)
		err := Compose(&externalNemesis{kind: "a"}, &externalNemesis{kind: "a"}).Check(c)
		if err == nil || !strings.Contains(err.Error(), "different kinds or names") {
			t.Errorf("got %v, want an error with \"different kinds or names\"", err)
		}
	})
}

func TestFuncWaitsForItsPausedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, now := startFakeCluster(t)
		var active bool
		set := func(to bool) func(context.Context, string) error {
			return func(context.Context, string) error { active = to; return nil }
		}
		fs := func(name string) Funcs {
			return Funcs{{name, set(true), set(false), func(context.Context, string) (bool, error) {
				return active, nil
			}}}
		}

		n, node := Compose(new(Pause), fs("first"), fs("second")), c.Nodes()[:1]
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
