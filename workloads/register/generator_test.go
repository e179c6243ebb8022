package register

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/generator/gentest"
	"cartwheel/harness/history"
	"cartwheel/workloads"
)

// completeWithTokens completes each operation with a unique token, and makes a few fail or time
// out.
func completeWithTokens(op harness.Op, r *rand.Rand) (harness.Op, time.Duration) {
	op.Kind, op.Token = harness.OK, fmt.Append(nil, op.Index)
	switch n := r.IntN(50); {
	case n == 0 && op.IsWrite():
		op.Kind, op.Token = harness.Info, nil
	case n < 3:
		op.Kind, op.Token = harness.Fail, nil
	}
	return op, time.Duration(1 + r.Int64N(int64(20*time.Millisecond)))
}

func simulate(t *testing.T, make func(harness.Setup) harness.Generator, threads int) []harness.Op {
	t.Helper()
	g := make(harness.Setup{Concurrency: threads, Seed: 1})
	h, err := gentest.Simulate(g, gentest.Options{
		Seed: 1, Threads: threads, OpsMax: 4000,
		Execute: completeWithTokens,
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := history.Validate(h); err != nil {
		t.Fatal(err)
	}
	return h
}

func TestEveryKeyHasOneWriterAndFewClients(t *testing.T) {
	for _, threads := range []int{1, 2, 5, 6, 10, 13} {
		writers, clients := map[string]map[int]bool{}, map[string]map[int]bool{}
		note := func(m map[string]map[int]bool, key string, thread int) {
			if m[key] == nil {
				m[key] = map[int]bool{}
			}
			m[key][thread] = true
		}

		for _, op := range gentest.Invocations(simulate(t, Generator, threads)) {
			note(clients, op.Key, op.Process%threads)
			if op.IsWrite() {
				note(writers, op.Key, op.Process%threads)
			}
		}

		for k := range clients {
			if len(writers[k]) > 1 || len(clients[k]) > clientsPerKey {
				t.Errorf("%d threads: %s has %d writers and %d clients, want 1 and at most %d",
					threads, k, len(writers[k]), len(clients[k]), clientsPerKey)
			}
		}
		if len(clients) < 20 {
			t.Errorf("%d threads: only %d keys; want at least 20", threads, len(clients))
		}
	}
}

// Each put uses the context of its writer's last successful operation, so there are no siblings.
func TestWritersContinueTheirOwnLastVersion(t *testing.T) {
	for _, c := range []struct {
		name string
		make func(harness.Setup) harness.Generator
		gets bool // writers also use the contexts of gets
	}{
		{name: "strict", make: Generator, gets: true},
		{name: "weak", make: weakGenerator},
	} {
		t.Run(c.name, func(t *testing.T) {
			const threads = 10
			last, writer := map[string]string{}, map[string]int{}
			puts := 0
			for _, op := range simulate(t, c.make, threads) {
				thread := op.Process % threads
				if op.IsWrite() && op.Kind == harness.Invoke {
					puts++
					writer[op.Key] = thread
					if string(op.Context) != last[op.Key] {
						t.Fatalf("op %d continues %q, want %q", op.Index, op.Context, last[op.Key])
					}
				}
				// Threads 0 and 1 are the writers of the two groups.
				if op.Kind == harness.OK && thread < 2 && (op.IsWrite() || c.gets) {
					last[op.Key] = string(op.Token)
				}
			}

			if puts < 500 {
				t.Errorf("only %d puts, want at least 500", puts)
			}
		})
	}
}

func TestKeyIsNotWrittenAfterAnIndeterminatePut(t *testing.T) {
	left, rotated := map[string]bool{}, 0
	begun := map[string]int{}
	for _, op := range simulate(t, Generator, 10) {
		if op.Kind == harness.Invoke && op.IsWrite() && left[op.Key] {
			t.Fatalf("op %d writes %s after a put of unknown outcome", op.Index, op.Key)
		}
		if op.Kind == harness.Info {
			left[op.Key] = true
		}
		if op.Kind == harness.Invoke {
			if begun[op.Key]++; begun[op.Key] == opsPerKeyMax {
				rotated++
			}
		}
	}

	if len(left) < 5 || rotated < 3 {
		t.Errorf("%d keys left, %d full; want some of both", len(left), rotated)
	}

	for key, n := range begun {
		if n > 2*opsPerKeyMax { // includes gets after the key was replaced
			t.Errorf("%s has %d operations, want at most %d", key, n, 2*opsPerKeyMax)
		}
	}
}

func TestReadersAlsoReadThePreviousKey(t *testing.T) {
	var n int
	done := map[string]bool{}
	current := map[int]string{} // by group
	for _, op := range gentest.Invocations(simulate(t, Generator, 10)) {
		g := op.Process % 10 % 2
		if op.IsWrite() {
			done[current[g]] = current[g] != op.Key
			current[g] = op.Key
		} else if done[op.Key] {
			n++
		}
	}

	if n < 50 {
		t.Errorf("%d reads of replaced keys, want some", n)
	}
}

// The workload that relies on read repair replaces its keys early, and reads some much later.
func TestKeysAreReplacedEarlyAndReadAgainLater(t *testing.T) {
	const threads = 10
	h := gentest.Invocations(simulate(t, workloads.MustFindPreset(Presets(), "register-mended").Generator, threads))
	writer, current := map[string]int{}, map[int]string{}
	keys, puts, gets, back, older := map[string]int{}, 0, 0, 0, 0
	before := map[int]string{}
	for _, op := range h {
		thread := op.Process % threads
		group := thread % 2
		if op.IsWrite() {
			if w, known := writer[op.Key]; known && w != thread {
				t.Fatalf("op %d: %s has two writers", op.Index, op.Key)
			}
			writer[op.Key] = thread
			if keys[op.Key]++; keys[op.Key] > opsPerShortLivedKey {
				t.Fatalf("op %d: %s is put to %d times", op.Index, op.Key, keys[op.Key])
			}
			if current[group] != op.Key {
				before[group], current[group] = current[group], op.Key
			}
			puts++
			continue
		}

		gets++
		if _, written := writer[op.Key]; written && op.Key != current[group] {
			back++
			if op.Key != before[group] {
				older++
			}
		}
	}

	if len(keys) < 10*len(h)/(threads*opsPerKeyMax) || older < len(keys)/4 {
		t.Errorf("%d keys of %d operations, %d gets of replaced keys, %d of them of older ones",
			len(keys), len(h), back, older)
	}
	if 2*back > gets || puts < len(keys) {
		t.Errorf("%d of %d gets read replaced keys; want few, because they repair them", back, gets)
	}
}
