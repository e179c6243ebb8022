package together

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/generator/gentest"
	"cartwheel/workloads"
	"cartwheel/workloads/cart"
	"cartwheel/workloads/register"
	"cartwheel/workloads/session"
)

func cartAndRegister(t *testing.T) harness.Workload {
	t.Helper()
	w, err := Workload(cart.Workload(), preset("register"))
	if err != nil {
		t.Fatal(err)
	}
	return w
}

// simulate runs a generator against a store in which every read finds nothing.
func simulate(t *testing.T, g harness.Generator) []harness.Op {
	t.Helper()
	h, err := gentest.Simulate(g, gentest.Options{
		Seed: 1, Threads: 6, OpsMax: 600,
		Execute: func(op harness.Op, _ *rand.Rand) (harness.Op, time.Duration) {
			op.Kind = harness.OK
			return op, time.Millisecond
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func TestEachWorkloadHasItsOwnKeys(t *testing.T) {
	w, setup := cartAndRegister(t), harness.Setup{Concurrency: 6, Seed: 1, Time: time.Minute}
	load := simulate(t, w.Generator(setup))
	for name, h := range map[string][]harness.Op{
		"new": load, "replayed": simulate(t, w.Replay(setup, harness.StepsOf(load, 6))),
	} {
		t.Run(name, func(t *testing.T) {
			seen := map[string]int{}
			for _, op := range h {
				key, unsettled, _ := strings.Cut(op.Key, "@")
				if strings.HasPrefix(key, "cart") != (unsettled == "cart") {
					t.Fatalf("key %q of workload %q, want cart keys exactly for the cart workload", key, unsettled)
				}
				seen[unsettled+" "+op.F]++
			}
			for _, does := range []string{"cart get", "cart put", "register get", "register put"} {
				if seen[does] < 50 {
					t.Errorf("%s: %d times, want at least 50", does, seen[does])
				}
			}
		})
	}
}

// A stale read is allowed for a cart, but is a violation for a register.
func TestEachWorkloadUsesItsOwnCheckers(t *testing.T) {
	w := cartAndRegister(t)
	for key, want := range map[string]harness.Verdict{"k@cart": harness.Valid, "k@register": harness.Invalid} {
		h := []harness.Op{
			{Kind: harness.Invoke, F: harness.Put, Key: key, Value: "a"},
			{Kind: harness.OK, F: harness.Put, Key: key, Value: "a", Token: []byte("A")},
			{Kind: harness.Invoke, F: harness.Get, Key: key, Process: 1},
			{Kind: harness.OK, F: harness.Get, Key: key, Process: 1},
		}
		for i := range h {
			h[i].Index, h[i].Time, h[i].Node = i, time.Duration(i), "n1"
		}

		got := harness.Valid
		for _, c := range w.Checkers {
			if f := c.Check(t.Context(), h); f.Verdict == harness.Invalid {
				if got = f.Verdict; !strings.HasPrefix(f.Checker, "register ") {
					t.Errorf("key %s: %s: %s, want a checker of the register workload", key, f.Checker, f.Summary)
				}
			}
		}

		if got != want {
			t.Errorf("key %s: %s, want %s", key, got, want)
		}
	}
}

func TestIncompatibleWorkloadsAreRefused(t *testing.T) {
	for name, parts := range map[string][]harness.Workload{
		"duplicate":             {cart.Workload(), cart.Workload()},
		"no anti-entropy":       {cart.Workload(), preset("mended")},
		"library sessions":      {preset("session-library"), cart.Workload()},
		"different hint limits": {preset("cart-full"), preset("register"), preset("cart-deleted-full")},
	} {
		if _, err := Workload(parts...); !errors.Is(err, ErrIncompatible) {
			t.Errorf("%s: got %v, want ErrApart", name, err)
		}
	}
}

func TestNodesGetTheSettingsOfAllParts(t *testing.T) {
	w, err := Workload(preset("cart-routed"), preset("register"), preset("cart-deleted-late"))
	want := preset("cart-deleted-late").Store
	if want.Routed = true; err != nil || w.Store != want {
		t.Errorf("got %+v, %v, want %+v", w.Store, err, want)
	}
}

// A deleted cart must leave a tombstone, unless another workload has nodes collect them.
func TestCheckersFollowTheCollectionOfTombstones(t *testing.T) {
	const key = "k@cart"
	value := []harness.Sibling{{Value: "v1"}}
	h := []harness.Op{
		{Kind: harness.Invoke, F: harness.Put, Value: "v1"},
		{Kind: harness.OK, F: harness.Put, Value: "v1", Token: []byte("A"), Siblings: value},
		{Kind: harness.Invoke, F: harness.Delete, Context: []byte("A")},
		{
			Kind: harness.OK, F: harness.Delete, Context: []byte("A"), Token: []byte("B"),
			Siblings: []harness.Sibling{{Tombstone: true}},
		},
	}

	for _, n := range []harness.NodeID{"n1", "n2", "n3"} {
		for _, kind := range []harness.Kind{harness.Invoke, harness.OK} {
			h = append(h, harness.Op{
				Kind: kind, F: harness.ReplicaRead, Node: n, Process: harness.FinalProcess,
				Phase: harness.Final,
			})
		}
	}

	for i := range h {
		h[i].Index, h[i].Time, h[i].Key = i, time.Duration(i), key
	}

	for want, other := range map[harness.Verdict]harness.Workload{
		harness.Invalid: preset("register"), harness.Valid: preset("cart-deleted"),
	} {
		w, err := Workload(cart.Workload(), other)
		if err != nil {
			t.Fatal(err)
		}
		i := slices.IndexFunc(w.Checkers, func(c harness.Checker) bool {
			return c.Name() == "cart lost-writes"
		})
		if f := w.Checkers[i].Check(t.Context(), h); f.Verdict != want {
			t.Errorf("beside %s: %s, want %s: %s", other.Name, f.Verdict, want, f.Summary)
		}
	}
}

func preset(name string) harness.Workload {
	return workloads.MustFindPreset(slices.Concat(cart.Presets(), register.Presets(), session.Presets()), name)
}
