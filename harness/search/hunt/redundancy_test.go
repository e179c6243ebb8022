package hunt

import (
	"testing"

	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/nemesis/episode"
)

func TestCheckOfRedundancyUsesOnlyWhatTheStoreAllows(t *testing.T) {
	pause := launch.FaultChoice{Kind: "pause", Names: []string{"one"}}
	kill := launch.FaultChoice{Kind: "kill", Names: []string{"all"}}

	for name, tt := range map[string]struct {
		change func(*launch.Offer)
		want   string
	}{
		"all faults":       {func(*launch.Offer) {}, episode.Redundancy},
		"no kills":         {func(o *launch.Offer) { o.Faults = o.Faults[:1] }, episode.RedundancyWithoutRestart},
		"no disks":         {func(o *launch.Offer) { o.Diskless = true }, episode.RedundancyWithoutRestart},
		"no pauses":        {func(o *launch.Offer) { o.Faults = o.Faults[1:] }, ""},
		"no availability":  {func(o *launch.Offer) { o.Availability = "none" }, ""},
		"an older cluster": {func(o *launch.Offer) { o.StartsNodes = false }, ""},
	} {
		p := plannerWithEpisodes(engine.Test{}, persistentState{})
		p.offer.StartsNodes, p.offer.Faults = true, []launch.FaultChoice{pause, kill}
		tt.change(&p.offer)

		if e, ok := p.redundancyEpisode(); ok != (tt.want != "") || ok && e.Name != tt.want {
			t.Errorf("%s: got %q, %t; want %q", name, e.Name, ok, tt.want)
		}
	}
}
