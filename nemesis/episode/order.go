package episode

import (
	"fmt"
)

// An aspect is something that several episodes have in common, such as their kind of second fault.
type aspect struct {
	id     int
	weight int
}

// An aspectTable numbers the aspects of all episodes, by their descriptions.
type aspectTable map[string]int

// aspectsOf returns the aspects of a variant. Single faults weigh more than their combinations, so
// that every kind has its turn before any has a second one.
func (t aspectTable) aspectsOf(v variant) (all []aspect) {
	add := func(weight int, parts ...any) {
		name := fmt.Sprintln(len(all), parts)
		if _, isKnown := t[name]; !isKnown {
			t[name] = len(t)
		}
		all = append(all, aspect{t[name], weight})
	}

	add(8, v.second.family)
	add(8, v.second.name)
	add(4, v.first.kind)
	add(4, v.first.name)
	add(2, v.first.kind, v.second.name)
	add(2, v.first.kind, v.nodes, v.isAfter)
	add(2, v.isAfter)
	add(1, v.secondName())
	add(1, v.isQuiet)
	return all
}

// A Candidate is an episode that a hunt may run next.
type Candidate struct {
	Episode
	Runs int // so far
	Turn int // a lower turn always comes first
}

// Next returns the episode that adds most to the runs so far: among those with the lowest turn, the
// one whose aspects are the rarest. Of equal episodes it returns the first. candidates must not be
// empty.
func Next(candidates []Candidate) Episode {
	uses, turn := map[int]int{}, candidates[0].Turn
	for _, c := range candidates {
		if turn = min(turn, c.Turn); c.Runs == 0 {
			continue
		}
		for _, a := range c.aspects {
			uses[a.id] += c.Runs
		}
	}

	best, highest := 0, -1.0
	for i, e := range candidates {
		if e.Turn > turn {
			continue
		}
		novelty := 0.0
		for _, a := range e.aspects {
			novelty += float64(a.weight) / float64(1+uses[a.id])
		}
		if novelty > highest {
			best, highest = i, novelty
		}
	}
	return candidates[best].Episode
}
