package schedule

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"cartwheel/harness"
)

var five = []harness.NodeID{"n1", "n2", "n3", "n4", "n5"}

func pauseMaker(name string, least int) Maker {
	return Maker{Kind: "pause", Name: name, Nodes: least, Make: func(
		r *rand.Rand, nodes []harness.NodeID,
	) harness.Fault {
		return harness.Fault{Nodes: []harness.NodeID{nodes[r.IntN(len(nodes))]}}
	}}
}

var makers = []Maker{pauseMaker("a", 1), pauseMaker("b", 1), pauseMaker("c", 1), pauseMaker("big", 9)}

// A schedule has a fault-free head and tail, keeps durations and gaps within their limits, is
// valid, and is the same for the same seed.
func TestDrawRespectsItsTiming(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		span := time.Duration(rapid.Int64Range(int64(11*time.Second), int64(5*time.Minute)).Draw(t, "span"))
		seed := rapid.Uint64().Draw(t, "seed")
		fs := Draw(rand.New(rand.NewPCG(seed, 0)), five, span, Timing{}, makers)
		if len(fs) == 0 {
			t.Fatalf("no fault in %v", span)
		}
		if err := Validate(fs, five, span); err != nil {
			t.Fatal(err)
		}

		last := time.Duration(0)
		for i, f := range fs {
			gap, lasts := f.Start-last, f.Stop-f.Start
			if i == 0 && gap != 2*time.Second || i > 0 && (gap < 2*time.Second || gap >= 4*time.Second) {
				t.Fatalf("%s: gap %v, want 2s at first and then 2s to 4s", f.ID, gap)
			}
			if lasts < 3*time.Second || lasts >= 6*time.Second {
				t.Fatalf("%s lasts %v, want 3s to 6s", f.ID, lasts)
			}
			last = f.Stop
		}

		if tail := span - last; tail < 3*time.Second || tail >= (3+4+3)*time.Second {
			t.Fatalf("tail of %v in %v: %d faults", tail, span, len(fs))
		}

		again := Draw(rand.New(rand.NewPCG(seed, 0)), five, span, Timing{}, makers)
		if diff := cmp.Diff(fs, again); diff != "" {
			t.Fatalf("second schedule with the same seed (-want +got):\n%s", diff)
		}
	})
}

func TestEveryMakerTakesItsTurn(t *testing.T) {
	for seed := range uint64(50) {
		fs := Draw(rand.New(rand.NewPCG(seed, 0)), five, 2*time.Minute, Timing{}, makers)
		for i := 0; i+3 <= len(fs); i += 3 {
			round := map[string]bool{fs[i].Name: true, fs[i+1].Name: true, fs[i+2].Name: true}
			if len(round) != 3 || round["big"] {
				t.Fatalf("seed %d: faults %d to %d are %v, want a, b and c", seed, i+1, i+3, round)
			}
		}
	}
}

func TestShortSpanStillHasAFault(t *testing.T) {
	for _, span := range []time.Duration{10 * time.Second, 5 * time.Second, time.Second} {
		for seed := range uint64(50) {
			fs := Draw(rand.New(rand.NewPCG(seed, 0)), five, span, Timing{}, makers)
			if len(fs) == 0 {
				t.Fatalf("%v: no fault", span)
			}
			if err := Validate(fs, five, span); err != nil {
				t.Fatal(err)
			}
		}
	}
	if fs := Draw(rand.New(rand.NewPCG(1, 0)), five, time.Minute, Timing{}, makers[3:]); fs != nil {
		t.Fatalf("a maker for 9 nodes struck 5: %v", fs)
	}
}

func TestMergeOrdersByTimeAndRenumbers(t *testing.T) {
	got := Merge([]harness.Fault{{ID: "f1", Start: 5}, {ID: "f2", Start: 9}}, []harness.Fault{{ID: "f1", Start: 7}})
	if len(got) != 3 || got[1].Start != 7 || got[0].ID != "f1" || got[1].ID != "f2" || got[2].ID != "f3" {
		t.Fatalf("got %+v, want f1 to f3, with f2 starting at 7ns", got)
	}
}

func TestDecodeInvertsEncode(t *testing.T) {
	want := Draw(rand.New(rand.NewPCG(1, 0)), five, time.Minute, Timing{}, makers)
	want[0].Links = []harness.Link{{From: "n1", To: "n2"}}
	want[0].Signal = "TERM"
	want[0].Shape = &harness.Shape{Delay: time.Second, Loss: 0.1}
	want[0].Skew = &harness.Skew{Drift: -1}
	want[0].Disk = &harness.DiskFault{Full: true}
	want[0].Spare = "n6"
	want[0].Role = &harness.Role{Name: harness.Replicas, Key: "k", Count: 2}

	data, err := Encode(want)
	if err != nil {
		t.Fatal(err)
	}

	got, err := Decode(data)
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Fatalf("decoded schedule, error %v (-want +got):\n%s", err, diff)
	}

	plain, err := json.Marshal(want) // the encoding of other files in a run's folder
	if err != nil {
		t.Fatal(err)
	}
	if got, err := Decode(plain); err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("plain JSON: got %v, %v; want %v", got, err, want)
	}
	if data, err := Encode(nil); err != nil || string(data) != "[]\n" {
		t.Fatalf("encode nothing: %q, %v; want an empty list", data, err)
	}
}

