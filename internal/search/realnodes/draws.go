package realnodes

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/engine"
	"cartwheel/internal/search/hunt"
)

// A round whose faults take turns is filled to turnsTime, or for a slow store to about turnsMin
// faults. Shorter rounds would spend most of their time on the final reads.
const turnsTime, turnsMin = 40 * time.Second, 5

// kindTries is the number of rounds after which a kind that was never verified loses its priority.
const kindTries = 2

// Names under which the planner counts its draws, and the calls of [planner.retireVariant].
const allDraws, retiredVariants = "draws", "variants of the cluster"

// untriedKinds is the source that tries every kind of fault once in each hunt. It may use the time
// that other sources leave for shrinking.
type untriedKinds struct{}

func (untriedKinds) next(p *planner) (round, bool) {
	if !p.maySearch(0) {
		return round{}, false
	}
	if p.firstDraw {
		return p.drawNext(p.loadLeft(0))
	}
	for tries := range kindTries {
		for _, offered := range [][]fault{p.unavoidedFaults(), faultsOf(p.offer.Faults)} {
			untried := p.untried(offered, tries)
			order := []*pattern{everyKind, movingData, staleReplicas, damagedFiles}
			if possible := p.possible(order, untried); len(possible) > 0 {
				return p.draw(p.outline(possible[0], untried, p.loadLeft(0)), offered), true
			}
		}
	}
	return round{}, false
}

// untried returns the faults whose kind has not been verified, after at most so many tries.
func (p *planner) untried(faults []fault, tries int) []fault {
	drawn := p.rounds(forSearch)
	return filter(faults, func(f fault) bool {
		has := func(r *round) bool { return engine.Includes(r.Nemesis, f.kind) }
		return f.kind != engine.NoNemesis && f.kind != engine.AllNemeses &&
			p.part.Tally.Tried[hunt.FaultRow(f.kind)].Runs == 0 &&
			len(filter(drawn, has)) <= tries &&
			!slices.ContainsFunc(p.running, func(r round) bool { return has(&r) })
	})
}

// draws is the source of new rounds: first the opening, and then what was tried least.
type draws struct{}

func (draws) next(p *planner) (round, bool) {
	if !p.maySearch(p.reserve()) {
		return round{}, false
	}
	return p.drawNext(p.loadLeft(p.reserve()))
}

// drawNext draws a round whose load should fit into the time that is left.
func (p *planner) drawNext(left time.Duration) (round, bool) {
	s, offered := p.strategy(), p.unavoidedFaults()
	order := filter(p.firstPatterns(), func(pt *pattern) bool { return p.count(pt.name) == 0 })
	due := map[*pattern]int{}
	for _, pt := range s.opening {
		if due[pt]++; p.count(pt.name) < due[pt] {
			order = append(order, pt)
		}
	}
	order = append(order, ranked(p, patterns, func(pt *pattern) (float64, []string) {
		return s.weight(pt), []string{pt.name}
	})...)
	if order = p.possible(order, offered); len(order) == 0 {
		return round{}, false
	}
	i := slices.IndexFunc(order, func(pt *pattern) bool { return pt.needsTime <= left })
	return p.draw(p.outline(order[max(i, 0)], offered, left), offered), true
}

// possible returns the patterns that the store supports with some of the given faults.
func (p *planner) possible(all []*pattern, faults []fault) []*pattern {
	return filter(all, func(pt *pattern) bool {
		return (p.offer.Own || !pt.own) && len(p.workloadsOf(pt)) > 0 &&
			slices.ContainsFunc(faults, func(f fault) bool { return p.takes(pt, f) })
	})
}

func (p *planner) takes(pt *pattern, f fault) bool {
	return pt.takes(f) && !(p.offer.Own && slices.Contains(pt.leavesToRapid, f.kind))
}

// outline fills a pattern with the faults that it has had least.
func (p *planner) outline(pt *pattern, faults []fault, left time.Duration) outline {
	length := max(turnsTime, turnsMin*(p.offer.Notice+4*time.Second))
	length = min(length, cmp.Or(p.given.Time, max(left, shortestLoad)))
	fits := func(o outline) bool {
		if len(o.faults) == 1 || o.overlap == "" {
			return true
		}
		t := p.given
		t.Nemesis, t.Overlap = o.nemesis(), p.overlap(pt)
		return p.offer.Turns && (o.brief && p.given.Time == 0 || p.timeForTurns(t) <= length)
	}
	o := outline{pattern: pt}
	for _, f := range ranked(p, faults, func(f fault) (float64, []string) {
		return f.weight(), []string{combination(f, o.name), hunt.FaultRow(f.String())}
	}) {
		if p.takes(pt, f) && o.admits(f) && fits(o.with(f)) {
			o = o.with(f)
		}
	}
	return o
}

