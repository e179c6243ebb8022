package export

//cartwheel:test slow

import (
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/suite"
)

const exampleKey = `a "key"`

// A testHistory collects the calls of a run, and the evidence of its anomaly. Times are in
// milliseconds.
type testHistory struct {
	all     []calls.Call
	anomaly harness.Anomaly
}

func (h *testHistory) add(began, ended time.Duration, op harness.Op) {
	done := op
	op.Index, op.Time = 2*len(h.all), began*time.Millisecond
	done.Index, done.Time, done.Kind = op.Index+1, ended*time.Millisecond, harness.OK
	h.all = append(h.all, calls.Call{Inv: &op, Done: &done})
}

func (h *testHistory) cite(began, ended time.Duration, op harness.Op) {
	h.anomaly.Ops = append(h.anomaly.Ops, 2*len(h.all))
	h.add(began, ended, op)
}

func (h *testHistory) fault(injected, healed time.Duration, f harness.Fault) {
	f.ID = fmt.Sprint(int(injected))
	h.add(injected, injected+200, harness.Op{Process: harness.NemesisProcess, Action: "inject", Fault: &f})
	h.add(healed, healed+500, harness.Op{Process: harness.NemesisProcess, Action: "heal", Fault: &f})
}

// drafts returns a draft for each set of evidence.
func (h *testHistory) drafts(t *testing.T, p harness.Plan) (all []draft) {
	t.Helper()
	for _, evidence := range evidenceSets(h.anomaly, h.all, hasContexts(p)) {
		d, err := newDraft(p, h.anomaly, evidence, h.all)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, d.variants(p)...)
	}
	return all
}

// exampleDraft is about a delete that a killed owner has missed.
func exampleDraft(t *testing.T) draft {
	h := testHistory{anomaly: harness.Anomaly{Key: exampleKey, Later: []string{"21000"}}}
	evidence := func(at time.Duration, f string, n harness.NodeID, context string) {
		h.cite(at, at+10, harness.Op{F: f, Node: n, Key: exampleKey, Context: []byte(context)})
	}

	n3 := []harness.NodeID{"n3"}
	h.fault(1000, 2000, harness.Fault{Kind: "pause", Nodes: n3}) // too early
	evidence(5000, harness.Put, "n1", "")
	evidence(5005, harness.Put, "n2", "")
	h.add(5500, 5510, harness.Op{F: harness.Get, Node: "n2", Key: exampleKey, Token: []byte("t")})
	h.fault(6000, 9000, harness.Fault{Kind: "kill", Nodes: n3, Signal: "TERM"})
	h.fault(6200, 20000, harness.Fault{Kind: "partition", Links: []harness.Link{{From: "n1", To: "n2"}}})
	h.add(6900, 6910, harness.Op{F: harness.Get, Node: "n1", Key: exampleKey, Token: []byte("t")})
	evidence(7000, harness.Delete, "n4", "t")
	evidence(9200, harness.Get, "n2", "")
	evidence(9800, harness.Get, "n3", "")
	h.fault(21000, 22000, harness.Fault{Kind: "pause", Nodes: n3}) // too late
	h.add(30000, 30000, harness.Op{
		Process: harness.FinalProcess, Key: exampleKey, Owners: []harness.NodeID{"n4", "n2", "n3"},
	})

	return h.drafts(t, harness.Plan{Nodes: engine.NodeNames(4)})[0]
}

// The tests of the public package scenario compile and run the expected file.
func TestSourceHasTheEvidenceAndItsFaults(t *testing.T) {
	k := suite.Config{Suite: "exported", Nodes: 4}
	got, err := exampleDraft(t).source("package scenarios_test\n", k, engine.NodeNames(4))
	if err != nil {
		t.Fatal(err)
	}

	want, err := os.ReadFile("testdata/exported_test.go")
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("source (-want +got), %v:\n%s", err, diff)
	}
}

func TestDeleteThatMeetsAFaultFollowsItsPutAndGetsTime(t *testing.T) {
	faultAt := func(second time.Duration, f *harness.Fault, heals bool) step {
		return step{began: second * time.Second, ended: (second + 1) * time.Second, fault: f, heals: heals}
	}
	requestAt := func(millisecond time.Duration, f string) step {
		at := millisecond * time.Millisecond
		return step{began: at, ended: at, requests: []request{{f: f}}}
	}

	kill, pause := new(harness.Fault), new(harness.Fault)
	steps := interleave(
		[]step{faultAt(0, kill, false), faultAt(2, pause, false), faultAt(4, kill, true), faultAt(6, pause, true)},
		[]step{requestAt(4100, harness.Put), requestAt(4500, harness.Delete), requestAt(9000, harness.Get)},
		false)
	prolongOutage(steps)

	var got []string
	for _, s := range steps {
		text := fmt.Sprint(s.waitGrowth)
		for _, r := range s.requests {
			text += " " + r.f
		}
		got = append(got, text)
	}

	if diff := cmp.Diff([]string{"0s", "0s", "0s put", "0s delete", "2s", "0s get"}, got); diff != "" {
		t.Errorf("the growth and the requests of each step (-want +got):\n%s", diff)
	}
}

