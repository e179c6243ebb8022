package episode

import (
	"crypto/sha256"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/finding/story"
	"cartwheel/nemesis/schedule"
)

func describeSteps(steps []Step) string {
	var words []string
	for _, s := range steps {
		switch f := s.Fault; s.Action {
		case Send:
			words = append(words, "requests")
		case AwaitDetection:
			words = append(words, "wait")
		case SendUntilEnd:
			words = append(words, "requests until the end")
		case AwaitTombstones:
			words = append(words, "wait for tombstones")
		case Inject:
			words = append(words, fmt.Sprintf("%s=%s %v", f.Kind, f.Name, f.Nodes)+story.With(" +", string(f.Spare)))
		case Heal:
			words = append(words, "heal "+f.Kind)
		}
	}
	return strings.Join(words, ", ")
}

func TestScriptOfTheFirstEpisodes(t *testing.T) {
	datadriven.RunTest(t, "testdata/first.txt", func(t *testing.T, d *datadriven.TestData) string {
		var nodes, count int
		d.ScanArgs(t, "nodes", &nodes)
		d.ScanArgs(t, "count", &count)

		all := All(nodes)
		text := fmt.Sprintln(len(all), "episodes")
		for _, e := range inOrder(all, count) {
			steps := e.Steps(e.Schedule(fake.New(nodes), Choices{Hooks: []string{"flush"}}))
			text += fmt.Sprintf("%s: %s\n  %s\n", e.Name, e.Sentence, describeSteps(steps))
		}
		return text
	})
}

func TestEveryEpisodeHasAValidScheduleOnAnyCluster(t *testing.T) {
	for size := NodesMin; size <= 8; size++ {
		c, sentences := fake.New(size), map[string]bool{}
		for seed, e := range All(size) {
			if err := schedule.Validate(e.Schedule(c, Choices{Seed: uint64(seed)}), c.Nodes(), e.Length()); err != nil {
				t.Errorf("%s on %d nodes: %v", e.Name, size, err)
			}
			if found, err := Find(e.Name); err != nil || found.Sentence != e.Sentence || sentences[e.Sentence] {
				t.Errorf("%s: got %q, %v; want a name and a sentence of its own", e.Name, found.Sentence, err)
			}
			sentences[e.Sentence] = true
		}
	}

	if got := All(NodesMin - 1); got != nil {
		t.Errorf("got %d episodes for a cluster without a minority, want none", len(got))
	}
}

// inOrder returns the first episodes that a hunt runs.
func inOrder(all []Episode, count int) (order []Episode) {
	candidates := make([]Candidate, len(all))
	for i, e := range all {
		candidates[i].Episode = e
	}

	for range count {
		next := Next(candidates, 0)
		i := slices.IndexFunc(all, func(e Episode) bool { return e.Name == next.Name })
		order, candidates[i].Runs, candidates[i].Turn = append(order, next), 1, 1
	}
	return order
}

func TestFirstEpisodesHaveEveryKindAndEveryFamily(t *testing.T) {
	variants, untriedKinds, untriedFamilies := map[string]variant{}, map[string]bool{}, map[string]bool{}
	for _, v := range possibleVariants() {
		variants[v.name()], untriedFamilies[v.second.family] = v, true
		for _, kind := range v.kinds() {
			untriedKinds[kind] = true
		}
	}
	delete(untriedFamilies, "") // that is no fault

	const mostTellingPairs = 3 // which may repeat a family before the others have had their turn
	for _, e := range inOrder(All(5), len(untriedFamilies)+mostTellingPairs) {
		for _, kind := range variants[e.Name].kinds() {
			delete(untriedKinds, kind)
		}
		delete(untriedFamilies, variants[e.Name].second.family)
	}
	if len(untriedKinds)+len(untriedFamilies) > 0 {
		t.Errorf("got no fault of the kinds %v, and no second one of %v", untriedKinds, untriedFamilies)
	}
}

// Stored runs name their episodes. The checksum is that of the names and steps in the release
// b0c447e.
func TestReleasedNamesKeepTheirSteps(t *testing.T) {
	names, err := os.ReadFile("testdata/released.txt")
	if err != nil {
		t.Fatal(err)
	}

	steps := sha256.New()
	for name := range strings.FieldsSeq(string(names)) {
		e, err := Find(name)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintln(steps, name, describeSteps(e.Steps(e.Schedule(fake.New(5), Choices{}))), e.Rounds())
	}
	if got, want := fmt.Sprintf("%.8x", steps.Sum(nil)), "f1587ad4becbd4de"; got != want {
		t.Errorf("got the checksum %s, want %s", got, want)
	}
}

func TestMinorityIsLeftWithoutOwnersOfAKey(t *testing.T) {
	e, _ := Find("partition.restart-side")
	for seed := range uint64(5) {
		for _, f := range e.Schedule(fake.New(5), Choices{Seed: seed, Owners: []harness.NodeID{"n1", "n3", "n4"}}) {
			if want := []harness.NodeID{"n2", "n5"}; !slices.Equal(f.Nodes, want) {
				t.Errorf("seed %d: the %s has the nodes %v, want %v", seed, f.Kind, f.Nodes, want)
			}
		}
	}
}

func TestStepsKeepTheirOrderWithoutAFault(t *testing.T) {
	e, _ := Find("partition.restart-side.quiet")
	got := describeSteps(e.Steps(e.Schedule(fake.New(5), Choices{Hooks: []string{"flush"}})[1:]))
	if want := "requests, requests, wait, requests, kill=minority [n1 n2], heal kill, wait"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestOnlyItsOwnFaultsGetTheSentenceOfAnEpisode(t *testing.T) {
	other, _ := Find("kill.clock-behind")
	otherFaults := other.Schedule(fake.New(5), Choices{Hooks: []string{"flush"}})
	for _, e := range All(5) {
		own := e.Schedule(fake.New(5), Choices{Hooks: []string{"flush"}})
		if got := e.SentenceFor(own); got != e.Sentence {
			t.Errorf("%s: got %q for its own faults, want %q", e.Name, got, e.Sentence)
		}
		if e.SentenceFor(own[1:]) == e.Sentence {
			t.Errorf("%s keeps its sentence without its first fault", e.Name)
		}
		if !strings.HasPrefix(e.Name, other.Name) && e.SentenceFor(otherFaults) == e.Sentence {
			t.Errorf("%s keeps its sentence with the faults of %s", e.Name, other.Name)
		}
	}
}
