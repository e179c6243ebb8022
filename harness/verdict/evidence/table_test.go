package evidence_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/verdict/evidence"
)

// A script records a history of the key k. Each request takes 10 ms, and the next begins 1 s later.
type script struct {
	lines  []harness.Op
	faults []harness.FaultRecord
	now    time.Duration
}

// call returns the index of the invocation. A read's context is named after the values that it
// shows.
func (s *script) call(op harness.Op, shown ...string) int {
	s.now += time.Second
	op.Index, op.Time, op.Kind = len(s.lines), s.now, harness.Invoke
	if op.Key == "" {
		op.Key = "k"
	}
	done := op
	done.Index, done.Time, done.Kind = op.Index+1, s.now+10*time.Millisecond, harness.OK
	for _, value := range shown {
		done.Siblings = append(done.Siblings, harness.Sibling{Value: value})
	}
	if op.F == harness.Get {
		done.Token = []byte("saw " + strings.Join(shown, " "))
	}

	s.lines = append(s.lines, op, done)
	return op.Index
}

func (s *script) put(value string) int {
	return s.call(harness.Op{F: harness.Put, Value: value, Node: "n1"})
}

func (s *script) get(shown ...string) int {
	return s.call(harness.Op{Process: 1, F: harness.Get, Node: "n2"}, shown...)
}

func (s *script) readNode(f string, n harness.NodeID, shown ...string) int {
	return s.call(harness.Op{Process: harness.FinalProcess, F: f, Node: n, Phase: harness.Final}, shown...)
}

// kill kills n1 between two requests.
func (s *script) kill() (id string) {
	id = fmt.Sprint("f", len(s.faults)+1)
	s.now += time.Second
	s.faults = append(s.faults, harness.FaultRecord{
		Fault:    harness.Fault{ID: id, Kind: "kill", Nodes: []harness.NodeID{"n1"}},
		Evidence: harness.Evidence{Injected: s.now, Healed: s.now + time.Second/2},
	})
	return id
}

// withTable returns the anomaly with its table.
func (s *script) withTable(a harness.Anomaly) harness.Anomaly {
	a.Key = "k"
	res := harness.Result{Faults: s.faults, Findings: []harness.Finding{{Anomalies: []harness.Anomaly{a}}}}
	res.Plan.Nodes = []harness.NodeID{"n1", "n2", "n3"}
	evidence.AddTables(res, s.lines)
	return res.Findings[0].Anomalies[0]
}

func TestTableHasTheCompetingDeleteTheFaultsAndWhatEachNodeShows(t *testing.T) {
	var s script
	s.kill()
	s.put("a")
	s.get("a")
	lost := s.put("b")
	s.kill()
	s.call(harness.Op{Process: 1, F: harness.Delete, Node: "n2", Context: []byte("saw a")})
	s.call(harness.Op{F: harness.Put, Key: "other", Value: "c"})
	missed := s.get()
	s.kill()
	s.readNode(harness.GetLocal, "n1", "b")
	s.readNode(harness.GetLocal, "n2")
	for _, n := range []harness.NodeID{"n1", "n2", "n3"} {
		s.readNode(harness.ReplicaRead, n)
	}

	a := s.withTable(harness.Anomaly{Element: "b", Ops: []int{lost, missed + 1}, Story: []string{"Lost.", "Note."}})
	want := []string{
		"Lost.",
		"Key k:",
		"op  start      took     process  node   operation           result",
		"4   +4.000 s   10.0 ms  0        n1     put b, no context   ok",
		"f2  +5.000 s   500 ms   n1 was killed",
		"f2  +5.500 s            n1 had restarted",
		"6   +6.000 s   10.0 ms  1        n2     delete, had read a  ok",
		"10  +8.000 s   10.0 ms  1        n2     get                 nothing",
		"12  +10.000 s  10.0 ms           n1     local copy          b",
		"14  +11.000 s  10.0 ms           n2     local copy          nothing",
		"16  +12.000 s                    all 3  final read          nothing",
		"Note.",
	}
	if diff := cmp.Diff(want, evidence.Explain(a)); diff != "" {
		t.Errorf("explanation (-want +got):\n%s", diff)
	}
}

func TestTableHasTheWriteThatWonAndThoseThatOverlap(t *testing.T) {
	var s script
	s.put("old")
	lost := s.put("lost")
	s.now -= time.Second
	s.call(harness.Op{Process: 2, F: harness.Put, Value: "overlapping"})
	s.put("unrelated")
	s.put("winner")

	var got []string
	for _, r := range s.withTable(harness.Anomaly{Element: "lost", Ops: []int{lost, s.get("winner")}}).Table.Rows {
		name, _, _ := strings.Cut(r.What, ",")
		got = append(got, name)
	}
	if diff := cmp.Diff([]string{"put lost", "put overlapping", "put winner", "get"}, got); diff != "" {
		t.Errorf("rows (-want +got):\n%s", diff)
	}
}

