package launch_test

import (
	"bytes"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/launch"
	"cartwheel/harness/search/replay"
	"cartwheel/harness/suite"
)

func TestSettleDoesNotChangeAReferenceRun(t *testing.T) {
	history := func(settle time.Duration) []byte {
		var journal bytes.Buffer
		k := suite.Config{Cluster: "sim", Nemesis: "partition,kill", Seed: 7, Rate: 30}
		k.Pace.Settle = settle
		if _, err := run(t.Context(), k, launch.Env{Journal: &journal}); err != nil {
			t.Fatal(err)
		}
		return journal.Bytes()
	}
	if d := replay.Difference(history(0), history(time.Minute)); d != "" {
		t.Errorf("with --settle the history differs in %s", d)
	}
}

func TestOnlyRunsThatASimulationCanRepeatAreShrunkInIt(t *testing.T) {
	faults := func(f ...harness.Fault) []harness.Fault { return f }
	for _, c := range []struct {
		plan harness.Plan
		want bool
	}{
		{harness.Plan{Nemesis: "kill,disk", Schedule: faults(harness.Fault{Kind: "kill"})}, true},
		{harness.Plan{Nemesis: "power", Schedule: faults(harness.Fault{Kind: "power"})}, false},
		{harness.Plan{Nemesis: "kill,power", Schedule: faults(harness.Fault{Kind: "kill"})}, false},
		{harness.Plan{Nemesis: "kill=one+delete"}, false},
		{harness.Plan{Nemesis: "./fault.sh"}, false},
		{harness.Plan{Nemesis: "kill", Schedule: faults(harness.Fault{Kind: "kill", Upgrade: true})}, false},
		{harness.Plan{Nemesis: "kill", Terms: harness.Terms{Model: harness.EventuallyOne}}, false},
	} {
		if got := launch.CanSimulate(c.plan); got != c.want {
			t.Errorf("%+v: simulated %t, want %t", c.plan, got, c.want)
		}
	}
}
