package hunt

import (
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/runner/monitor"
)

func TestClustersFollowTheRoomOnTheMachine(t *testing.T) {
	c := clusterLimit{now: 1, most: 4}
	var usage monitor.MachineUsage
	for i, step := range []struct {
		idle, gigabytes uint64
		isSpoiled       bool
		want            int
	}{
		{idle: 90, gigabytes: 20, want: 1}, // the first measurement only begins an interval
		{idle: 30, gigabytes: 20, want: 1},
		{idle: 40, gigabytes: 20, want: 2},
		{idle: 90, gigabytes: 2, want: 2},
		{idle: 15, gigabytes: 20, want: 2},
		{idle: 25, gigabytes: 20, want: 3},
		{idle: 0, gigabytes: 20, isSpoiled: true, want: 2},
		{idle: 90, gigabytes: 20, want: 2},
	} {
		usage = monitor.MachineUsage{
			Idle: usage.Idle + step.idle, Total: usage.Total + 100, AvailableBytes: step.gigabytes << 30,
		}
		if c.adjust(usage); step.isSpoiled {
			c.lower()
		}
		if c.now != step.want {
			t.Errorf("step %d: got %d clusters, want %d", i, c.now, step.want)
		}
	}
}

func TestOnlyLightRoundsOfOneSortShareTheMachine(t *testing.T) {
	episode, replay := round{Purpose: forEpisode}, round{Purpose: forComparison}
	for name, c := range map[string]struct {
		a, b round
		want bool
	}{
		"two episodes":       {episode, episode, true},
		"a control run":      {episode, round{Purpose: forControl}, true},
		"two replays":        {replay, replay, true},
		"search and replay":  {episode, replay, false},
		"a heavy load":       {episode, round{Purpose: forSearch, Rate: saturatingRate}, false},
		"a repeat":           {episode, round{Purpose: forEpisode, Limit: "it had no verdict"}, false},
		"shrinking and more": {episode, round{Purpose: forShrinking}, false},
	} {
		if c.a.mayRunBeside(c.b) != c.want || c.b.mayRunBeside(c.a) != c.want {
			t.Errorf("%s: got the opposite of %t", name, c.want)
		}
	}
}

func TestRunThatOtherClustersHaveSpoiledIsRepeatedAloneEvenAfterTheBudget(t *testing.T) {
	h := newHuntWithLog(t, engine.Test{})
	h.clusters.limit, h.log.Part.Plan.Budget = clusterLimit{now: 3, most: 4}, 1

	r := searchRoundWith("pause=one")
	r.Purpose, r.Episode = forEpisode, "pause"
	a := endedAttempt(r, harness.Unknown)
	a.ranBesideOtherCluster = true
	a.observer.overloaded.Store(true)
	h.finishAttempt(t.Context(), a)

	repeat, ok := h.planner.next(forever, nil)
	if !ok || repeat.Episode != "pause" || repeat.mayRunBeside(r) || h.clusters.limit.now != 2 {
		t.Errorf("got %+v, %t, and %d clusters; want the episode alone, and 2", repeat, ok, h.clusters.limit.now)
	}
}
