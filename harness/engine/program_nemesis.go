package engine

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis"
	"cartwheel/nemesis/schedule"
)

// An onDemandNemesis injects the faults of a [runner.Script], which are not known in advance. It
// checks a kind only when the script asks for it, because some checks start containers.
type onDemandNemesis struct {
	harness.Nemesis // the composition of byKind
	byKind          map[string]harness.Nemesis
	programs        map[string][]string // the user's programs that the script has named as faults

	test       Test
	listed     harness.Nemesis // the test's own list, for which the cluster is prepared
	triesPower bool            // the cluster is prepared for a power loss, if that is possible
	powerErr   error           // why it has not been
	target     harness.Target
	checked    map[string]bool // by kind
}

func newOnDemandNemesis(t Test, listed harness.Nemesis, triesPower bool) *onDemandNemesis {
	n := &onDemandNemesis{
		test: t, listed: listed, triesPower: triesPower, programs: make(map[string][]string),
		byKind: make(map[string]harness.Nemesis), checked: make(map[string]bool),
	}

	parts := []harness.Nemesis{&nemesis.Program{Programs: n.programs, Dir: t.Dir}}
	for _, k := range nemesis.Kinds() {
		n.byKind[k.Name] = k.New(nil, schedule.Timing{})
		if members, ok := n.byKind[k.Name].(*nemesis.Membership); ok {
			members.Cumulative = true
		}
		parts = append(parts, n.byKind[k.Name])
	}
	if named := ProgramNemesis(t.Nemesis, t.Dir); named != nil {
		maps.Copy(n.programs, named.Programs)
	}
	n.Nemesis = nemesis.Compose(parts...)
	return n
}

func (n *onDemandNemesis) Name() string { return n.listed.Name() }

func (n *onDemandNemesis) SetTarget(t harness.Target) { n.target = t }

// Check prepares a cluster that has not been started.
func (n *onDemandNemesis) Check(c harness.Cluster) error {
	n.powerErr = errors.New(`a power loss needs disks that are prepared before the start: set Nemesis to "power"`)
	if n.triesPower || n.test.MayHaveEffect(harness.DropsUnsynced) {
		n.powerErr = n.checkOn(c, new(nemesis.Power))
	}
	return n.checkOn(c, n.listed)
}

func (n *onDemandNemesis) checkOn(c harness.Cluster, part harness.Nemesis) error {
	if aware, ok := part.(harness.TargetAware); ok {
		aware.SetTarget(n.target)
	}
	return part.Check(c)
}

// Allow returns an error unless the running cluster supports the kind of a fault.
func (n *onDemandNemesis) Allow(c harness.Cluster, f harness.Fault) error {
	part, known := n.byKind[f.Kind]
	switch {
	case f.Does(harness.DropsUnsynced) && n.powerErr != nil:
		return n.powerErr
	case n.checked[f.Kind] || f.Kind == nemesis.ProgramKind:
		return checkScheduleSupported(c, []harness.Fault{f})
	case !known:
		return fmt.Errorf("there is no kind of fault %q, only %s", f.Kind, strings.Join(FaultKinds(), ", "))
	}

	if err := n.checkOn(c, part); err != nil {
		return err
	}
	n.checked[f.Kind] = true
	return checkScheduleSupported(c, []harness.Fault{f})
}

// With this timing, a plan of oneFaultSpan has room for exactly one fault or sequence.
var oneFaultTiming = schedule.Timing{
	Head: time.Second, Tail: time.Second, FaultMin: time.Minute, FaultMax: time.Minute,
	GapMin: time.Minute, GapMax: time.Minute,
}

const oneFaultSpan = 150 * time.Second

// Draw returns the fault that a nemesis such as "clock=bump" would plan.
func (n *onDemandNemesis) Draw(c harness.Cluster, r *rand.Rand, words string) (f harness.Fault, err error) {
	if strings.ContainsAny(words, ",+") || slices.Contains([]string{NoNemesis, AllNemeses}, words) {
		return f, errors.New("name one fault, as in kill=one")
	}
	if (Test{Nemesis: words}).MayHaveEffect(harness.DropsUnsynced) && n.powerErr != nil {
		return f, n.powerErr
	}

	planner, err := ComposeNemeses(words, n.test.Dir, oneFaultTiming)
	if err != nil {
		return f, err
	}
	if err := n.checkOn(c, planner); err != nil {
		return f, err
	}

	plan := planner.Plan(r, c.Nodes(), oneFaultSpan)
	if len(plan) != 1 {
		return f, fmt.Errorf("it is a sequence of %d faults: inject them one by one", len(plan))
	}
	if plan[0].Kind == nemesis.ProgramKind {
		n.programs[plan[0].Name] = nil
	}
	return plan[0], nil
}
