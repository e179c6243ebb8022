package cause

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
)

const (
	// chanceMax is the highest probability with which randomly chosen keys may all share a stated
	// fact.
	chanceMax = 0.01
	// otherWritesMin is the fewest other writes that show how common a fact is.
	otherWritesMin = 10
	// sharedFactsMax is how many facts an anomaly states, the rarest first.
	sharedFactsMax = 2
)

// AddSharedFacts says in the examples of each kind of anomaly what their writes have in common. It
// states a fact only if the fact separates them from the last writes of the other keys. The faults
// behind such a fact become suspects. It reads the history once, and only if there are anomalies.
func AddSharedFacts(findings []harness.Finding, h *batch.History, claimed harness.Replication) {
	var groups []anomalyGroup
	for _, f := range findings {
		groups = append(groups, groupsOf(f.Anomalies)...)
	}
	if len(groups) == 0 {
		return
	}

	writes := collectWrites(groups, h, claimed.N)
	for _, g := range groups {
		g.addSharedFacts(writes)
	}
}

// An anomalyGroup has the anomalies of one kind in one finding.
type anomalyGroup struct {
	examples []*harness.Anomaly
	all      []harness.Anomaly // the examples and the further ones, with one for each key
}

// groupsOf moves the further violations from the anomalies into their groups.
func groupsOf(anomalies []harness.Anomaly) (groups []anomalyGroup) {
	for i := range anomalies {
		a := &anomalies[i]
		further := a.Further
		if a.Further = nil; a.Key == "" || len(a.Story) == 0 {
			continue
		}

		at := slices.IndexFunc(groups, func(g anomalyGroup) bool { return g.examples[0].Kind == a.Kind })
		if at < 0 {
			at, groups = len(groups), append(groups, anomalyGroup{})
		}
		g := &groups[at]
		g.examples = append(g.examples, a)
		for _, one := range append([]harness.Anomaly{*a}, further...) {
			if !g.hasKey(one.Key) {
				g.all = append(g.all, one)
			}
		}
	}
	return groups
}

func (g anomalyGroup) hasKey(key string) bool {
	return slices.ContainsFunc(g.all, func(a harness.Anomaly) bool { return a.Key == key })
}

// A sharedFact is a fact of all writes of a group, with the share of the other writes that have it.
type sharedFact struct {
	text  string
	share float64
}

func (g anomalyGroup) addSharedFacts(writes *writeIndex) {
	var failing []write
	for _, a := range g.all {
		if w, ok := writes.subjectOf(a); ok {
			failing = append(failing, w)
		}
	}
	if len(failing) == 0 {
		return
	}

	shared := g.findSharedFacts(failing, writes)
	for _, a := range g.examples {
		own, _ := writes.subjectOf(*a)
		for i, s := range shared {
			a.Story = slices.Insert(slices.Clip(a.Story), 1+i, s.sentence(failing))
			if fault := faultBehind(writes.factsOf(own), s.text); fault != "" && !slices.Contains(a.Faults, fault) {
				a.Faults = append([]string{fault}, a.Faults...)
			}
		}
	}
}

func (g anomalyGroup) findSharedFacts(failing []write, writes *writeIndex) (shared []sharedFact) {
	for _, f := range writes.factsOf(failing[0]) {
		if !slices.ContainsFunc(failing, func(w write) bool { return !hasFact(writes.factsOf(w), f.text) }) {
			shared = append(shared, sharedFact{text: f.text})
		}
	}
	if len(shared) == 0 {
		return nil
	}

	others := 0
	for key, w := range writes.lastByKey {
		isComparable := slices.ContainsFunc(failing, func(f write) bool { return f.function == w.function })
		if !isComparable || g.hasKey(key) {
			continue
		}
		others++
		facts := writes.factsOf(w)
		for i, s := range shared {
			if hasFact(facts, s.text) {
				shared[i].share++
			}
		}
	}

	for i := range shared {
		shared[i].share /= float64(max(others, 1))
	}
	shared = slices.DeleteFunc(shared, func(s sharedFact) bool {
		likelihood := max(s.share, 1/float64(others+1)) // none of a few others may have a common fact
		return others < otherWritesMin || math.Pow(likelihood, float64(len(failing))) > chanceMax
	})
	slices.SortStableFunc(shared, func(a, b sharedFact) int { return cmp.Compare(a.share, b.share) })
	return shared[:min(len(shared), sharedFactsMax)]
}

func (s sharedFact) sentence(failing []write) string {
	noun := failing[0].function
	if slices.ContainsFunc(failing, func(w write) bool { return w.function != noun }) {
		noun = "write"
	}

	subject := fmt.Sprintf("In each of the %d failing keys that were examined, the %s", len(failing), noun)
	if len(failing) == 1 {
		subject = "The " + noun
	}
	return fmt.Sprintf("%s %s. That is so in %.0f%% of the other keys.", subject, s.text, 100*s.share)
}
