package episode

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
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
		case Inject:
			words = append(words, fmt.Sprintf("%s=%s %v", f.Kind, f.Name, f.Nodes))
		case Heal:
			words = append(words, "heal "+f.Kind)
		}
	}
	return strings.Join(words, ", ")
}

func TestScriptOfTheLikeliestEpisodes(t *testing.T) {
	datadriven.RunTest(t, "testdata/likeliest.txt", func(t *testing.T, d *datadriven.TestData) string {
		var nodes, count int
		d.ScanArgs(t, "nodes", &nodes)
		d.ScanArgs(t, "count", &count)

		all := All(nodes)
		text := fmt.Sprintln(len(all), "episodes")
		for _, e := range all[:count] {
			steps := e.Steps(e.Schedule(fake.New(nodes), 0, nil))
			text += fmt.Sprintf("%s: %s\n  %s\n", e.Name, e.Sentence, describeSteps(steps))
		}
		return text
	})
}

func TestEveryEpisodeHasAValidScheduleOnAnyCluster(t *testing.T) {
	for size := NodesMin; size <= 8; size++ {
		c, sentences := fake.New(size), map[string]bool{}
		for seed, e := range All(size) {
			if err := schedule.Validate(e.Schedule(c, uint64(seed), nil), c.Nodes(), e.Length()); err != nil {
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

func TestEveryRowOfTheTableHasItsLikeliestEpisode(t *testing.T) {
	for _, second := range secondFaults {
		if first := variantsOf(second)[0]; first.distanceFromLikeliest() != 0 {
			t.Errorf("%q begins with %s, which its row does not name", second.name, first.name())
		}
	}
}

func TestMinorityIsLeftWithoutOwnersOfAKey(t *testing.T) {
	e, _ := Find("partition.restart-side")
	for seed := range uint64(5) {
		for _, f := range e.Schedule(fake.New(5), seed, []harness.NodeID{"n1", "n3", "n4"}) {
			if want := []harness.NodeID{"n2", "n5"}; !slices.Equal(f.Nodes, want) {
				t.Errorf("seed %d: the %s has the nodes %v, want %v", seed, f.Kind, f.Nodes, want)
			}
		}
	}
}

func TestStepsKeepTheirOrderWithoutAFault(t *testing.T) {
	e, _ := Find("partition.restart-side.quiet")
	got := describeSteps(e.Steps(e.Schedule(fake.New(5), 0, nil)[1:]))
	if want := "requests, requests, wait, requests, kill=minority [n1 n2], heal kill, wait"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestOnlyItsOwnFaultsGetTheSentenceOfAnEpisode(t *testing.T) {
	other, _ := Find("kill.clock-behind")
	otherFaults := other.Schedule(fake.New(5), 0, nil)
	for _, e := range All(5) {
		own := e.Schedule(fake.New(5), 0, nil)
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
