package property_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/checker/register"
)

// A call is an operation with its outcome and its times.
type call struct {
	harness.Op
	from, to int
}

func (c call) precedes(d call) bool { return c.Kind == harness.OK && c.to < d.from }

func historyOfCalls(calls []call) (h []harness.Op) {
	for i, c := range calls {
		c.Process, c.Key, c.Time = i, cmp.Or(c.Key, "x"), time.Duration(c.to)
		inv := c.Op
		inv.Kind, inv.Siblings, inv.Time = harness.Invoke, nil, time.Duration(c.from)
		h = append(h, inv, c.Op)
	}
	slices.SortStableFunc(h, func(a, b harness.Op) int { return cmp.Compare(a.Time, b.Time) })
	for i := range h {
		h[i].Index = i
	}
	return h
}

// stateAfter applies writes in order.
func stateAfter(data property.Type, writes []call) []harness.Sibling {
	if len(writes) == 0 || writes[len(writes)-1].F == harness.Delete {
		return nil
	}

	value := writes[len(writes)-1].Value
	switch data {
	case property.Counter:
		value = strconv.Itoa(len(writes))
	case property.Set:
		var items []string
		for _, w := range writes {
			items = append(items, w.Element)
		}
		slices.Sort(items)
		text, _ := json.Marshal(map[string][]string{"items": items})
		value = string(text)
	}
	return []harness.Sibling{{Value: value}}
}

// randomCalls has equal times, repeated values, deletes and all outcomes.
func randomCalls(r *rand.Rand, data property.Type) (writes, reads []call) {
	for i := range 1 + r.IntN(4) {
		w := call{F: harness.Add, Element: "1", from: r.IntN(12)}
		w.to = w.from + r.IntN(4)
		w.Kind = []harness.Kind{harness.Fail, harness.Info, harness.OK}[min(2, r.IntN(8))]
		switch {
		case data == property.Set:
			w.Element = strconv.Itoa(i)
		case data == property.Counter:
		case r.IntN(4) == 0:
			w.F, w.Element = harness.Delete, ""
		default:
			w.F, w.Element, w.Value = harness.Put, "", strconv.Itoa(r.IntN(4))
		}
		writes = append(writes, w)
	}

	for range 1 + r.IntN(3) {
		get := call{F: harness.Get, Kind: harness.OK, from: r.IntN(18)}
		get.to = get.from + r.IntN(4)
		get.Siblings = stateAfter(data, slices.DeleteFunc(slices.Clone(writes), func(w call) bool {
			return r.IntN(4) == 0 || w.from > get.to+1
		}))
		reads = append(reads, get)
	}
	return slices.Clip(writes), reads
}

// anyOrder reports whether a test accepts some sequence of some of the writes.
func anyOrder(done, left []call, test func(done, left []call) bool) bool {
	for i, w := range left {
		if w.Kind != harness.Fail &&
			anyOrder(append(slices.Clip(done), w), slices.Concat(left[:i], left[i+1:]), test) {
			return true
		}
	}
	return test(done, left)
}

// isRegular is the definition: each read on its own can be linearized with the writes. Elements and
// adds commute, so a read may show any of those that are concurrent with it.
func isRegular(data property.Type, writes, reads []call) bool {
	return !slices.ContainsFunc(reads, func(get call) bool {
		return !anyOrder(nil, writes, func(done, left []call) bool {
			order := slices.Concat(done, []call{get}, left)
			for i, c := range order[:len(done)+1] {
				for _, d := range order[i+1:] {
					commute := c.F == harness.Add && d.F == harness.Add
					if d.precedes(c) && !commute {
						return false
					}
				}
			}
			return slices.Equal(stateAfter(data, done), get.Siblings)
		})
	})
}

// fitsSomeTimestamps reports whether some timestamps of a register's writes explain all its reads.
func fitsSomeTimestamps(writes, reads []call) bool {
	return anyOrder(nil, writes, func(order, left []call) bool {
		wrong := func(get call) bool {
			for _, w := range slices.Backward(order) {
				if !get.precedes(w) && slices.Equal(stateAfter(property.Register, []call{w}), get.Siblings) {
					return false
				}
				if w.precedes(get) {
					return true
				}
			}
			return len(get.Siblings) > 0
		}
		return !slices.ContainsFunc(left, func(w call) bool { return w.Kind == harness.OK }) &&
			!slices.ContainsFunc(reads, wrong)
	})
}

