package episode

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis"
	"cartwheel/nemesis/grudge"
	"cartwheel/nemesis/schedule"
)

// An Episode is a sequence of faults, with rounds of requests between them.
type Episode struct {
	Name     string // for --episode: "partition.restart-side.quiet"
	Sentence string // what happens in it, without a capital and a full stop

	side  group // of its first fault
	steps []plannedStep
}

// An Action is what a [Step] does.
type Action int

// The actions of steps.
const (
	Send           Action = iota // clients send a round of requests
	Inject                       // the fault begins
	Heal                         // it ends, and its nodes serve again
	AwaitDetection               // the nodes get the time to detect the last injection or heal
)

// A Step begins when the step before it has ended, unless that step [Step.OverlapsNext].
type Step struct {
	Action Action
	Fault  harness.Fault // to inject or to heal
	Round  int           // to send: its index in [Episode.Rounds]

	at time.Duration
}

// OverlapsNext reports whether the next step begins at once. That is so for the heal of a full disk:
// it lets a node run for a while before it restarts, so that writes follow one that was cut short.
func (s Step) OverlapsNext() bool {
	return s.Action == Heal && s.Fault.Disk != nil && s.Fault.Disk.Full
}

// rowsPerVariant says how the combinations of different second faults interleave: the next
// combination of a second fault is as likely as the same combination so many rows further down.
const rowsPerVariant = 12

var allEpisodes = sync.OnceValue(func() (all []Episode) {
	ranks := map[string]int{}
	for row, second := range secondFaults {
		for i, v := range variantsOf(second) {
			all = append(all, Episode{v.name(), v.sentence(), v.first.side, buildSteps(v)})
			ranks[v.name()] = row + i*rowsPerVariant
		}
	}

	slices.SortStableFunc(all, func(a, b Episode) int { return ranks[a.Name] - ranks[b.Name] })
	return all
})

// All returns the episodes for a cluster with so many nodes that hold data, the likeliest to find a
// bug first. It leaves out those that equal an earlier one, as when a minority is a single node.
// The caller must not change the list.
func All(dataNodes int) []Episode {
	switch {
	case dataNodes < NodesMin:
		return nil
	case minoritySize(dataNodes) == 1:
		return episodesOfSmallClusters()
	}
	return allEpisodes()
}

var episodesOfSmallClusters = sync.OnceValue(func() (distinct []Episode) {
	nodes := []harness.NodeID{"a", "b", "c"}
	seen := map[string]bool{}
	for _, e := range allEpisodes() {
		var steps strings.Builder
		for _, s := range e.steps {
			fmt.Fprint(&steps, s.action, s.round)
			if f := s.fault; f != nil {
				fmt.Fprint(&steps, f.Kind, f.Disk, f.Skew, f.nodes.of(nodes, e.side))
			}
		}

		if !seen[steps.String()] {
			seen[steps.String()], distinct = true, append(distinct, e)
		}
	}
	return distinct
})

// Find returns the episode with a name.
func Find(name string) (Episode, error) {
	all := allEpisodes()
	if i := slices.IndexFunc(all, func(e Episode) bool { return e.Name == name }); i >= 0 {
		return all[i], nil
	}
	return Episode{}, fmt.Errorf("there is no episode %q; docs/reference/EPISODES.md explains names such as %s",
		name, all[0].Name)
}

// Nemesis returns the episode's faults as --nemesis takes them.
func (e Episode) Nemesis() string {
	var kinds []string
	names := map[string][]string{}
	for _, s := range e.steps {
		if s.action != Inject || slices.Contains(names[s.fault.Kind], s.fault.Name) {
			continue
		}
		if names[s.fault.Kind] == nil {
			kinds = append(kinds, s.fault.Kind)
		}
		names[s.fault.Kind] = append(names[s.fault.Kind], s.fault.Name)
	}

	for i, kind := range kinds {
		kinds[i] += "=" + strings.Join(names[kind], "+")
	}
	return strings.Join(kinds, ",")
}

// KillsDifferentNodes reports whether the episode has kills that do not all hit the same nodes.
func (e Episode) KillsDifferentNodes() bool {
	killed := map[group]bool{}
	for _, s := range e.steps {
		if s.action == Inject && s.fault.EndsProcesses() {
			killed[s.fault.nodes] = true
		}
	}
	return len(killed) > 1
}

// plannedTime returns the time that a schedule has for the i-th step.
func plannedTime(i int) time.Duration { return time.Duration(i) * time.Second }

// Length returns the time within which the episode's schedule lies. A run may take more, or less.
func (e Episode) Length() time.Duration { return plannedTime(len(e.steps)) }

// Rounds returns the episode's rounds of requests, in order.
func (e Episode) Rounds() (rounds []harness.Round) {
	for _, s := range e.steps {
		if s.action == Send {
			rounds = append(rounds, s.round)
		}
	}
	return rounds
}

// Schedule returns the episode's faults for a cluster with at least [NodesMin] nodes that hold data.
// The seed chooses the nodes. owners are those of any one key, or nil if they are not known.
func (e Episode) Schedule(c harness.Cluster, seed uint64, owners []harness.NodeID) (faults []harness.Fault) {
	nodes := orderNodes(DataNodes(c.Nodes(), harness.LayoutOf(c)), seed, owners)
	for i, s := range e.steps {
		if s.action != Inject {
			continue
		}

		f := s.fault.Fault
		healed := slices.IndexFunc(e.steps, func(o plannedStep) bool { return o.action == Heal && o.fault == s.fault })
		f.Start, f.Stop, f.Nodes = plannedTime(i), plannedTime(healed), s.fault.nodes.of(nodes, e.side)
		if f.Does(harness.BlocksLinks) {
			f.Links = grudge.LinksAcross(c.Nodes(), f.Nodes)
		}
		if f.Disk != nil {
			f.Disk = new(nemesis.DiskFaultOn(c, f.Name, *f.Disk))
		}
		faults = append(faults, f)
	}
	return schedule.Merge(faults)
}

// Steps returns the steps of a run that has these faults in place of the episode's own.
func (e Episode) Steps(faults []harness.Fault) (steps []Step) {
	for _, f := range faults {
		steps = append(steps, Step{Action: Inject, Fault: f, at: f.Start}, Step{Action: Heal, Fault: f, at: f.Stop})
	}

	rounds := 0
	for i, s := range e.steps {
		if s.fault == nil {
			steps = append(steps, Step{Action: s.action, Round: rounds, at: plannedTime(i)})
		}
		if s.action == Send {
			rounds++
		}
	}

	slices.SortStableFunc(steps, func(a, b Step) int { return cmp.Compare(a.at, b.at) })
	return steps
}

// SentenceFor says what happens in a run that has these faults in place of the episode's own.
func (e Episode) SentenceFor(faults []harness.Fault) string {
	isAsPlanned := slices.EqualFunc(e.Steps(faults), e.steps, func(s Step, planned plannedStep) bool {
		if planned.fault == nil || s.Action != planned.action {
			return s.Action == planned.action
		}
		got, want := s.Fault, planned.fault
		return got.Kind == want.Kind && got.Name == want.Name && reflect.DeepEqual(got.Skew, want.Skew)
	})
	if !isAsPlanned {
		return "the requests of the episode " + e.Name + ", with another schedule of faults"
	}
	return e.Sentence
}
