package engine

import (
	"cmp"
	"strings"

	"cartwheel/harness"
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

	var p Problems
	refuse := func(flag string, isSet bool) {
		p.Require(!isSet, "the episode %s has its own faults and requests: remove %s", e.Name, flag)
	}
	refuse("--fault-time", t.FaultTime != 0)
	refuse("--gap-time", t.GapTime != 0)
	refuse("--overlap", t.Overlap != "")
	refuse("--upgrade-from", t.UpgradeFrom != "")
	refuse("--keys", t.Keys != 0)
	refuse("--writes", t.Writes != 0)

	if !hasFaults && t.Schedule == "" {
		refuse("--nemesis", t.Nemesis != "" && t.Nemesis != e.Nemesis())
		refuse("--time", t.Time != 0 && t.Time != e.Length())
	}

	t.Name, t.Nemesis, t.Time = cmp.Or(t.Name, e.Name), cmp.Or(t.Nemesis, e.Nemesis()), cmp.Or(t.Time, e.Length())
	return &e, p.Err()
}

// adaptToEpisode removes from a workload what needs a steady load. It returns an error if the workload
// or the nodes that hold data rule out an episode.
func adaptToEpisode(w *harness.Workload, dataNodes []harness.NodeID, store StoreInfo) error {
	w.Terms.Availability, w.KeyIdleTime = "", 0

	var p Problems
	p.Require(w.RoundsGenerator != nil, "the workload %s has no episodes: remove --workload, or choose among %s",
		w.Name, strings.Join(store.ScriptWorkloads, ", "))
	p.Require(len(dataNodes) >= episode.NodesMin, "an episode needs %d nodes that hold data, and the cluster has %d",
		episode.NodesMin, len(dataNodes))
	return p.Err()
}