// draw completes an outline to a round, and counts its choices.
func (p *planner) draw(o outline, offered []fault) round {
	o = p.addCompanions(o, offered)
	p.chosen[allDraws]++
	p.chosen[o.name]++
	for _, f := range o.faults {
		p.chosen[combination(f, o.name)]++
		if !o.brief {
			p.chosen[hunt.FaultRow(f.String())]++
		}
	}
	workloads := p.withoutSuspects(p.chooseWorkloads(o.pattern))
	r := p.newRound(forSearch)
	r.Form = leastTried(p, p.forms(o, workloads), func(form string) (float64, []string) {
		weight := cmp.Or(favourites[o.pattern][form], formWeights[form])
		return weight, []string{o.name + " with " + form, form}
	})
	if p.shrinksCluster(o) {
		r.useSmallest(p.offer)
	}
	p.fill(&r, o, workloads)
	if r.UpgradeFrom != "" || r.Does(lasting) && !o.brief {
		p.retireVariant(r)
	}
	return r
}

// addCompanions adds the faults that a pattern needs beside its own, and orders all of them.
func (p *planner) addCompanions(o outline, offered []fault) outline {
	for _, f := range o.companions {
		if slices.Contains(offered, f) && p.overlap(o.pattern) == o.overlap {
			o = o.with(f)
		}
	}
	// Checks of availability and expiry exempt the rest of a run after some lasting faults.
	o.faults = shuffled(p.rand, o.faults)
	last := func(f fault) int {
		return slices.IndexFunc([]harness.Effect{harness.ChangesMembers, lasting}, f.does)
	}
	slices.SortStableFunc(o.faults, func(a, b fault) int { return last(a) - last(b) })
	return o
}

// shrinksCluster decides whether a round runs on the smallest cluster. There a fault hits a replica
// of every key, and restarts and final reads cost less. Only the usual cluster has fallback nodes.
func (p *planner) shrinksCluster(o outline) bool {
	return o.small && p.offer.Smallest > 0 &&
		leastTried(p, []bool{true, false}, func(small bool) (float64, []string) {
			if small {
				return smallestWeight, []string{o.name + " on the smallest cluster"}
			}
			return 1, []string{o.name + " on the usual cluster"}
		})
}

// chooseWorkloads mostly returns all workloads that can be mixed. A workload that runs alone has
// the whole load.
func (p *planner) chooseWorkloads(pt *pattern) []string {
	mixed, names := mix(p.mixable()), p.workloadsOf(pt)
	if len(p.mixable()) > 1 && pt.workloads == nil {
		names = append(names, mixed)
	}
	name := leastTried(p, names, func(name string) (float64, []string) {
		rows := []string{pt.name + " in " + name, hunt.WorkloadRow(name)}
		switch {
		case favourites[pt][name] > 0, name == mixed:
			return cmp.Or(favourites[pt][name], mixedWeight), rows[:1]
		case !p.offer.Traits[name].Mixable:
			return unmixableWeight, rows
		}
		return 1, rows
	})
	if name == mixed {
		return p.mixable()
	}
	return []string{name}
}

func (p *planner) workloadsOf(pt *pattern) []string {
	return filter(p.offer.Workloads, func(name string) bool {
		return pt.workloads == nil || slices.Contains(pt.workloads, name)
	})
}

// mixable returns the workloads that can run at once.
func (p *planner) mixable() []string {
	return filter(p.offer.Workloads, func(name string) bool { return p.offer.Traits[name].Mixable })
}

// newRound returns a round for the next seed. It has the user's choices, and the size and the
// settings that were tried least. Those stay the same until they are retired, so that rounds can
// share a cluster.
func (p *planner) newRound(why purpose) round {
	r := round{Test: p.given, Purpose: why, Choices: p.chosen}
	r.Seed = p.seed
	steady := *p
	first, _ := p.part.Plan.Share(p.part.Number)
	steady.firstDraw = false
	steady.rand = rand.New(rand.NewPCG(first, uint64(steady.count(retiredVariants))))
	if sizes := p.offer.Sizes; len(sizes) > 0 && r.Nodes == 0 {
		r.Nodes = ranked(&steady, sizes, func(n int) (float64, []string) {
			return 1, []string{fmt.Sprint(n, " nodes")}
		})[0]
	}
	for _, name := range slices.Sorted(maps.Keys(p.offer.Values)) {
		value := ranked(&steady, p.offer.Values[name], func(v string) (float64, []string) {
			return 1, []string{name + "=" + v}
		})[0]
		r.Settings = append(r.Settings, name+"="+value)
	}
	return r
}

// retireVariant counts the size and the settings of a round, so that later rounds get others.
func (p *planner) retireVariant(r round) {
	p.chosen[retiredVariants]++
	p.chosen[fmt.Sprint(r.Nodes, " nodes")]++
	for _, setting := range r.Settings {
		p.chosen[setting]++
	}
}

// choicesMade returns the choices of a round, without the faults whose turn did not come because
// the store took long to recover from the others.
func choicesMade(r round, res harness.Result) map[string]int {
	choices := map[string]int{}
	maps.Copy(choices, r.Choices)
	for _, f := range faultsIn(r.Nemesis) {
		begun := func(b harness.FaultRecord) bool {
			return f.kind == b.Fault.Kind || f.kind == b.Fault.Name // the name of a script
		}
		if len(res.Faults) > 0 && !slices.ContainsFunc(res.Faults, begun) {
			delete(choices, combination(f, r.Pattern))
			delete(choices, hunt.FaultRow(f.String()))
		}
	}
	return choices
}
