package cart

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/generator/gentest"
	"cartwheel/harness/history"
	"cartwheel/workloads"
)

func simulate(t *testing.T, seed uint64, faults bool) []harness.Op {
	t.Helper()
	return generate(t, Generator, seed, faults)
}

func generate(t *testing.T, generator func(harness.Setup) harness.Generator, seed uint64, faults bool) []harness.Op {
	t.Helper()
	const threads = 10
	g := generator(harness.Setup{Concurrency: threads, Seed: seed})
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

func decode(t *testing.T, value string) Value {
	t.Helper()
	var v Value
	if err := json.Unmarshal([]byte(value), &v); err != nil {
		t.Fatalf("%q: %v", value, err)
	}
	return v
}

// Each put carries the context of its thread's last get, and the merged items of that get with one
// added or removed. After a failed get, the put has no context.
func TestEveryPutContinuesItsThreadsLastRead(t *testing.T) {
	for seed := range uint64(5) {
		h := simulate(t, seed, true)
		last := map[int]harness.Op{} // completed get by thread
		count := map[string]int{}
		for _, op := range h {
			thread := op.Process % 10
			if op.F == harness.Get && op.Kind != harness.Invoke {
				last[thread] = op
			}
			if op.F != harness.Put || op.Kind != harness.Invoke {
				continue
			}

			read := last[thread]
			delete(last, thread)
			if read.Key != op.Key {
				t.Fatalf("op %d writes %s, its thread last read %q", op.Index, op.Key, read.Key)
			}

			want := Merge(read.Siblings)
			switch {
			case read.Kind != harness.OK && (len(op.Context) > 0 || op.Action != "add"):
				t.Fatalf("op %d: %s with context %q after a failed read", op.Index, op.Action, op.Context)
			case string(op.Context) != string(read.Token):
				t.Fatalf("op %d sends context %q, its read gave %q", op.Index, op.Context, read.Token)
			case op.Action == "add" && slices.Contains(want, op.Element),
				op.Action == "remove" && !slices.Contains(want, op.Element):
				t.Fatalf("op %d: %s of %s with %v in the cart", op.Index, op.Action, op.Element, want)
			case op.Action == "add":
				want = append(want, op.Element)
			default:
				want = slices.DeleteFunc(want, func(e string) bool { return e == op.Element })
			}

			slices.Sort(want)
			if got := decode(t, op.Value).Items; !slices.Equal(got, want) {
				t.Fatalf("op %d writes %v, want %v", op.Index, got, want)
			}

			count[op.Action]++
			if read.Kind != harness.OK {
				count["blind"]++
			}
		}

		if count["blind"] == 0 || count["remove"] < count["add"]/8 || count["remove"] > count["add"]/3 {
			t.Errorf("seed %d: %v; want some blind adds, and about a fifth of removes", seed, count)
		}
	}
}

func TestSmallSetsOnlyGrowAndAreReplaced(t *testing.T) {
	adds := map[string]int{}
	for _, op := range gentest.Invocations(generate(t, SmallSets, 1, true)) {
		if op.F == harness.Get {
			continue
		}
		// Each of the ten threads may have read a set just before it was replaced.
		if adds[op.Key]++; op.Action != "add" || adds[op.Key] > 110 {
			t.Fatalf("write %d of %s is a %s", adds[op.Key], op.Key, op.Action)
		}
	}
	if adds["cart1"] < 100 || len(adds) < 9 {
		t.Errorf("adds by set: %v; want at least 9 sets, and 100 adds to cart1", adds)
	}
}

func TestElementsAreAddedOnce(t *testing.T) {
	added := map[string]int{}
	for _, op := range gentest.Invocations(simulate(t, 1, true)) {
		if op.Action == "add" {
			added[op.Element]++
		}
	}
	if len(added) < 500 {
		t.Fatalf("only %d elements, want at least 500", len(added))
	}

	for e, n := range added {
		if n != 1 {
			t.Errorf("%s was added %d times, want once", e, n)
		}
	}
}

func TestCartsAreRetiredSoThatValuesStaySmall(t *testing.T) {
	h := simulate(t, 1, false)
	adds := map[string]int{}
	for _, op := range gentest.Invocations(h) {
		if op.Action == "add" {
			adds[op.Key]++
		}
		if n := len(itemsOfPut(op)); n > itemsPerCartMax+10 {
			t.Fatalf("op %d writes %d items, want at most %d", op.Index, n, itemsPerCartMax+10)
		}
	}

	full := 0
	for key, n := range adds {
		if n > itemsPerCartMax+10 { // each thread may add one more to a full cart
			t.Errorf("%s got %d elements, want at most %d", key, n, itemsPerCartMax+10)
		}
		if n >= itemsPerCartMax {
			full++
		}
	}

	if full < 10 || len(adds)-full > cartsAtATime {
		t.Errorf("%d carts, %d of them full; want many, and all but %d full", len(adds), full, cartsAtATime)
	}
}

// Most small carts are no longer used at the end of a run, so no read can repair them.
func TestSmallCartsAreReplacedEarly(t *testing.T) {
	h := gentest.Invocations(generate(t, workloads.MustFindPreset(Presets(), "cart-late-hints").Generator, 1, false))
	adds, last := map[string]int{}, map[string]int{}
	for i, op := range h {
		if op.Action == "add" {
			adds[op.Key]++
		}
		last[op.Key] = i
	}

	full, alone := 0, 0
	for key, n := range adds {
		if n > itemsPerSmallCartMax+10 { // each thread may add one more to a full cart
			t.Errorf("%s got %d elements, want at most %d", key, n, itemsPerSmallCartMax+10)
		}
		if n >= itemsPerSmallCartMax {
			full++
			if last[key] < len(h)*9/10 {
				alone++
			}
		}
	}

	usual := map[string]bool{}
	for _, op := range gentest.Invocations(simulate(t, 1, false)) {
		usual[op.Key] = true
	}
	if len(adds) < 3*len(usual) || len(adds)-full > cartsAtATime || alone < full*8/10 {
		t.Errorf("%d small carts, %d usual ones; %d full, %d of them left alone", len(adds), len(usual), full, alone)
	}
}

func itemsOfPut(op harness.Op) []string {
	var v Value
	if op.F == harness.Put {
		_ = json.Unmarshal([]byte(op.Value), &v)
	}
	return v.Items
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

func TestMergeIsTheUnionOfLiveSiblings(t *testing.T) {
	value := func(items ...string) string { return Value{ID: "v", Items: items}.Encode() }
	got := Merge([]harness.Sibling{
		{Value: value("milk", "eggs")},
		{Value: value("eggs", "flour")},
		{Tombstone: true},
		{Value: "not ours"},
		{Value: value()},
	})

	if want := []string{"eggs", "flour", "milk"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got, want := value("b", "a", "b"), `{"id":"v","items":["a","b"]}`; got != want {
		t.Errorf("encoded as %s, want %s", got, want)
	}
	if got, want := value(), `{"id":"v","items":[]}`; got != want {
		t.Errorf("encoded as %s, want %s", got, want)
	}
}

// With the lock, no thread reads until the previous one has written.
func TestLockedSetHasOneClientAtATime(t *testing.T) {
	h := generate(t, addOnlySetGenerator("", true), 3, true)
	holder := -1
	for _, op := range h {
		thread := op.Process % 10
		switch {
		case op.Kind == harness.Invoke && op.F == harness.Get:
			if holder != -1 {
				t.Fatalf("op %d: thread %d reads while thread %d holds the lock", op.Index, thread, holder)
			}
			holder = thread
		case holder != thread:
			t.Fatalf("op %d: thread %d does a %s while thread %d holds the lock", op.Index, thread, op.F, holder)
		case op.F == harness.Put && op.Kind != harness.Invoke:
			holder = -1
		}
	}
}

func TestSetIsOneKeyThatOnlyGrows(t *testing.T) {
	adds := 0
	for _, op := range generate(t, addOnlySetGenerator("", false), 3, true) {
		if op.Key != "cart1" || op.Action == "remove" {
			t.Fatalf("op %d: %s %s of %s, want only cart1, and no removal", op.Index, op.F, op.Action, op.Key)
		}
		if op.Kind == harness.Invoke && op.Action == "add" {
			adds++
		}
	}
	if adds < 900 {
		t.Errorf("%d adds, want half of the operations", adds)
	}
}

func TestSetIsReplacedSoonerWithManyClients(t *testing.T) {
	adds := map[string]int{}
	for _, op := range generate(t, func(s harness.Setup) harness.Generator {
		s.Concurrency = 300
		return addOnlySetGenerator("", false)(s)
	}, 3, false) {
		if op.Kind == harness.Invoke && op.Action == "add" {
			adds[op.Key]++
		}
	}
	// Threads that have read a set before it was full still add to it.
	if first := adds["cart1"]; first < 100 || first > 110 || len(adds) < 9 {
		t.Errorf("adds by key: %v, want about 100 each", adds)
	}
}

// A check-out uses the context of its thread's last get, and never deletes an empty cart.
func TestCheckOutDeletesWhatItsThreadSaw(t *testing.T) {
	checkOuts := 0
	for seed := range uint64(5) {
		seen := map[int]harness.Op{} // the last get that ended, by thread
		for _, op := range simulate(t, seed, true) {
			thread := op.Process % 10
			switch {
			case op.F == harness.Get && op.Kind != harness.Invoke:
				seen[thread] = op
			case op.F == harness.Delete && op.Kind == harness.Invoke:
				checkOuts++
				if got := seen[thread]; got.Kind != harness.OK || got.Key != op.Key ||
					string(got.Token) != string(op.Context) || len(Merge(got.Siblings)) == 0 {
					t.Errorf("op %d deletes %s with %q after %+v", op.Index, op.Key, op.Context, got)
				}
			}
		}
	}

	if checkOuts < 20 {
		t.Errorf("only %d check-outs, want at least 20", checkOuts)
	}
}

func TestWithoutDeletesNeverChecksOut(t *testing.T) {
	h := generate(t, WithoutDeletes, 1, true)
	if len(h) == 0 || slices.ContainsFunc(h, func(op harness.Op) bool { return op.F == harness.Delete }) {
		t.Errorf("got %d lines, want some, and no delete among them", len(h))
	}
}