func TestQuorumAgreesWithBruteForce(t *testing.T) {
	runs := 50000
	if !*allCases {
		runs = 3000
	}

	for _, data := range []property.Type{property.Register, property.Set, property.Counter} {
		r, valid := rand.New(rand.NewPCG(1, 2)), 0
		for range runs {
			writes, reads := randomCalls(r, data)
			h, want := historyOfCalls(append(writes, reads...)), isRegular(data, writes, reads)
			f := property.Quorum{Type: data}.RegularityChecker().Check(t.Context(), h)
			if want != (f.Verdict == harness.Valid) {
				t.Fatalf("got %s (%s), want valid: %t\n%s", f.Verdict, f.Summary, want, checkertest.Print(h))
			}
			if want {
				valid++
			}
			f = property.Quorum{Type: data, AnyWinner: true}.RegularityChecker().Check(t.Context(), h)
			if f.Verdict != harness.Valid && (want || data == property.Register && fitsSomeTimestamps(writes, reads)) {
				t.Fatalf("last-write-wins: %s; want valid\n%s", f.Summary, checkertest.Print(h))
			}
		}

		if valid < runs/5 || valid > runs*4/5 {
			t.Errorf("type %d: %d of %d histories are valid", data, valid, runs)
		}
	}
}

func TestStaleReadsUnderWrongClocksAndLostDisks(t *testing.T) {
	const (
		puts  = "0 put x a ok; 0 put x b ok; "
		old   = "1 get x ok sees=a; "
		wiped = "fault f1 inject membership replace nodes=n1; fault f1 heal; "
	)
	for _, c := range []struct{ script, plain, lww string }{
		{puts + old, "X", "."},
		{puts + old + "1 get x ok sees=b", "X", "X"},
		{puts + "1 get x ok", "X", "X"},
		{puts + wiped + "1 get x ok", ".", "."},
		{puts + old + wiped, "X", "."},
		{wiped + puts + old, "X", "."},
		{"0 put x a ok; " + wiped + "0 put x b ok; " + old, "X", "."}, // b is on intact disks
		{puts + "fault f1 inject kill one nodes=n1; fault f1 heal; " + old, "X", "."},
	} {
		for lww, want := range map[bool]string{false: c.plain, true: c.lww} {
			f := property.Quorum{AnyWinner: lww}.StaleReadsChecker().Check(t.Context(), historyOf(t, c.script))
			if f.Verdict != marks[want] {
				t.Errorf("%s, lww %t: got %s: %s; want %s", c.script, lww, f.Verdict, f.Summary, marks[want])
			}
		}
	}
}

func TestWeakerModelsMeasureStaleness(t *testing.T) {
	for model, stronger := range map[harness.ConsistencyModel]string{
		harness.EventuallyOne: "quorum", harness.SiblingsKept: "quorum+siblings",
		harness.LastWriteWins: "quorum+lww",
	} {
		synctest.Test(t, func(t *testing.T) {
			store, terms := storeFor("register", model)
			store.defect = staleReads
			res := runCell(t, store.directProtocol(terms), store, terms)
			if !slices.ContainsFunc(res.Findings, func(f harness.Finding) bool {
				return strings.Contains(f.Summary, "reads were stale, by up to 0.") &&
					strings.HasSuffix(f.Summary, "--promises "+stronger)
			}) {
				t.Errorf("%s: got %+v, want a summary of stale reads that suggests %s", model, res.Findings, stronger)
			}
		})
	}
}

func BenchmarkMillionOperations(b *testing.B) {
	for _, perKey := range []int{100, 1_000_000} {
		h := make([]harness.Op, 0, 2_000_000)
		for i := range cap(h) / 2 {
			op := harness.Op{
				Index: 2 * i, Time: time.Duration(2 * i), Process: i % 5, Kind: harness.Invoke,
				F: harness.Get, Key: strconv.Itoa(i / perKey),
			}
			if i%2 == 0 {
				op.F, op.Value = harness.Put, strconv.Itoa(i)
			}
			h = append(h, op)
			if i%2 == 1 {
				op.Siblings = []harness.Sibling{{Value: strconv.Itoa(i - 1)}}
			}
			op.Index, op.Time, op.Kind = op.Index+1, op.Time+1, harness.OK
			h = append(h, op)
		}

		for _, c := range []harness.Checker{register.Register(), property.Quorum{}.RegularityChecker()} {
			b.Run(fmt.Sprintf("%s/%d-a-key", c.Name(), perKey), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					if f := c.Check(b.Context(), h); f.Verdict != harness.Valid {
						b.Fatalf("got %s, want valid: %s", f.Verdict, f.Summary)
					}
				}
			})
		}
	}
}
