package availability

import (
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/history/timeline"
)

type (
	nodes      = []harness.NodeID
	conditions = map[harness.NodeID]harness.Condition
)

// checkIntervention checks requests to three nodes during an intervention, which lasts from 1 s to
// 9 s.
func checkIntervention(t *testing.T, in harness.Intervention, impaired conditions, requests string) harness.Finding {
	t.Helper()

	h := checkertest.History(t, `
		0 put x old ok sees=old token=floor node=n1
		fault f1 inject operator intervention at=1s
		`+requests+`
		fault f1 heal at=9s`)
	for _, op := range h {
		if op.Fault != nil && op.Evidence != nil {
			op.Fault.Intervention, op.Evidence.Impaired = &in, impaired
		}
	}

	return checker{}.WithPlan(harness.Plan{
		Backend: "sim", Nodes: nodes{"n1", "n2", "n3"},
		Read: harness.ReadOptions{R: 2}, Write: harness.WriteOptions{W: 2},
	}).Check(t.Context(), h)
}

func TestAvailabilityDuringIntervention(t *testing.T) {
	const (
		put        = "0 put x new ok sees=old,new token=t node=n1 at=4s\n"
		failedGet  = put + "1 get y fail node=n1 at=6s"
		failedPut  = put + "1 put y v fail node=n1 at=6s"
		failedPuts = failedPut + "\n1 put y w fail node=n1"
		session    = put + "1 get x ctx=floor fail node=n1 at=6s"
	)
	oneDown, oneFull := harness.Intervention{Down: nodes{"n3"}}, harness.Intervention{Full: nodes{"n3"}}
	noneIntact := conditions{"n1": harness.Refilling, "n2": harness.Fenced}

	for _, c := range []struct {
		name         string
		intervention harness.Intervention
		impaired     conditions
		requests     string
		want         string // the kind of anomaly; empty: valid
	}{
		{"a read with a refilling node", oneDown, conditions{"n2": harness.Refilling}, failedGet, Unavailable},
		{"a read with a fenced and an intact node", oneDown, conditions{"n2": harness.Fenced}, failedGet, Unavailable},
		{"a read with no intact node", oneDown, noneIntact, failedGet, ""},
		{"a put with no intact node", oneDown, noneIntact, failedPut, Unavailable},
		{"a put before the nodes have noticed", oneDown, nil, "1 put y v fail node=n1 at=2s\n" + put, ""},
		{"a put through a node that is down", oneDown, nil, put + "1 put y v fail node=n3", ""},
		{"the put that reveals a full disk", oneFull, nil, failedPut, ""},
		{"a further put", oneFull, nil, failedPuts, Unavailable},

		{"a session with all nodes", harness.Intervention{}, nil, session, Unavailable},
		{"a session with one old disk", harness.Intervention{Wipe: nodes{"n1", "n2"}}, nil, session, Unavailable},
		{"a session with only new disks", harness.Intervention{Wipe: nodes{"n1", "n2", "n3"}}, nil, session, ""},
		{"a session with a node down", oneDown, nil, session, ""},

		{"a read that returns a write", oneFull, nil, put + "1 get x ok sees=old,new node=n2 at=6s", ""},
		{"a read that lacks a write", oneFull, nil, put + "1 get x ok sees=old node=n2 at=6s", HiddenWrite},
		{"a read that lacks a recent write", oneFull, nil, put + "1 get x ok sees=old node=n2 at=4.5s", ""},
		{"a read that lacks an earlier write", oneFull, nil, "1 get x ok node=n2 at=6s", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, kind := checkIntervention(t, c.intervention, c.impaired, c.requests), ""
			if len(got.Anomalies) > 0 {
				kind = got.Anomalies[0].Kind
			}
			if kind != c.want || (got.Verdict == harness.Valid) != (c.want == "") {
				t.Errorf("got %s with the anomaly %q, want the anomaly %q: %s", got.Verdict, kind, c.want, got.Summary)
			}
		})
	}
}

func TestIntactOwnerMustHaveBeenLeft(t *testing.T) {
	wipe := func(n harness.NodeID, down nodes, impaired conditions) timeline.Window {
		in := &harness.Intervention{Wipe: nodes{n}, Down: down}
		return timeline.Window{Fault: harness.Fault{Intervention: in}, Impaired: impaired}
	}
	twoImpaired := conditions{"n1": harness.Refilling, "n3": harness.Fenced}

	for _, c := range []struct {
		name    string
		earlier []timeline.Window
		want    bool
	}{
		{"the others were refilled", []timeline.Window{wipe("n1", nil, nil), wipe("n3", nil, nil)}, true},
		{"the others were impaired", []timeline.Window{wipe("n1", nil, twoImpaired)}, false},
		{"they could not know", []timeline.Window{wipe("n1", nodes{"n2"}, nil), wipe("n3", nodes{"n2"}, nil)}, false},
	} {
		last := wipe("n2", nil, nil)
		m := &availabilityModel{timeline: &timeline.Timeline{Windows: append(c.earlier, last)}}
		if got := m.hadIntactOwnerUntil(last); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

func TestNodeHasTimeToLearnMembers(t *testing.T) {
	lost := timeline.Window{
		Fault: harness.Fault{Intervention: &harness.Intervention{}}, Impaired: conditions{"n2": harness.NotServing},
	}
	next := timeline.Window{From: 10 * time.Second}
	m := &availabilityModel{timeline: &timeline.Timeline{Windows: []timeline.Window{lost, next}}}

	for at, want := range map[time.Duration]bool{13 * time.Second: true, 17 * time.Second: false} {
		if got := m.mayStillBeLearningMembers(calls.Call{Inv: &harness.Op{Time: at}}, next); got != want {
			t.Errorf("at %v: got %t, want %t", at, got, want)
		}
	}
}

func TestNodeLearnsNoMembersWhileItIsDown(t *testing.T) {
	lost := timeline.Window{
		Fault: harness.Fault{Intervention: &harness.Intervention{}}, Impaired: conditions{"n2": harness.NotServing},
	}
	next, request := timeline.Window{From: 10 * time.Second}, calls.Call{Inv: &harness.Op{Time: 13 * time.Second}}

	for down, want := range map[harness.NodeID]bool{"n2": true, "n3": false} {
		between := timeline.Window{From: time.Second}
		between.Fault.Intervention = &harness.Intervention{Down: nodes{down}}
		m := &availabilityModel{timeline: &timeline.Timeline{Windows: []timeline.Window{lost, between, next}}}
		if got := m.mayStillBeLearningMembers(request, next); got != want {
			t.Errorf("with %s down in between: got %t, want %t", down, got, want)
		}
	}
}

func TestAvailabilityIsUnknownIfNoRequestHadToBeServed(t *testing.T) {
	got := checkIntervention(t, harness.Intervention{Down: nodes{"n3"}}, conditions{"n2": harness.NotServing},
		"1 put y v fail node=n1 at=6s")
	if got.Verdict != harness.Unknown {
		t.Errorf("got %s (%s), want unknown", got.Verdict, got.Summary)
	}
}
