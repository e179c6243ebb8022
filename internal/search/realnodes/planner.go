package realnodes

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/hunt"
	"cartwheel/harness/suite"
	"cartwheel/internal/search/failure"
	"cartwheel/workloads/kv"
)

// A planner chooses the rounds of a hunt: old failures, an opening with every kind of fault, and
// then cycles. It varies only what the user's knobs leave open. It is not safe for concurrent use.
type planner struct {
	offer   suite.Offer
	knobs   suite.Knobs
	rand    *rand.Rand
	longest time.Duration  // of a load with several turns; 0: no limit
	tried   map[string]int // see [state]; the planner adds its own choices

	faultFree  []string     // the rows of the workloads that have run without faults
	avoided    [][][]string // for each symptom, the kinds of fault that each of its names needs
	controlDue bool         // the next round leaves out those of one symptom
	controls   uint64       // decides whose turn it is, and continues from night to night

	old     []round
	queue   []outline
	drawn   int         // rounds, without the old ones
	varied  suite.Knobs // knobs, with the size and the settings of the present cluster
	rateMax float64
}

func newPlanner(o suite.Offer, k suite.Knobs, budget time.Duration, first uint64, s state,
) *planner {
	o.ValueLimit = cmp.Or(o.ValueLimit, valueLimit)
	p := &planner{
		offer: o, knobs: k, rand: rand.New(rand.NewPCG(first, s.Rounds)),
		longest: cmp.Or(k.Time, budget/2), tried: map[string]int{}, rateMax: saturatingRate,
	}
	p.controls = first + s.Rounds
	maps.Copy(p.tried, s.Tried)
	p.queue = p.opening()
	p.varyCluster()
	return p
}

// next returns the next round.
func (p *planner) next(seed uint64) (r round) {
	if len(p.old) > 0 {
		r, p.old = p.old[0], p.old[1:]
		r.Seed = seed
		p.controlDue = true
		return r
	}
	p.drawn++
	r = p.draw(p.nextOutline(), seed)
	// The whole opening has the same settings, so that its faults meet the others next.
	if len(p.queue) == 0 || r.endsCluster() && !r.outline.opening {
		p.varyCluster()
	}
	return r
}

// noteResult gives the next round to the kinds of the opening whose turn did not come, because the
// store took long to recover from the others.
func (p *planner) noteResult(r round, res harness.Result) {
	o := r.outline
	o.faults = slices.DeleteFunc(slices.Clone(o.faults), func(c suite.FaultChoice) bool {
		return slices.ContainsFunc(res.Faults, func(f harness.FaultRecord) bool {
			return f.Fault.Kind == c.Kind || failure.Kind(f.Fault) == c.Kind
		})
	})
	if o.opening && 0 < len(o.faults) && len(o.faults) < len(r.outline.faults) {
		p.queue = slices.Insert(p.queue, 0, o)
	}
}

func (p *planner) nextOutline() (o outline) {
	avoided := p.nextAvoided()
	var postponed []outline
	for len(o.faults) == 0 {
		if len(p.queue) == 0 {
			p.queue = p.cycle()
		}
		o, p.queue = p.queue[0], p.queue[1:]
		rest := o
		rest.faults, o.faults = split(o.faults, avoided...)
		// Accepted failures do not end the testing of their faults.
		if len(rest.faults) > 0 && (o.opening || len(o.faults) == 0) && len(postponed) == 0 {
			postponed = append(postponed, rest)
		}
	}
	p.queue = append(postponed, p.queue...)
	return o
}

// workloads returns those of a round: mostly all that can be mixed.
func (p *planner) workloads(o outline) []string {
	var mixed, apart []string
	for _, name := range p.offer.Workloads {
		if p.offer.Traits[name].Mixable {
			mixed = append(mixed, name)
		} else {
			apart = append(apart, name)
		}
	}
	one := func(names []string) []string {
		return []string{leastTried(p, names, hunt.WorkloadRow)}
	}
	switch {
	case o.contended:
		return shuffled(p.rand, p.registers())[:1]
	case o.rapid && slices.Contains(p.offer.Workloads, kv.Unique) && p.rand.IntN(6) > 0:
		return []string{kv.Unique} // it shows every write that a crash loses
	case o.single, o.rapid, len(mixed) == 0:
		return one(p.offer.Workloads)
	case len(apart) > 0 && !o.opening && (p.drawn-1)/2%2 == 1: // a control and another round
		return one(apart)
	}
	return mixed
}

// registers returns the workloads in which clients overwrite each other's values.
func (p *planner) registers() []string {
	return slices.DeleteFunc(slices.Clone(p.offer.Workloads), func(name string) bool {
		return name != "register" && name != "cas-register"
	})
}

// varyCluster chooses the size of the next cluster, and the store's settings.
func (p *planner) varyCluster() {
	k := p.knobs
	if sizes := p.offer.Sizes; len(sizes) > 0 && k.Nodes == 0 {
		k.Nodes = leastTried(p, sizes, func(n int) string { return fmt.Sprint(n, " nodes") })
	}
	for _, name := range slices.Sorted(maps.Keys(p.offer.Values)) {
		value := leastTried(p, p.offer.Values[name], func(v string) string { return name + "=" + v })
		k.Settings = withSetting(k.Settings, name, value)
	}
	p.varied = k
}

// leastTried returns one of the choices that were made least often, and counts it under its name.
func leastTried[T any](p *planner, choices []T, name func(T) string) T {
	choice := slices.MinFunc(shuffled(p.rand, choices), func(a, b T) int {
		return p.tried[name(a)] - p.tried[name(b)]
	})
	p.tried[name(choice)]++
	return choice
}

// withSetting adds a setting to a list, unless the list has it.
func withSetting(list, name, value string) string {
	if strings.Contains(","+list, ","+name+"=") {
		return list
	}
	return strings.TrimSuffix(name+"="+value+","+list, ",")
}

func shuffled[T any](r *rand.Rand, list []T) []T {
	list = slices.Clone(list)
	r.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}