func TestStoreWithContextsIsFirstTriedWithoutAncestors(t *testing.T) {
	var all []calls.Call // an ancestor, a write with an unknown outcome, the lost write, and another write
	for i, kind := range []harness.Kind{harness.OK, harness.Info, harness.OK, harness.OK} {
		all = append(all, calls.Call{
			Inv:  &harness.Op{Index: 2 * i, F: harness.Put},
			Done: &harness.Op{Index: 2*i + 1, F: harness.Put, Kind: kind},
		})
	}
	a := harness.Anomaly{Ops: []int{2, 5}, Core: []int{0, 1, 4, 5}}

	for hasContexts, want := range map[bool][][]calls.Call{true: {all[2:3], all[:3]}, false: {all[:3]}} {
		if got := evidenceSets(a, all, hasContexts); !reflect.DeepEqual(got, want) {
			t.Errorf("with contexts %t: got %v, want %v", hasContexts, got, want)
		}
	}
}

func TestTrialRunIsValidOnACorrectStore(t *testing.T) {
	c := candidate{draft: exampleDraft(t), config: suite.Config{Cluster: "sim", Nodes: 4}}
	res, err := c.run(t.Context())
	if res.Verdict != harness.Valid || len(res.Faults) != 2*c.rounds {
		t.Errorf("got %q and %d faults, %v; want a valid run with %d", res.Reasons, len(res.Faults), err, 2*c.rounds)
	}
}

func TestTrialNamesTheStepThatFailed(t *testing.T) {
	kill := &harness.Fault{ID: "f1", Kind: "kill", Nodes: []harness.NodeID{"n2", "n3"}}
	write := step{requests: []request{{f: harness.Put, node: "n1", key: "k", value: "v1", insists: true}}}
	c := candidate{
		rounds: 1, steps: []step{write, {fault: kill}, write},
		config: suite.Config{Cluster: "sim", Nodes: 4, W: 3},
	}

	const want = "step 3 (put through n1) failed: waited"
	if got, err := c.run(t.Context()); err != nil || !strings.HasPrefix(got.failedStep, want) {
		t.Errorf("got %q and %q, %v; want %q", got.failedStep, got.Reasons, err, want)
	}
}

func TestTrialsAcceptOnlyAScenarioThatAlwaysFails(t *testing.T) {
	for _, c := range []struct {
		runs, key string // x: a violation; s: a failed step; -: valid
		verdict   harness.Verdict
		says      string
	}{
		{"xxx", "first", harness.Valid, "in 3 of 3 runs\n"},
		{"x-xxx", "second", harness.Valid, "in 3 of 3 runs\n"},
		{"xx--x-", "first", harness.Unknown, "in 2 of 3 runs, and others did no better in 3 runs"},
		{"----", "first", harness.Unknown, "in 0 of 1 runs, and others did no better in 3 runs"},
		{"ssss", "first", harness.Unknown, "UNKNOWN: the scenario has shown no violation, because step 2 failed"},
	} {
		var printed strings.Builder
		o := Options{Budget: time.Hour, Progressf: func(f string, args ...any) { fmt.Fprintf(&printed, f, args...) }}
		left := c.runs
		all := []candidate{{key: "first"}, {key: "second"}}

		best, err := o.chooseByTrials(all, func(candidate) (trial, error) {
			f := map[byte]harness.Finding{
				'x': {Verdict: harness.Invalid}, 's': {Verdict: harness.Invalid, Checker: "scenario"},
			}[left[0]]
			failedStep := map[byte]string{'s': "step 2 failed"}[left[0]]
			left = left[1:]
			return trial{harness.Result{Findings: []harness.Finding{f}}, failedStep}, nil
		})
		if got := o.conclude(best, all); err != nil || best.key != c.key || got != c.verdict || left != "" {
			t.Errorf("%s: got %s, %s, runs left %q, %v; want %s, %s",
				c.runs, best.key, got, left, err, c.key, c.verdict)
		}
		if !strings.Contains(printed.String(), c.says) {
			t.Errorf("%s: want %q in:\n%s", c.runs, c.says, &printed)
		}
		if strings.Contains(printed.String(), "regress --save") != (c.verdict == harness.Unknown) {
			t.Errorf("%s: only an unreliable scenario must point to regress:\n%s", c.runs, &printed)
		}
	}
}
