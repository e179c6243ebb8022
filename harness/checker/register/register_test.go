package register

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/harness/history/timeline"
)

// isLinearizableByBruteForce decides linearizability by trying every order. An operation may come
// next if no other remaining one ended before it began.
func isLinearizableByBruteForce(ops []registerOp, value string) bool {
	done := true
	for i, o := range ops {
		if !o.write || o.ret != timeline.Forever {
			done = false
		}
		if slices.ContainsFunc(ops, func(p registerOp) bool { return p.ret < o.call }) {
			continue
		}
		if !o.write && o.value != value {
			continue
		}
		next := value
		if o.write {
			next = o.value
		}
		if isLinearizableByBruteForce(slices.Delete(slices.Clone(ops), i, i+1), next) {
			return true
		}
	}
	return done // only indeterminate writes remain
}

// randomRegister generates a linearizable history, and sometimes swaps the results of two reads.
func randomRegister(r *rand.Rand, n int) *register {
	reg := &register{key: "x"}
	type effect struct {
		at time.Duration
		op int
	}

	var effects []effect
	free := make(map[int]time.Duration)
	for i := range n {
		p := r.IntN(3)
		call := free[p] + time.Duration(r.IntN(3))
		ret := call + time.Duration(r.IntN(4))
		o := registerOp{
			process: p, call: call, ret: ret, inv: i, done: i, write: r.IntN(5) < 2,
			invocation: &harness.Op{F: harness.Put},
		}

		at := call + time.Duration(r.Int64N(int64(ret-call)+1))
		free[p] = ret + time.Duration(r.IntN(2))
		if o.write {
			o.value = fmt.Sprintf("v%d", i)
			if r.IntN(5) == 0 {
				o.ret = timeline.Forever
				at += time.Duration(r.IntN(20))
				o.process = 100 + i // an indeterminate write ends its process
				if r.IntN(3) == 0 {
					at = timeline.Forever
				}
			}
		}

		reg.ops = append(reg.ops, o)
		effects = append(effects, effect{at, i})
	}

	slices.SortStableFunc(effects, func(a, b effect) int { return int(min(a.at, 1000) - min(b.at, 1000)) })
	value := ""
	for _, e := range effects {
		if o := &reg.ops[e.op]; o.write {
			value = o.value
		} else {
			o.value = value
		}
	}

	if reads := slices.DeleteFunc(r.Perm(n), func(i int) bool {
		return reg.ops[i].write
	}); r.IntN(2) == 0 && len(reads) > 1 {
		a, b := &reg.ops[reads[0]], &reg.ops[reads[1]]
		a.value, b.value = b.value, a.value
	}

	slices.SortStableFunc(reg.ops, func(a, b registerOp) int { return int(a.call - b.call) })
	return reg
}

// The test compares the zone check and Porcupine with a brute-force search. It also checks that
// lengthening an operation never introduces a violation.
func TestThreeCheckersOfRegistersAgree(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	l := linearizabilityChecker{Budget{}.withDefaults()}
	verdicts := make(map[bool]int)
	n := checkertest.FuzzRuns(os.Getenv(checkertest.FuzzVariable))
	for range n {
		reg := randomRegister(r, 3+r.IntN(6))
		want := isLinearizableByBruteForce(reg.ops, "")
		verdicts[want]++
		con := findZoneConflict(reg.ops)
		legal, doubt := l.search(t.Context(), reg.searchSteps())
		if (con == nil) != want || legal != want || doubt != "" {
			t.Fatalf("every order: %t, zones: %t, Porcupine: %t %s; want agreement and no doubt\n%+v",
				want, con == nil, legal, doubt, reg.ops)
		}
		if con != nil && isLinearizableByBruteForce(slices.DeleteFunc(slices.Clone(reg.ops), func(o registerOp) bool {
			return !slices.Contains(con.lineIndices(), o.inv)
		}), "") {
			t.Fatalf("the operations of the proof alone are linearizable: %v\n%+v", con.lineIndices(), reg.ops)
		}

		i := r.IntN(len(reg.ops))
		if o := &reg.ops[i]; o.ret != timeline.Forever {
			o.ret += time.Duration(r.IntN(5))
		}
		if want && findZoneConflict(reg.ops) != nil {
			t.Fatalf("a longer interval of operation %d made a violation\n%+v", i, reg.ops)
		}
	}

	if verdicts[true] < n/8 || verdicts[false] < n/8 {
		t.Errorf("%d linearizable and %d not: want plenty of both", verdicts[true], verdicts[false])
	}
}

