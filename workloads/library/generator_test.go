package library

import (
	"math/rand/v2"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/generator/gentest"
)

func simulate(t *testing.T, g harness.Generator) []harness.Op {
	t.Helper()
	h, err := gentest.Simulate(g, gentest.Options{
		Seed: 1, Threads: 5, OpsMax: 4000,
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

// The checkers rely on each element being added once, and removed at most once after that.
func TestElementsAreAddedOnceAndRemovedLater(t *testing.T) {
	setup := harness.Setup{Concurrency: 5, Seed: 1}
	h := simulate(t, Generator(setup))
	for name, h := range map[string][]harness.Op{
		"new": h, "replayed": simulate(t, Replay(setup, harness.StepsOf(h, 5))),
	} {
		t.Run(name, func(t *testing.T) {
			type element struct{ key, name string }
			added, removed, seen := map[element]bool{}, map[element]bool{}, map[string]int{}
			for _, op := range h {
				if op.Kind != harness.Invoke {
					continue
				}

				kind, e := keyKind(op.Key), element{op.Key, op.Element + op.Value}
				seen[kind+" "+op.F]++
				if kind == kindSums || kind == kindCounters || op.F == harness.Get {
					continue
				}
				if op.F == harness.Remove && op.Element == "" {
					seen[kind+" clear"]++
					continue
				}

				if op.F == harness.Remove {
					if !added[e] || removed[e] {
						t.Errorf("%v is removed, added %t, removed before %t", e, added[e], removed[e])
					}
					removed[e] = true
					continue
				}

				if added[e] {
					t.Errorf("%v is added twice", e)
				}
				added[e] = true
			}

			for _, does := range []string{
				"carts add", "carts remove", "carts get", "sets add", "sets remove", "sets get",
				"sums add", "counters add", "registers put", "registers get",
			} {
				if seen[does] < 50 {
					t.Errorf("%s: %d times, want at least 50", does, seen[does])
				}
			}
		})
	}
}
