package batch_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"cartwheel/harness"
	"cartwheel/harness/dev/batchtest"
	"cartwheel/harness/history"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/verdict"
)

// randomLines returns a well-formed history with faults, long values and pending operations.
func randomLines(seed uint64, n int) (lines []harness.Op) {
	random := rand.New(rand.NewPCG(seed, 0))
	open := make(map[int]harness.Op)
	for i := range n {
		process := random.IntN(6)
		if random.IntN(50) == 0 {
			process = harness.NemesisProcess
		}

		op, isOpen := open[process]
		switch {
		case isOpen:
			op.Kind = []harness.Kind{harness.OK, harness.Fail}[random.IntN(2)]
			delete(open, process)
		case process < 0:
			op = harness.Op{Kind: harness.Invoke, F: "kill", Fault: &harness.Fault{ID: fmt.Sprint("f", i)}}
			open[process] = op
		default:
			op = harness.Op{
				Kind: harness.Invoke, F: harness.Put, Key: fmt.Sprint("k", i/100+random.IntN(5)),
				Value: fmt.Sprint(i, strings.Repeat("v", random.IntN(2000))),
			}
			open[process] = op
		}

		op.Index, op.Line, op.Time, op.Process = 2*i, i+1, time.Duration(i/2), process
		lines = append(lines, op)
	}
	return lines
}

func buildHistory(t *testing.T, lines []harness.Op, o batch.Options) *batch.History {
	b := batch.NewBuilder(o)
	for i := range lines {
		b.Add(&lines[i])
	}
	h := b.History()
	t.Cleanup(h.Close)

	// Later lines must not show in h.
	for i := range lines {
		b.Add(&lines[i])
	}
	return h
}

func TestBatchesHaveEachKeyOnceWithAllItsLinesAndTheFaults(t *testing.T) {
	for seed, batchLines := range []int{1, 150, 5000} {
		lines := randomLines(uint64(seed), 3000)
		h := buildHistory(t, lines, batch.Options{SpillBytes: 1 << 20, BatchLines: batchLines})

		clientLines := 0
		for got := range h.Batches() {
			keys := map[string]bool{"": true}
			for _, op := range got {
				keys[op.Key] = true
			}
			want := harness.Select(lines, func(op *harness.Op) bool { return keys[op.Key] })
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d (-want +got):\n%s", seed, cmp.Diff(want, got))
			}
			clientLines += len(got) - len(h.Shared())
		}

		if got := clientLines + len(h.Shared()); got != len(lines) || h.InMemory() || h.Validate(true) != nil {
			t.Errorf("seed %d: got %d lines and %v, want %d valid lines in a file",
				seed, got, h.Validate(true), len(lines))
		}
	}
}

// A field that is added to Op must be added to the temporary file's records too.
func TestAllKeepsEveryFieldOfALine(t *testing.T) {
	for field := range reflect.TypeFor[harness.Op]().Fields() {
		if field.Name == "Fields" { // a history never has them
			continue
		}
		want := make([]harness.Op, 1)
		setNonZero(reflect.ValueOf(&want[0]).Elem().FieldByIndex(field.Index))

		got, err := batchtest.Spill(t, want, 1).All()
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v and %v, want %+v", field.Name, got, err, want)
		}
	}
}

// setNonZero sets a value to something other than zero.
func setNonZero(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		switch v.Interface().(type) {
		case *harness.Page, *harness.Listing, *harness.Meta: // the others are stored as JSON
			setNonZero(v.Elem())
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		setNonZero(v.Index(0))
	case reflect.Struct:
		for _, field := range v.Fields() {
			setNonZero(field)
		}
	case reflect.Bool:
		v.SetBool(true)
	default:
		v.Set(reflect.ValueOf('7').Convert(v.Type()))
	}
}

func TestRequestsAgreeWithTheCallsOfAHistory(t *testing.T) {
	lines := randomLines(4, 3000)
	requests := buildHistory(t, lines, batch.Options{SpillBytes: 1}).Requests()
	random := rand.New(rand.NewPCG(4, 0))
	for range 30 {
		from := time.Duration(random.IntN(1500))
		to := from + time.Duration(random.IntN(700))

		var got, want []string
		for r := range requests.Overlapping(from, to).All() {
			got = append(got, fmt.Sprint(r.Inv.Index, r.Inv.Process, r.Inv.Key, r.Done.Index, r.Done.Kind, r.Latency()))
		}
		for _, c := range calls.OfClients(lines) {
			if c.Inv.Time <= to && from <= c.Done.Time {
				want = append(want,
					fmt.Sprint(c.Inv.Index, c.Inv.Process, c.Inv.Key, c.Done.Index, c.Done.Kind, c.Latency()))
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("from %d to %d (-want +got):\n%s", from, to, cmp.Diff(want, got))
		}
	}

	want := slices.SortedFunc(requests.Ended().All(), func(a, b batch.Request) int {
		return a.Done.Index - b.Done.Index
	})
	if got := slices.Collect(requests.Ended().ByCompletion()); !slices.Equal(got, want) {
		t.Errorf("by completion: got %v, want %v", got, want)
	}
}

func TestValidateFindsARepeatedValueInAFile(t *testing.T) {
	lines := randomLines(5, 1000)
	again := *calls.OfClients(lines)[0].Inv
	again.Index, again.Line, again.Time, again.Process = 5000, 1001, time.Hour, 9
	lines = append(lines, again)

	got, want := batchtest.Spill(t, lines, 1).Validate(true), history.Validate(lines)
	if got == nil || got.Error() != want.Error() {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestErrMakesTheVerdictUnknown(t *testing.T) {
	lines := randomLines(6, 3000)
	unreadable := batchtest.Spill(t, lines, 1)
	unreadable.Close()

	passes := batch.NewChecker("passes", func(context.Context, *batch.History) harness.Finding {
		return harness.Finding{Verdict: harness.Valid}
	})
	for want, h := range map[string]*batch.History{
		"read the temporary file": unreadable,
		"not enough memory":       buildHistory(t, lines, batch.Options{SpillBytes: 1, MemoryBytes: 10_000}),
	} {
		got := verdict.CheckModel(t.Context(), "any", []harness.Checker{passes}, true, h, time.Hour)
		if got.Verdict != harness.Unknown || !strings.Contains(got.Reasons[0], want) {
			t.Errorf("got %s with %q, want unknown with %q", got.Verdict, got.Reasons, want)
		}
	}
}
