package hunt

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/nemesis/episode"
)

// plannerWithEpisodes returns the planner of a store that has episodes on five nodes.
func plannerWithEpisodes(user engine.Test, earlier persistentState) *planner {
	o := sampleStores()["ring"]
	o.EpisodeWorkloads, o.DataNodes = []string{"scan", "delete", "register"}, engine.NodeNames(5)
	return newTestPlanner(o, user, 0, earlier)
}

func (p *planner) passEpisodes(count int) (names []string) {
	for len(names) < count {
		if r := p.passSeed(); r.isEpisode() {
			names = append(names, r.Episode)
		}
	}
	return names
}

func TestEpisodesGoOnWhereEarlierHuntsHaveEnded(t *testing.T) {
	first := plannerWithEpisodes(engine.Test{}, persistentState{})
	got := first.passEpisodes(3)
	got = append(got, plannerWithEpisodes(engine.Test{}, persistentState{Planned: first.tried}).passEpisodes(2)...)

	if want := plannerWithEpisodes(engine.Test{}, persistentState{}).passEpisodes(5); !slices.Equal(got, want) {
		t.Errorf("got the episodes %q in two hunts, want those of one: %q", got, want)
	}
}

func TestEpisodesOfADisklessStoreKillNoSecondNode(t *testing.T) {
	for _, diskless := range []bool{false, true} {
		p := plannerWithEpisodes(engine.Test{}, persistentState{})
		p.offer.Diskless = diskless
		has := func(name string) bool {
			return slices.ContainsFunc(p.possibleEpisodes(), func(e episode.Episode) bool { return e.Name == name })
		}
		if !has("kill.returns") || has("kill.moves") == diskless {
			t.Errorf("diskless: %t; has kill.returns: %t, has kill.moves: %t; want kill.moves only with disks",
				diskless, has("kill.returns"), has("kill.moves"))
		}
	}
}

func TestPartsOfAHuntRunDifferentEpisodes(t *testing.T) {
	seen := map[string]bool{}
	for part := range 3 {
		p := plannerWithEpisodes(engine.Test{Episode: allEpisodes}, persistentState{})
		p.part.Plan.Parts, p.part.Number = 3, part
		for _, name := range p.passEpisodes(10) {
			seen[name] = true
		}
	}

	if len(seen) != 30 {
		t.Errorf("got %d different episodes, want 30", len(seen))
	}
}

func TestEpisodesWithTheFaultsOfAKnownFailureComeLast(t *testing.T) {
	p := plannerWithEpisodes(engine.Test{Episode: allEpisodes}, persistentState{})
	p.known.Failures = map[string]string{"lost-write under power": "it does not sync"}
	if got := strings.Join(p.passEpisodes(30), " "); strings.Contains(got, "power") {
		t.Errorf("got %s, want no power loss", got)
	}
}

func TestEpisodesHaveOnlyTheFaultsOfTheHunt(t *testing.T) {
	p := plannerWithEpisodes(engine.Test{}, persistentState{})
	_, p.offer.Faults = splitFaultChoices(p.offer.Faults, "clock", "kill=all")

	all := p.possibleEpisodes()
	for _, e := range all {
		for _, f := range parseFaultList(e.Nemesis()) {
			if f.kind == "clock" || f.name == "wipe" || f.String() == "kill=all" {
				t.Errorf("%s has %v", e.Name, f)
			}
		}
	}
	if len(all) < 100 {
		t.Errorf("got %d episodes, want all the others", len(all))
	}
}

func TestHuntWithOneClusterGivesEpisodesAShareOfItsTime(t *testing.T) {
	p := plannerWithEpisodes(engine.Test{}, persistentState{})
	p.part.Plan.Budget = 20 * time.Minute

	var spent time.Duration
	for r, ok := p.next(0, nil); ok; r, ok = p.next(p.elapsed, nil) {
		if p.recordValidRound(r, 5*time.Second); r.isEpisode() {
			spent += r.Time + 5*time.Second
		}
	}

	if share := float64(spent) / float64(p.elapsed); share < 0.35 || share > 0.5 {
		t.Errorf("episodes have %.2f of the time, want about 0.4", share)
	}
}

func TestEpisodeChoiceNeedsAPossibleEpisode(t *testing.T) {
	for _, c := range []struct {
		user engine.Test
		isOK bool
	}{
		{engine.Test{Time: time.Minute}, true},
		{engine.Test{Episode: allEpisodes}, true},
		{engine.Test{Episode: "pause"}, true},
		{engine.Test{Episode: "pasue"}, false},
		{engine.Test{Episode: "wipe-side"}, false},
		{engine.Test{Episode: allEpisodes, Time: time.Minute}, false},
	} {
		err := plannerWithEpisodes(c.user, persistentState{}).checkEpisodeChoice()
		if (err == nil) != c.isOK || err != nil && !errors.Is(err, engine.ErrInvalid) {
			t.Errorf("--episode %q --time %v: got %v, want no error: %t", c.user.Episode, c.user.Time, err, c.isOK)
		}
	}
}

// The faulty store drops writes in the second partition, and in all later ones.
func TestHuntOfEpisodesFindsABugAndRepeatsItTheNextNight(t *testing.T) {
	for isFaulty, want := range map[bool]harness.Verdict{false: harness.Valid, true: harness.Invalid} {
		synctest.Test(t, func(t *testing.T) {
			s := newFakeStore()
			var firstCut *time.Time
			s.drops = func(string) bool {
				cutAt := s.cutAt.Load()
				if firstCut == nil {
					firstCut = cutAt
				}
				return isFaulty && cutAt != nil && cutAt != firstCut
			}

			h := &Hunt{StateFile: filepath.Join(t.TempDir(), "state.json")}
			h.Job.Episode, h.Job.Rate = allEpisodes, 200
			r, out := s.hunt(t, h, "partition,kill", 2)

			hasFirst := func(row result.Row) bool { return row.Name == "partition.returns" && (row.Invalid > 0) == isFaulty }
			if rows := r.EpisodeRows(); r.Verdict != want || len(rows) != 2 || !slices.ContainsFunc(rows, hasFirst) {
				t.Fatalf("got %s with %v, want %s with two episodes\n%s", r.Verdict, rows, want, out)
			}

			next := &Hunt{StateFile: h.StateFile}
			next.Job.Rate = 200
			_, out = s.hunt(t, next, "partition,kill", 2)
			if repeats := strings.Contains(out, "episode partition.returns, which repeats"); repeats != isFaulty {
				t.Errorf("the next hunt repeats the episode: %t, want %t\n%s", repeats, isFaulty, out)
			}
		})
	}
}