func TestDecodeAcceptsHandWrittenSchedules(t *testing.T) {
	got, err := Decode([]byte(`[
	  {"id": "late", "kind": "pause", "name": "one", "start": "1m2.5s", "stop": 90000000000, "nodes": ["n1"]},
	  {"id": "soon", "kind": "pause", "name": "one", "start": "250ms", "stop": "3s", "nodes": ["n2"]}]`))
	if marked, err := Decode([]byte("\uFEFF[]\r\n")); err != nil || len(marked) > 0 {
		t.Errorf("a list that an editor has marked: %v, %v", marked, err)
	}
	if err != nil || len(got) != 2 {
		t.Fatalf("got %v, %v; want 2 faults", got, err)
	}
	if got[0].ID != "soon" || got[0].Start != 250*time.Millisecond ||
		got[1].Start != 62500*time.Millisecond || got[1].Stop != 90*time.Second {
		t.Fatalf("got %+v, want \"soon\" at 250ms, and then a fault from 62.5s to 90s", got)
	}
}

func TestGroupsAreAnotherWayToSayLinks(t *testing.T) {
	got, err := Decode([]byte(`[{"id": "f1", "kind": "partition", "groups": [["n1", "n2"], ["n3"]]}]`))
	want := []harness.Link{
		{From: "n1", To: "n3"},
		{From: "n2", To: "n3"},
		{From: "n3", To: "n1"},
		{From: "n3", To: "n2"},
	}
	if err != nil || len(got) != 1 || !reflect.DeepEqual(got[0].Links, want) {
		t.Fatalf("got %+v, %v; want links %v", got, err, want)
	}

	both := `[{"id": "f1", "groups": [["n1"], ["n3"]], "links": [{"from": "n1", "to": "n3"}]}]`
	if _, err := Decode([]byte(both)); err == nil || !strings.Contains(err.Error(), "links and groups") {
		t.Errorf("links and groups: %v; want an error that names both", err)
	}
}

func TestDecodeNamesTheLine(t *testing.T) {
	for _, tt := range []struct{ name, in, want string }{
		{"not json", "[\n{\n\"id\": f1}]", "line 3"},
		{"misspelt field", "[\n{\"id\": \"f1\",\n \"strat\": 3}]", `line 3: there is no field "strat"`},
		{"wrong type", "[\n{\"id\": \"f1\",\n \"nodes\": \"n1\"}]", "line 3"},
		{"not a time", "[{\"start\": \"soon\"}]", `invalid duration "soon"`},
		{
			"not a time, far from the end",
			"[\n{\"start\": \"2 s\"},\n{\"start\": \"3s\"}\n]",
			`line 2: field "start": time: unknown unit " s"`,
		},
		{"more after the end", "[]\n[]", "after top-level value"},
		{"an object", "{}", "line 1"},
		{"null", "null", "want a list"},
		{"a field twice", `[{"stop": "1s", "stop": "2s"}]`, "duplicate"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if _, err := Decode([]byte(tt.in)); err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Fatalf("got %v, want %q", err, tt.want)
			}
		})
	}
}

func TestTimesInAnotherUnitAreRefused(t *testing.T) {
	for _, times := range []string{
		`"start": 1, "stop": 3`, `"start": 0, "stop": 3`, `"start": 1.5, "stop": 3.5`,
		`"start": 1000, "stop": 3000`, `"start": 1000000, "stop": 3000000`,
		`"start": 1, "stop": "3s"`, `"start": "1", "stop": "3"`, `"start": "1ns", "stop": "3ns"`,
		`"start": null, "stop": "3s"`, `"start": "1s", "stop": null`, `"start": 0, "stop": 1e30`,
		`"stop": "3s"`, `"start": "1s"`, `"name": "one"`,
	} {
		faults, err := Decode([]byte(`[{"id": "f1", "kind": "pause", "nodes": ["n1"], ` + times + `}]`))
		if err == nil {
			err = Validate(faults, five, time.Minute)
		}
		if err == nil || !strings.Contains(err.Error(), `nanoseconds, so write two seconds as "2s"`) {
			t.Errorf("%s: got %v, want a hint about units", times, err)
		}
	}

	got, err := Decode([]byte(`[{"start": 0, "stop": 1e7}]`))
	if err != nil || got[0].Stop != 10*time.Millisecond {
		t.Errorf("the shortest fault: got %v, %v; want it to stop at 10ms", got, err)
	}
}

