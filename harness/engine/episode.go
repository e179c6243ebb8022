package engine

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness/checker/redundancy"
	"cartwheel/harness/checker/uptime"
	"cartwheel/nemesis/episode"
)

// useEpisode returns the test's episode, or nil. It gives the test the faults and the time of that
// episode, unless the run replays a schedule.
func (t *Test) useEpisode(hasFaults bool) (*episode.Episode, error) {
	if t.Episode == "" {
		return nil, nil
	}
	e, err := episode.Find(t.Episode)
	if err != nil {
		return nil, Invalidf("%w", err)
	}

	conflicts := t.FlagsThatExcludeEpisodes()
	if !hasFaults && t.Schedule == "" {
		conflicts = append(conflicts, flagsThatAreSet(map[string]bool{
			"--nemesis": t.Nemesis != "" && t.Nemesis != e.Nemesis(),
			"--time":    t.Time != 0 && t.Time != e.Length(),
		})...)
	}
	if len(conflicts) > 0 {
		return nil, Invalidf("the episode %s has its own faults and requests: remove %s",
			e.Name, strings.Join(conflicts, ", "))
	}

	t.Name, t.Time = cmp.Or(t.Name, e.Name), cmp.Or(t.Time, e.Length())
	if t.Schedule == "" {
		t.Nemesis = cmp.Or(t.Nemesis, e.Nemesis())
	} else {
		t.Nemesis = cmp.Or(t.Nemesis, NoNemesis) // the schedule adds its kinds
	}
	return &e, nil
}

// FlagsThatExcludeEpisodes returns the flags of the test that shape its faults or its requests in a way
// that no episode allows.
func (t Test) FlagsThatExcludeEpisodes() []string {
	return flagsThatAreSet(map[string]bool{
		"--fault-time":   t.FaultTime != 0,
		"--gap-time":     t.GapTime != 0,
		"--overlap":      t.Overlap != "",
		"--upgrade-from": t.UpgradeFrom != "",
		"--keys":         t.Keys != 0,
		"--writes":       t.Writes != 0,
	})
}

func flagsThatAreSet(isSet map[string]bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(isSet)), func(flag string) bool { return !isSet[flag] })
}

// latencyEpisodeRate is the default rate of an episode if the store claims a latency. Without a
// limit, requests would mostly wait for each other.
const latencyEpisodeRate = 200

// adaptToEpisode removes from a workload what needs a steady load. It returns an error if the workload
// or the nodes that hold data rule out an episode.
func (p *preparation) adaptToEpisode() error {
	w, store, dataNodes := &p.workload, p.info, episode.DataNodes(p.Nodes, p.Layout)
	isClaimed := redundancy.IsClaimed(w.Terms.Availability, p.Nodes, p.Layout)
	w.KeyIdleTime = 0
	if p.episode.ChecksRedundancy() { // its own checker reports the outages
		w.Terms.Availability, w.Terms.ToleratesOneAway, w.Events = "none", isClaimed, nil
	}
	if claim, _ := uptime.Parse(w.Terms.Availability); claim.LimitsLatency() {
		p.Test.Rate = cmp.Or(p.Test.Rate, latencyEpisodeRate)
	}

	var problems Problems
	problems.Require(w.RoundsGenerator != nil, "the workload %s has no episodes: remove --workload, or choose among %s",
		w.Name, strings.Join(store.ScriptWorkloads, ", "))
	problems.Require(len(dataNodes) >= episode.NodesMin,
		"an episode needs %d nodes that hold data, and the cluster has %d", episode.NodesMin, len(dataNodes))
	return problems.Err()
}
