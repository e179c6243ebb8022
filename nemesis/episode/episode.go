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

	side    group // of its first fault
	steps   []plannedStep
	aspects []aspect
	nemesis string
}

// An Action is what a [Step] does.
type Action int

// The actions of steps.
const (
	Send            Action = iota // clients send a round of requests
	Inject                        // the fault begins; a change of members or a hook is then under way
	Heal                          // it ends, and its nodes serve again
	AwaitDetection                // the nodes get the time to detect the last injection or heal
	SendUntilEnd                  // clients send a round slowly, until all changes and hooks have ended
	AwaitTombstones               // the store gets the time to collect its tombstones, if that is short
)

func (a Action) sends() bool { return a == Send || a == SendUntilEnd }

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

var allEpisodes = sync.OnceValue(func() (all []Episode) {
	aspects := aspectTable{}
	for _, v := range possibleVariants() {
		steps := buildSteps(v)
		all = append(all, Episode{v.name(), v.sentence(), v.first.side, steps, aspects.aspectsOf(v), nemesisOf(steps)})
	}
	return all
})

// All returns the episodes for a cluster with so many nodes that hold data. It leaves out those
// that equal an earlier one, as when a minority is a single node. The caller must not change the
// list.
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
				fmt.Fprint(&steps, f.Kind, f.Name == replaceName, f.Then, f.Disk, f.Skew, f.nodes.of(nodes, e.side))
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
	for _, all := range [][]Episode{redundancyChecks, allEpisodes()} {
		if i := slices.IndexFunc(all, func(e Episode) bool { return e.Name == name }); i >= 0 {
			return all[i], nil
		}
	}
	return Episode{}, fmt.Errorf("there is no episode %q; docs/guides/HUNTS.md explains names such as %s",
		name, "partition.returns")
}

// Nemesis returns the episode's faults as --nemesis takes them.
func (e Episode) Nemesis() string { return e.nemesis }

func nemesisOf(steps []plannedStep) string {
	var kinds []string
	names := map[string][]string{}
	for _, s := range steps {
		if s.action != Inject || slices.Contains(names[s.fault.Kind], s.fault.Name) {
			continue
		}
		if names[s.fault.Kind] == nil {
			kinds = append(kinds, s.fault.Kind)
		}
		names[s.fault.Kind] = append(names[s.fault.Kind], s.fault.Name)
	}

	for i, kind := range kinds {
		kinds[i] = strings.TrimSuffix(kind+"="+strings.Join(names[kind], "+"), "=")
	}
	return strings.Join(kinds, ",")
}

// KillsDifferentNodes reports whether the episode has kills that do not all hit the same nodes.
func (e Episode) KillsDifferentNodes() bool {
	killed := map[group]bool{}
	for _, s := range e.steps {
		switch {
		case s.action != Inject:
		case s.fault.EndsProcesses():
			killed[s.fault.nodes] = true
		case s.fault.Name == replaceName:
			killed[noNodes] = true // afterwards its node is in no group
		}
	}
	return len(killed) > 1
}

// plannedTime returns the time that a schedule has for the i-th step.
func plannedTime(i int) time.Duration { return time.Duration(i) * time.Second }

// Length returns the time within which the episode's schedule lies. A run may take more, or less.
func (e Episode) Length() time.Duration {
	if e.ChecksRedundancy() {
		return redundancyCheckLength
	}
	return plannedTime(len(e.steps))
}

// Rounds returns the episode's rounds of requests, in order.
func (e Episode) Rounds() (rounds []harness.Round) {
	for _, s := range e.steps {
		if s.action.sends() {
			rounds = append(rounds, s.round)
		}
	}
	return rounds
}

// Choices are what a run chooses for its episode.
type Choices struct {
	Seed   uint64           // chooses the nodes, and the hook
	Owners []harness.NodeID // of any one key; nil if they are not known
	Hooks  []string         // of the store
}

// Schedule returns the episode's faults for a cluster with at least [NodesMin] nodes that hold data.
func (e Episode) Schedule(c harness.Cluster, choices Choices) (faults []harness.Fault) {
	layout := harness.LayoutOf(c)
	if e.ChecksRedundancy() {
		return e.redundancySchedule(c.Nodes(), layout)
	}

	machines := c.Nodes()
	nodes := orderNodes(DataNodes(machines, layout), choices.Seed, choices.Owners)
	for i, s := range e.steps {
		if s.action != Inject {
			continue
		}

		f := s.fault.Fault
		healed := slices.IndexFunc(e.steps, func(o plannedStep) bool { return o.action == Heal && o.fault == s.fault })
		f.Start, f.Stop, f.Nodes = plannedTime(i), plannedTime(healed), s.fault.nodes.of(nodes, e.side)
		switch {
		case f.Does(harness.BlocksLinks):
			f.Links = grudge.LinksAcross(machines, f.Nodes)
		case f.Disk != nil:
			f.Disk = new(nemesis.DiskFaultOn(c, f.Name, *f.Disk))
		case f.Does(harness.RunsTask):
			chooseHook(&f, choices, layout.ClientNodes(machines))
		case f.CanStay() && f.Name != leaveName:
			f.Spare = harness.NodeID(fmt.Sprint("n", len(machines)+1))
			machines = append(machines, f.Spare)
			nodes = slices.Insert(slices.DeleteFunc(nodes, f.Removes), 0, f.Spare) // the new node is the side
		}
		faults = append(faults, f)
	}
	return schedule.Merge(faults)
}

// chooseHook names the hook of a fault. Hooks run on the nodes that serve clients.
func chooseHook(f *harness.Fault, choices Choices, clientNodes []harness.NodeID) {
	if len(choices.Hooks) > 0 { // otherwise the nemesis refuses the run
		f.Name = choices.Hooks[choices.Seed%uint64(len(choices.Hooks))]
	}
	if !slices.Contains(clientNodes, f.Nodes[0]) {
		f.Nodes = clientNodes[:1]
	}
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
		if s.action.sends() {
			rounds++
		}
	}

	slices.SortStableFunc(steps, func(a, b Step) int { return cmp.Compare(a.at, b.at) })
	return steps
}

// SentenceFor says what happens in a run that has these faults in place of the episode's own.
func (e Episode) SentenceFor(faults []harness.Fault) string {
	isAsPlanned := func(s Step, planned plannedStep) bool {
		if planned.fault == nil || s.Action != planned.action {
			return s.Action == planned.action
		}
		got, want := s.Fault, planned.fault
		return got.Kind == want.Kind && got.Name == cmp.Or(want.Name, got.Name) && got.Then == want.Then &&
			reflect.DeepEqual(got.Skew, want.Skew)
	}
	if !e.ChecksRedundancy() && !slices.EqualFunc(e.Steps(faults), e.steps, isAsPlanned) {
		return "the requests of the episode " + e.Name + ", with another schedule of faults"
	}
	return e.Sentence
}
