package realnodes

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/suite"
	"cartwheel/internal/engine"
	"cartwheel/internal/search/failure"
	"cartwheel/internal/search/repro"
)

func TestOldFailuresComeFirstAndThenWhatWasTriedLeast(t *testing.T) {
	o := offer(true)
	or := newOrder(o, failure.Known{}, state{Rounds: 9, Tried: map[string]int{
		"fault partition": 5, "fault kill": 4, "fault clock": 2, "fault disk": 1,
		"workload register": 3, "workload unique": 3, "workload delete": 3,
	}})
	or.old = []round{{Knobs: suite.Knobs{Workload: "set", Nemesis: "kill"}}}
	for n, want := range []string{"set kill", "bank pause", "unique disk"} {
		if r := or.round(o, suite.Knobs{}, uint64(n), 7); r.Workload+" "+r.Nemesis != want {
			t.Errorf("round %d is %s, want %s", n, r.describe(r.Workload), want)
		}
	}
}

func TestAFaultWithAKnownFailureIsRareAndAlone(t *testing.T) {
	o, kills := offer(true), 0
	or := newOrder(o, failure.Known{Failures: map[string]string{"a under kill": "r"}}, state{})
	for n := range uint64(200) {
		if r := or.round(o, suite.Knobs{}, n, n); strings.Contains(r.Nemesis, "kill") {
			kills++
			if strings.Contains(r.Nemesis, ",") {
				t.Errorf("round %d has %s", n, r.Nemesis)
			}
		}
	}
	if kills != 200/knownEvery {
		t.Errorf("%d rounds have kills", kills)
	}
}

func TestExcludingPowerAlsoExcludesItAtCrashPoints(t *testing.T) {
	var h Hunt
	h.Knobs.Nemesis = "all,-power,-kill=all"
	h.offer.Faults = []suite.FaultChoice{
		{Kind: "power"},
		{Kind: "pause"},
		{Kind: "kill", Names: []string{"one", "all"}},
		{Kind: "crash", Names: []string{"call", "power", "power-all"}},
	}
	if err := h.readKnown(); err != nil {
		t.Fatal(err)
	}
	const want = "[{pause [] false} {kill [one] true} {crash [call] true}]"
	if err := h.exclude(); err != nil || fmt.Sprint(h.offer.Faults) != want {
		t.Errorf("got %v, %v", h.offer.Faults, err)
	}
}

func TestAnOldFailureKeepsItsLoadButRunsNothingOfItsOwn(t *testing.T) {
	h, file := Hunt{offer: offer(true)}, filepath.Join(t.TempDir(), "faults.json")
	h.Knobs.Target = "etcd"
	old := repro.Run{Test: engine.Test{
		Where: harness.Where{Client: "./other"}, Workload: "unique", Time: time.Minute, Rate: 900,
		Writes: 90, OpsUntil: 7,
	}}
	r, err := h.oldRound(old, file)
	if err != nil || r.Client != "" || r.Rate != 900 || r.OpsUntil != 7 ||
		r.Flags != "availability=none&writes=90" {
		t.Errorf("got %+v, %v", r, err)
	}
	for _, bad := range []repro.Run{
		{Test: engine.Test{Workload: "./other"}},
		{Test: old.Test, Faults: []harness.Fault{{Kind: "script", Name: "./other"}}},
		{Test: old.Test, Faults: []harness.Fault{{Kind: "clock", Name: "strobe"}}},
	} {
		if _, err := h.oldRound(bad, file); !strings.Contains(fmt.Sprint(err), "this hunt has no") {
			t.Errorf("%+v: %v", bad, err)
		}
	}
}
