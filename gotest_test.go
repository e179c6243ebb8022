package cartwheel

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/testmark"
)

// forgetful is an in-memory store shared by all nodes. If broken, it acknowledges every tenth put
// without storing it.
type forgetful struct {
	mu     sync.Mutex
	puts   int
	values map[string]string
	broken bool
}

func (s *forgetful) Get(_ context.Context, key string, _ ReadOptions) (r Reading, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if v, ok := s.values[key]; ok {
		r.Siblings = []Sibling{{Value: v}}
	}
	return r, nil
}

func (s *forgetful) Put(_ context.Context, key, value string, _ []byte, _ WriteOptions) (Reading,
	error,
) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.puts++; !s.broken || s.puts%10 != 0 {
		s.values[key] = value
	}
	return Reading{}, nil
}

func (s *forgetful) Delete(context.Context, string, []byte, WriteOptions) (Reading, error) {
	return Reading{}, NotDone(os.ErrInvalid)
}

func (s *forgetful) Close() error { return nil }

// A recordingT records a test's errors instead of failing it.
type recordingT struct {
	*testing.T
	errors []string
}

func (w *recordingT) Errorf(format string, args ...any) {
	w.errors = append(w.errors, fmt.Sprintf(format, args...))
}

func TestViolationFailsTheTestWithAnExplanation(t *testing.T) {
	testmark.Slow(t)
	for _, broken := range []bool{false, true} {
		w, store := &recordingT{T: t}, &forgetful{values: map[string]string{}, broken: broken}
		res := Test(w, Run{
			Name: "forgetful", Cluster: At(map[string]string{"n1": "", "n2": ""}),
			Open:     func(context.Context, string, string) (Client, error) { return store, nil },
			Promises: Linearizable, Time: 2 * time.Second, Seed: 7, Results: t.TempDir(),
		})
		story := strings.Join(w.errors, "\n")
		if got := res.Verdict == harness.Invalid; got != broken || got != (story != "") {
			t.Errorf("broken %t: verdict %s, told %q; want invalid and an explanation only if broken",
				broken, res.Verdict, story)
		}
		if broken && !strings.Contains(story,
			"forgetful violated linearizability for registers") {
			t.Errorf("the story is %q, want it to name the violated model", story)
		}
		if res.Plan.Seed != 7 {
			t.Errorf("seed %d, want 7", res.Plan.Seed)
		}
	}
}

// The example is built like a user's module: outside the tree, with a replace directive.
func TestTheExampleModuleTestsItsStore(t *testing.T) {
	testmark.Slow(t)
	root, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join("docs", "examples", "gotest"))); err != nil {
		t.Fatal(err)
	}
	for _, command := range [][]string{
		{"go", "mod", "edit", "-replace=cartwheel=" + root},
		{"go", "mod", "tidy"},
		{"go", "test", "-count=1", "-v", "./..."},
	} {
		c := exec.CommandContext(t.Context(), command[0], command[1:]...)
		c.Dir = dir
		said, err := c.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", strings.Join(command, " "), err, said)
		}
		for _, guarantee := range []string{"linearizability for registers", "durability"} {
			if command[1] == "test" && !strings.Contains(string(said), "satisfied "+guarantee) {
				t.Errorf("it said:\n%s\nwant %q", said, "satisfied "+guarantee)
			}
		}
	}
}

// A tally is a counter store. If broken, it drops increments while the fault "sickness" is active.
type tally struct {
	forgetful
	sum  atomic.Int64
	sick atomic.Bool
}

func (s *tally) Do(_ context.Context, op Op) (Reading, error) {
	if op.F == "increment" && !(s.broken && s.sick.Load()) {
		s.sum.Add(1)
	}
	return Reading{Result: fmt.Append(nil, s.sum.Load())}, nil
}

func checkTotal(h []Op) ([]Anomaly, error) {
	n, last := 0, h[len(h)-1]
	for _, op := range h {
		if op.F == "increment" && op.Kind == harness.OK {
			n++
		}
	}
	if last.F != "total" || string(last.Result) != fmt.Sprint(n) {
		return []Anomaly{{Kind: "wrong-total", Ops: []int{last.Index}}}, nil
	}
	return nil, nil
}

func TestARunTakesAGeneratorACheckerAndAFault(t *testing.T) {
	for _, c := range []struct {
		change func(*Run, *tally)
		want   harness.Verdict
		says   string
	}{
		{func(*Run, *tally) {}, harness.Valid, "under 1 verified fault"},
		{func(_ *Run, s *tally) { s.broken = true }, harness.Invalid, "violated exact totals"},
		{func(r *Run, _ *tally) {
			r.Faults[0].Inject = r.Faults[0].Heal
		}, harness.Unknown, "is not affected by sickness"},
		{func(r *Run, _ *tally) { r.Faults[0].Active = nil }, harness.Unknown, "Heal and Active"},
		{func(r *Run, _ *tally) { r.Checker = nil }, harness.Unknown, "needs a Checker"},
		{func(r *Run, _ *tally) {
			r.Checker = Check("c", func([]Op) ([]Anomaly, error) {
				return nil, errors.New("no idea")
			})
		}, harness.Unknown, "no idea"},
		{func(r *Run, _ *tally) {
			r.Checker = Check("c", func([]Op) ([]Anomaly, error) { panic("oops") })
		}, harness.Unknown, "oops"},
		{func(r *Run, _ *tally) { // the checker is added to those of the register workload
			r.Generator, r.FinalRead, r.Guarantee, r.Promises = nil, nil, "", Linearizable
		}, harness.Invalid, "wrong total"},
	} {
		results := t.TempDir()
		synctest.Test(t, func(t *testing.T) {
			s := &tally{values: map[string]string{}}
			r := Run{
				Cluster: At(map[string]string{"n1": ""}), Seed: 7, Rate: 5, Results: results,
				Open:      func(context.Context, string, string) (Client, error) { return s, nil },
				Generator: Generate(func(*rand.Rand) Op { return Op{F: "increment"} }),
				FinalRead: func(string) Op { return Op{F: "total"} },
				Checker:   Check("total", checkTotal), Guarantee: "exact totals",
				Faults: []Fault{{
					Name:   "sickness",
					Inject: func(context.Context, string) error { s.sick.Store(true); return nil },
					Heal:   func(context.Context, string) error { s.sick.Store(false); return nil },
					Active: func(context.Context, string) (bool, error) {
						return s.sick.Load(), nil
					},
				}},
				Time: 10 * time.Second,
			}
			c.change(&r, s)
			res, _ := r.Do(t.Context()) // the error also appears in res.Reasons
			if text := strings.Join(res.Reasons, "\n"); res.Verdict != c.want ||
				!strings.Contains(text, c.says) {
				t.Errorf("got %s, want %s with %q:\n%s", res.Verdict, c.want, c.says, text)
			}
		})
	}
}