func TestLongTableKeepsItsOwnWriteItsSuspectAndTheFinalReads(t *testing.T) {
	var s script
	var a harness.Anomaly
	for i := range 30 {
		a.Ops = append(a.Ops, s.put(fmt.Sprint("v", i, "\x1b", strings.Repeat("é", 200*(i%2)))))
		if id := s.kill(); i == 1 {
			a.Faults = []string{id}
		}
	}
	a.Element = s.lines[a.Ops[14]].Value
	s.readNode(harness.ReplicaRead, "n1", strings.Repeat("x", 500), strings.Repeat("y", 500))

	a = s.withTable(a)
	lines := evidence.Explain(a)
	text := strings.Join(lines, "\n")
	for _, want := range []string{"v14", "\nf2 ", "final read", "(46 operations or faults are left out)"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing from\n%s", want, text)
		}
	}

	isTooWide := func(line string) bool { return utf8.RuneCountInString(line) > evidence.Width }
	if len(a.Table.Rows) != 14 || slices.ContainsFunc(lines, isTooWide) || strings.Contains(text, "\x1b") {
		t.Errorf("want 14 escaped rows of at most %d columns, got\n%s", evidence.Width, text)
	}
}

func TestRowsSayWhetherACartHasTheElement(t *testing.T) {
	var s script
	const with, without = `{"id":"v2","items":["e1","e2"]}`, `{"id":"v3","items":["e1","e20"]}`
	add := s.call(harness.Op{F: harness.Put, Action: "add", Element: "e2", Value: with})

	var got []string
	a := s.withTable(harness.Anomaly{Element: "e2", Ops: []int{add, s.get(with), s.get(without)}})
	for _, r := range a.Table.Rows {
		got = append(got, r.What+" | "+r.Result)
	}
	want := []string{"add e2 as v2 | ok", "get | with e2: v2", "get | without e2: v3"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("rows (-want +got):\n%s", diff)
	}
}

func TestAnomalyWithoutRequestsOrFaultsHasNoTable(t *testing.T) {
	if a := new(script).withTable(harness.Anomaly{Ops: []int{7}}); a.Table != nil {
		t.Errorf("got %+v, want no table", a.Table)
	}
}

// n1 shows b only in the second round, and n3 then shows it no longer.
func TestTableKeepsTheRoundsOfFinalReadsApart(t *testing.T) {
	var s script
	s.readNode(harness.ReplicaRead, "n1", "a")
	named := []int{s.readNode(harness.ReplicaRead, "n2", "a"), s.readNode(harness.ReplicaRead, "n3", "b")}
	s.readNode(harness.ReplicaRead, "n1", "b")
	s.readNode(harness.ReplicaRead, "n2", "b")
	s.readNode(harness.ReplicaRead, "n3", "c")

	var got []string
	for _, r := range s.withTable(harness.Anomaly{Ops: named}).Table.Rows {
		got = append(got, r.Nodes+": "+r.Result)
	}
	if diff := cmp.Diff([]string{"n2: a", "n3: b", "n1 n2: b", "n3: c"}, got); diff != "" {
		t.Errorf("rows (-want +got):\n%s", diff)
	}
}

func TestTableSaysIfARestartedNodeWasDownAgain(t *testing.T) {
	for _, c := range []struct {
		node       harness.NodeID
		exitsAfter time.Duration // the kill
		serves     bool
		want       string
	}{
		{"n1", time.Second / 4, true, "n1 had crashed after the restart"},
		{"n1", time.Second, true, "n1 had restarted"},
		{"n2", time.Second / 4, true, "n1 had restarted"},
		{"n2", time.Second / 4, false, "the run stopped waiting for the restart of n1"},
	} {
		var s script
		lost := s.put("a")
		s.kill()
		s.faults[0].Evidence.Probes = []harness.Probe{{When: "after", Want: true, Got: c.serves}}
		exit := crash.Incident{Type: crash.Exit, At: s.now + c.exitsAfter}
		missed := s.get()
		for _, line := range crash.HistoryLines(c.node, crash.NodeObservation{}, []crash.Incident{exit}) {
			line.Index = len(s.lines)
			s.lines = append(s.lines, line)
		}

		got := strings.Join(evidence.Explain(s.withTable(harness.Anomaly{Ops: []int{lost, missed}})), "\n")
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: got\n%s", c, got)
		}
	}
}