func TestValidateReportsEachProblem(t *testing.T) {
	good := harness.Fault{ID: "f1", Kind: "pause", Start: 1, Stop: 2, Nodes: five[:1]}
	change := func(f func(*harness.Fault)) []harness.Fault {
		reportProblem := good
		f(&reportProblem)
		return []harness.Fault{reportProblem}
	}

	for _, tt := range []struct {
		name   string
		faults []harness.Fault
		want   string
	}{
		{"good", []harness.Fault{good}, ""},
		{"no id", change(func(f *harness.Fault) { f.ID = "" }), "fault number 1: it has no id"},
		{"id twice", []harness.Fault{good, good}, "fault f1: the id is taken"},
		{"no kind", change(func(f *harness.Fault) { f.Kind = "" }), "no kind"},
		{"too early", change(func(f *harness.Fault) { f.Start = -1 }), "before the load"},
		{"backwards", change(func(f *harness.Fault) { f.Stop = 1 }), "not after its start"},
		{"too late", change(func(f *harness.Fault) { f.Stop = time.Hour }), "after the load's end"},
		{"nothing", change(func(f *harness.Fault) { f.Nodes = nil }), "neither links nor nodes"},
		{"only a role", change(func(f *harness.Fault) {
			f.Nodes, f.Role = nil, &harness.Role{Name: "coordinator"}
		}), ""},
		{"only a machine to add", change(func(f *harness.Fault) {
			f.Nodes, f.Spare = nil, "n6"
		}), ""},
		{"adds what is there", change(func(f *harness.Fault) {
			f.Spare = "n2"
		}), `"n2" that it adds is one of the cluster`},
		{"unknown node", change(func(f *harness.Fault) {
			f.Nodes = []harness.NodeID{"n9"}
		}), `no node "n9"`},
		{"node twice", change(func(f *harness.Fault) {
			f.Nodes = []harness.NodeID{"n1", "n1"}
		}), "listed twice"},
		{"self link", change(func(f *harness.Fault) {
			f.Links = []harness.Link{{From: "n1", To: "n1"}}
		}), "to itself"},
		{"link twice", change(func(f *harness.Fault) {
			f.Links = []harness.Link{{From: "n1", To: "n2"}, {From: "n1", To: "n2"}}
		}), "listed twice"},
		{"unknown signal", change(func(f *harness.Fault) {
			f.Signal = "HUP"
		}), `signal "HUP": KILL or TERM`},
		{"a shape that cannot be", change(func(f *harness.Fault) {
			f.Shape = &harness.Shape{Loss: 2}
		}), "loss 2"},
		{"a skew that cannot be", change(func(f *harness.Fault) {
			f.Skew = &harness.Skew{Drift: -2}
		}), "drift -2"},
		{"a disk that cannot be", change(func(f *harness.Fault) {
			f.Disk = &harness.DiskFault{}
		}), "does nothing"},
		{"unknown link", change(func(f *harness.Fault) {
			f.Links = []harness.Link{{From: "n1", To: "n7"}}
		}), `no node "n7"`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			err := Validate(tt.faults, five, time.Minute)
			if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
				t.Fatalf("got %v, want %q", err, tt.want)
			}
		})
	}
}

// Gaps are never shorter than GapMin, and have the mean of their distribution.
func TestGapsFollowTheirDistribution(t *testing.T) {
	for gaps, want := range map[string]struct{ mean, most time.Duration }{
		"":              {3 * time.Second, 4 * time.Second},
		GapsUniform:     {3 * time.Second, 4 * time.Second},
		GapsFixed:       {2 * time.Second, 2 * time.Second},
		GapsExponential: {4 * time.Second, 0}, // no upper limit
	} {
		faults := Draw(rand.New(rand.NewPCG(1, 1)), []harness.NodeID{"n1"}, 4*time.Hour,
			Timing{Gaps: gaps}, []Maker{{Kind: "k", Name: "a", Make: func(*rand.Rand, []harness.NodeID) harness.Fault {
				return harness.Fault{}
			}}})

		var sum, most time.Duration
		for i, f := range faults[1:] {
			gap := f.Start - faults[i].Stop
			if gap < 2*time.Second {
				t.Fatalf("%q: a gap of %v, want at least 2s", gaps, gap)
			}
			sum, most = sum+gap, max(most, gap)
		}

		mean := sum / time.Duration(len(faults)-1)
		if off := mean - want.mean; off.Abs() > 200*time.Millisecond ||
			want.most > 0 && most > want.most || want.most == 0 && most < 8*time.Second {
			t.Errorf("%q: %d gaps of %v on average, %v at most; want %v, %v",
				gaps, len(faults)-1, mean, most, want.mean, want.most)
		}
	}
}

func TestAsRecordedUndoesTheChangesThatDidNotStay(t *testing.T) {
	got := AsRecorded([]harness.Fault{
		{Kind: "membership", Name: "join"},
		{Kind: "membership", Name: "leave", Then: harness.ChangeStays},
		{Kind: "kill", Name: "one"},
	})
	for i, want := range []harness.ChangeOutcome{harness.ChangeIsUndone, harness.ChangeStays, ""} {
		if got[i].Then != want {
			t.Errorf("%s: got %q, want %q", got[i].Name, got[i].Then, want)
		}
	}
}
