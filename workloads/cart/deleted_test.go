package cart

import (
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/generator/gentest"
	"cartwheel/workloads"
)

// After a check-out, some carts must stay unused for longer than tombstone collection takes, and
// then be used again.
func TestCartsRestAfterACheckOut(t *testing.T) {
	w := workloads.MustFindPreset(Presets(), "cart-deleted")
	h, err := gentest.Simulate(w.Generator(harness.Setup{Seed: 1}), gentest.Options{
		Seed:    1,
		Threads: 10, OpsMax: 4000, Execute: gentest.Siblings(true),
	})
	if err != nil {
		t.Fatal(err)
	}

	last, deletes, rests, again := map[string]time.Duration{}, map[string]int{}, 0, 0
	for _, op := range h {
		if op.Kind != harness.Invoke {
			continue
		}
		if op.F == harness.Get && deletes[op.Key] > 0 && op.Time-last[op.Key] > 5*time.Second {
			rests++
		}
		if op.F == harness.Put && deletes[op.Key] > 0 {
			again++
		}
		if op.F == harness.Delete {
			deletes[op.Key]++
		}
		last[op.Key] = op.Time
	}

	if len(deletes) < 20 || rests < 5 || again < 20 || !slices.ContainsFunc(h,
		func(op harness.Op) bool { return op.F == harness.Delete && op.Action == "check out" }) {
		t.Errorf("%d carts were deleted, %d were read again after a rest, %d writes followed a delete",
			len(deletes), rests, again)
	}
}

// Carts are not deleted late in the load, so that the final reads can check the refilled ones.
func TestCartsAreKeptAtTheEnd(t *testing.T) {
	const load = time.Minute
	w := workloads.MustFindPreset(Presets(), "cart-deleted")
	h, err := gentest.Simulate(w.Generator(harness.Setup{Seed: 1, Time: load}),
		gentest.Options{Seed: 1, Threads: 10, OpsMax: 1500, Execute: gentest.Siblings(true)})
	if err != nil {
		t.Fatal(err)
	}

	deletes, late, writes := 0, 0, 0
	for _, op := range h {
		switch {
		case op.Kind != harness.Invoke || op.F == harness.Get:
		case op.Time < load*3/4:
			if op.F == harness.Delete {
				deletes++
			}
		case op.F == harness.Delete: // by a client that had read a cart before it was checked out
			late++
		default:
			writes++
		}
	}

	if deletes < 50 || late > 5 || writes < 100 {
		t.Errorf("%d deletes, later %d among %d writes", deletes, late, writes)
	}
}
