package counter

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/generator/gentest"
	"cartwheel/harness/history"
)

const threads = 10

func generate(t *testing.T, g harness.Generator, seed uint64, faults bool) []harness.Op {
	t.Helper()
	h, err := gentest.Simulate(g, gentest.Options{
		Seed: seed, Threads: threads, OpsMax: 2000,
		Execute: gentest.Siblings(faults),
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := history.Validate(h); err != nil {
		t.Fatal(err)
	}
	return h
}

func simulate(t *testing.T, seed uint64, faults bool) []harness.Op {
	t.Helper()
	return generate(t, Generator(harness.Setup{Concurrency: threads, Seed: seed}), seed, faults)
}

func replay(t *testing.T, steps []harness.Step, seed uint64) []harness.Op {
	t.Helper()
	g := Replay(harness.Setup{Concurrency: threads, Time: time.Hour}, steps)
	return generate(t, g, seed, true)
}

func decode(t *testing.T, value string) Value {
	t.Helper()
	var v Value
	if err := json.Unmarshal([]byte(value), &v); err != nil {
		t.Fatalf("%q: %v", value, err)
	}
	return v
}

// checkPuts checks that each put has the context and the sums of its thread's last read, and that
// its session's own sum is one more than the session's acknowledged increments.
func checkPuts(t *testing.T, h []harness.Op) (counts map[string]int) {
	t.Helper()
	type own struct {
		process int
		key     string
	}

	counts = map[string]int{}
	last, acked, values := map[threadKey]harness.Op{}, map[own]sessionUpDownCounts{}, map[string]bool{}
	names := map[string]int{} // the process behind a session's name
	for _, op := range h {
		at := threadKey{op.Process % threads, op.Key}
		mine := own{op.Process, op.Key}
		if op.Kind != harness.Invoke {
			delete(last, at)
			if op.F == harness.Get && op.Kind == harness.OK {
				last[at] = op
			} else if op.F == harness.Put && op.Kind == harness.OK {
				acked[mine] = acked[mine].withAction(op.Action)
			}
			continue
		}

		if op.F != harness.Put {
			continue
		}

		read, v := last[at], decode(t, op.Value)
		want, account := Merge(read.Siblings), acked[mine].withAction(op.Action)
		name := ""
		for who := range maxByKey(v.Up, v.Down) {
			if v.Up[who] == account.up && v.Down[who] == account.down &&
				(want.Up[who] < account.up || want.Down[who] < account.down) {
				name = who
			}
		}

		if p, known := names[name]; name == "" || known && p != op.Process {
			t.Fatalf("op %d of process %d writes %s after reading %+v; its session has counted %+v",
				op.Index, op.Process, op.Value, want, account)
		}

		names[name] = op.Process
		for _, side := range []struct {
			of map[string]int
			n  int
		}{{want.Up, account.up}, {want.Down, account.down}} {
			if side.n > 0 {
				side.of[name] = side.n
			}
		}

		if (Value{ID: v.ID, Sums: want}).Encode() != op.Value ||
			string(op.Context) != string(read.Token) || values[v.ID] {
			t.Fatalf("op %d writes %s with context %q after reading %+v with %q",
				op.Index, op.Value, op.Context, want, read.Token)
		}

		values[v.ID] = true
		counts[op.Action]++
		if len(op.Context) == 0 && read.Kind != harness.OK {
			counts["blind"]++
		}
	}

	counts["sessions"] = len(names)
	return counts
}

func TestEveryPutAddsOneToWhatItsSessionKnows(t *testing.T) {
	for seed := range uint64(5) {
		n := checkPuts(t, simulate(t, seed, true))
		if n["blind"] == 0 || n["sessions"] <= threads ||
			n[datatype.Decrement] < n[datatype.Increment]/6 || n[datatype.Decrement] > n[datatype.Increment]/2 {
			t.Errorf("seed %d: %v; want blind puts, ended sessions, and about a quarter that counts down", seed, n)
		}
	}
}

// On a store that keeps siblings correctly, no read is wrong, even if operations fail.
func TestCountersOnACorrectStoreAreRight(t *testing.T) {
	for seed := range uint64(10) {
		h := simulate(t, seed, true)
		for _, mode := range []checker.Mode{checker.Strict, checker.Sloppy} {
			f := checker.Under(checker.Claims{Mode: mode}, checker.Counter())[0].Check(t.Context(), h)
			// The history has no final reads, so the checker cannot rule out lost increments.
			if f.Verdict != harness.Unknown || f.Figures["reads"] < 500 || f.Figures["unjudged"] > 0 {
				t.Errorf("seed %d, %s: %s: %s, %v; want unknown, with at least 500 reads and none unchecked",
					seed, mode, f.Verdict, f.Summary, f.Figures)
			}
		}
	}
}

func TestCountersAreRetired(t *testing.T) {
	ops := map[string]int{}
	for _, op := range gentest.Invocations(simulate(t, 1, false)) {
		ops[op.Key]++
	}
	if len(ops) < 12 {
		t.Errorf("%d counters in 2000 operations, want 15 or nearly so", len(ops))
	}
	for key, n := range ops {
		if n > 2*opsPerCounterMax {
			t.Errorf("%s had %d operations, want at most %d", key, n, 2*opsPerCounterMax)
		}
	}
}

func TestGeneratorIsAFunctionOfItsSeed(t *testing.T) {
	a, b, other := fmt.Sprint(simulate(t, 3, true)), fmt.Sprint(simulate(t, 3, true)), fmt.Sprint(simulate(t, 4, true))
	if a != b {
		t.Error("one seed gave two histories")
	}
	if a == other {
		t.Error("two seeds gave one history")
	}
}

// Replaying all steps reproduces the same contexts and values.
func TestReplayingAllStepsIsTheSameRun(t *testing.T) {
	for seed := range uint64(5) {
		want := simulate(t, seed, true)
		got := replay(t, harness.StepsOf(want, threads), seed)
		if fmt.Sprint(want) != fmt.Sprint(got) {
			t.Fatalf("seed %d: the replay differs", seed)
		}
	}
}

func TestReplayingAnySubsetOfStepsIsAValidRun(t *testing.T) {
	all := harness.StepsOf(simulate(t, 1, true), threads)
	for seed := range uint64(5) {
		r := rand.New(rand.NewPCG(seed, 0))
		steps := slices.DeleteFunc(slices.Clone(all), func(harness.Step) bool { return r.IntN(3) == 0 })
		if n := checkPuts(t, replay(t, steps, seed)); n["blind"] < 50 || n[datatype.Increment] < 300 {
			t.Errorf("seed %d: %v; want many puts, some of them blind", seed, n)
		}
	}
}

func TestMergeTakesTheGreatestSumOfEachSession(t *testing.T) {
	value := func(up, down map[string]int) string {
		return Value{ID: "v", Sums: Sums{up, down}}.Encode()
	}
	got := Merge([]harness.Sibling{
		{Value: value(map[string]int{"s1": 3, "s2": 1}, nil)},
		{Value: value(map[string]int{"s1": 2, "s3": 4}, map[string]int{"s2": 2})},
		{Tombstone: true},
		{Value: "not ours"},
	})

	if want := (Sums{
		Up:   map[string]int{"s1": 3, "s2": 1, "s3": 4},
		Down: map[string]int{"s2": 2},
	}); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