// The test compares the zone check with Porcupine on histories too long for brute force.
func TestZonesAndPorcupineAgreeOnLongHistories(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	l := linearizabilityChecker{Budget{}.withDefaults()}
	for range 300 {
		reg := randomRegister(r, 60)
		con := findZoneConflict(reg.ops)
		if legal, doubt := l.search(t.Context(), reg.searchSteps()); doubt != "" || legal != (con == nil) {
			t.Fatalf("zones: %t, Porcupine: %t %s; want agreement and no doubt\n%+v", con == nil, legal, doubt, reg.ops)
		}
	}
}

func TestDisagreementIsUnknown(t *testing.T) {
	con := &conflict{}
	for _, c := range []struct {
		name    string
		con     *conflict
		legal   bool
		doubt   string
		invalid bool
		unsure  string
	}{
		{name: "both say yes", legal: true},
		{name: "both say no", con: con, invalid: true},
		{name: "only zones say no", con: con, legal: true, unsure: "disagree"},
		{name: "only the search says no", unsure: "disagree"},
		{name: "no answer, but a contradiction", con: con, doubt: "time", invalid: true},
		{name: "no answer and no contradiction", doubt: "time"},
	} {
		got := reconcileZonesAndSearch(c.con, c.legal, c.doubt)
		if (got.conflict != nil) != c.invalid || !strings.Contains(got.doubt, c.unsure) ||
			(got.doubt == "") != (c.unsure == "") {
			t.Errorf("%s: got %+v, want invalid %t, doubt %q", c.name, got, c.invalid, c.unsure)
		}
	}
}

// concurrentWritesHistory returns a history that is slow to search: many concurrent writes,
// followed by a read. If stale is set, a second read contradicts the first.
func concurrentWritesHistory(clients int, stale bool) string {
	var b strings.Builder
	for i := range clients {
		fmt.Fprintf(&b, "%d put x v%d\n", i, i)
	}
	for i := range clients {
		fmt.Fprintf(&b, "%d ok sees=v%d token=t%d\n", i, i, i)
	}
	fmt.Fprintf(&b, "50 get x ok sees=v0\n")
	if stale {
		fmt.Fprintf(&b, "50 get x ok sees=v1\n")
	}
	return b.String()
}

// The zone check is exact, so there is a verdict even if Porcupine's search exceeds its budget.
func TestVerdictDoesNotDependOnBudget(t *testing.T) {
	for _, c := range []struct {
		name   string
		budget Budget
		stale  bool
		want   harness.Verdict
	}{
		{name: "enough of everything", want: harness.Valid},
		{name: "too many operations to search", budget: Budget{Ops: 3}, want: harness.Valid},
		{name: "too little memory", budget: Budget{Memory: 50}, want: harness.Valid},
		{name: "memory that runs out", budget: Budget{Memory: 800}, want: harness.Valid},
		{name: "a contradiction needs no search", budget: Budget{Ops: 3}, stale: true, want: harness.Invalid},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := Linearizable(
				c.budget,
			).Check(t.Context(), checkertest.History(t, concurrentWritesHistory(12, c.stale)))
			if f.Verdict != c.want {
				t.Errorf("got %s: %s; want %s", f.Verdict, f.Summary, c.want)
			}
		})
	}
}

func TestPictureShowsFailedKeyAndFaults(t *testing.T) {
	f := Linearizable(Budget{}).Check(t.Context(), checkertest.History(t, `
		fault f7 inject partition halves nodes=n1 cut=n1-n2
		0 put x a ok sees=a token=A
		0 put x b ctx=A ok sees=b token=B
		1 get x ok sees=a
		fault f7 heal
		0 put y c ok sees=c`))

	for _, want := range []string{"<html", "f7", "partition halves", "get -\\u003e a"} {
		if !bytes.Contains(f.Picture, []byte(want)) {
			t.Errorf("the picture of %d bytes lacks %q", len(f.Picture), want)
		}
	}

	if bytes.Contains(f.Picture, []byte("put c")) {
		t.Error("the picture shows a key without a violation")
	}
	if f := Linearizable(Budget{}).Check(t.Context(), checkertest.History(t, "0 put x a ok sees=a")); f.Picture != nil {
		t.Error("a picture of a valid history")
	}
}
