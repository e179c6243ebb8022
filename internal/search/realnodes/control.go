package realnodes

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/suite"
	"cartwheel/internal/engine"
	"cartwheel/internal/search/failure"
	"cartwheel/internal/search/hunt"
	"cartwheel/workloads/together"
)

const (
	// faultFreeTime is the longest load of a control run without faults.
	faultFreeTime = 10 * time.Second
	// The one with large values needs only a few writes.
	largeTime, largeRate = 2 * time.Second, 50
)

// withoutFaults returns the next control run that precedes a round, if one of its workloads or the
// largest values have not run without faults yet. A failure that needs no fault would otherwise be
// blamed on one, or pass for a known failure. Final reads come after all faults, so their evidence
// cannot show this.
func (p *planner) withoutFaults(r round) (control round, due bool) {
	control = round{Knobs: p.knobs, control: true}
	control.Seed, control.Results, control.Workload = r.Seed, r.Results, r.Workload
	control.Nodes, control.Settings = r.Nodes, r.Settings
	control.Nemesis, control.Schedule, control.UpgradeFrom = engine.NoNemesis, "", ""
	control.Time = min(cmp.Or(r.Time, faultFreeTime), faultFreeTime)
	for _, flag := range []string{"overlap", "fault-time", "gap-time"} {
		control.reset(flag, suite.Knobs{})
	}
	if first, _, _ := strings.Cut(r.Workload, together.Separator); p.offer.Traits[first].Mixable {
		control.Workload = strings.Join(p.mixable(), together.Separator)
	}
	faultFree := r.Nemesis == engine.NoNemesis && r.UpgradeFrom == ""
	if faultFree {
		control.Workload = r.Workload
	}
	for _, row := range hunt.WorkloadRows(control.Workload) {
		if !slices.Contains(p.faultFree, row) {
			p.faultFree = append(p.faultFree, row)
			due = !faultFree
		}
	}
	if due || faultFree || slices.Contains(p.faultFree, largeValues) {
		return control, due
	}
	p.faultFree = append(p.faultFree, largeValues)
	return p.withLargestValues(control)
}

// withLargestValues returns a short control run with those, if the hunt may choose their size. It
// has several workloads, so that a failure is not named after one.
func (p *planner) withLargestValues(control round) (_ round, possible bool) {
	needsTime := func(name string) bool { return p.offer.Traits[name].Rest > 0 || name == "scan" }
	workloads := slices.DeleteFunc(p.taking(harness.AdjustValueSize, p.mixable()), needsTime)
	control.Workload = strings.Join(workloads, together.Separator)
	control.Time = min(control.Time, largeTime)
	rate := min(largeRate, max(5, byteRate/p.offer.ValueLimit))
	control.Rate = cmp.Or(control.Rate, float64(rate))
	chosen := control.set(harness.AdjustValueSize, fmt.Sprint(p.offer.ValueLimit, "B"))
	control.OpsUntil = control.opsMax()
	control.allowShedding()
	return control, chosen && p.offer.Own && len(workloads) > 0
}

// control makes the runs of [planner.withoutFaults] that are due, and returns the last with the
// failures and the time of all. Only their failures count: they are too short for some checks. The
// round loses the workloads that turn out to be unsupported. If ends is set, it must not follow.
func (h *Hunt) control(ctx, budget context.Context, r *round) (a attempt, ends bool) {
	for budget.Err() == nil {
		h.mu.Lock()
		control, due := h.planner.withoutFaults(*r)
		h.mu.Unlock()
		if !due {
			break
		}
		last := h.attempt(ctx, budget, &control)
		earlier := a
		a = last
		a.failures = append(earlier.failures, last.failures...)
		a.took += earlier.took
		h.mu.Lock()
		h.planner.noteControl(control, last, r)
		h.mu.Unlock()
		aborted := a.err != nil && !a.cut && !refused(a.err)
		if aborted || h.FailFast && h.failed.Load() && a.Dir != "" {
			return a, true
		}
		if word := a.Word(); a.Dir != "" {
			if a.Thin { // later runs have the events that it was too short for
				word = "no anomaly"
			} else if a.Verdict == harness.Unknown && len(a.Reasons) > 0 {
				word += " (" + a.Reasons[0] + ")"
			}
			h.Say("  seed %d, control run without faults%s: %s in %v", r.Seed,
				story.With(", ", control.load()), word, last.took.Round(time.Second))
		}
		if len(last.failures) == 0 {
			_ = discard(a.Dir) // a folder that stays does no harm
		}
	}
	return a, false
}

// noteControl takes from a round the workloads that its control run has shown to be unsupported, or
// to make nodes fail.
func (p *planner) noteControl(control round, a attempt, r *round) {
	p.noteNodeFailures(control, a)
	r.Workload = p.supported(r.Workload)
	if nodesFailed(a.Result) && r.outline.pattern != nil {
		others := p.withoutSuspects(strings.Split(r.Workload, together.Separator))
		r.Workload = strings.Join(others, together.Separator)
	}
}

// avoid sets the faults that control runs leave out, given the names of all failures. Another bug
// with the same symptom shows as new only in a run that has none of their faults.
func (p *planner) avoid(names []string) {
	p.nodesFail = slices.ContainsFunc(names, failure.StopsNodes)
	bySymptom := map[string][][]string{}
	for _, name := range slices.Sorted(slices.Values(names)) {
		s := failure.Parse(name)
		if p.knobs.UpgradeFrom != "" { // every round has it
			s.Kinds = slices.DeleteFunc(s.Kinds, func(kind string) bool { return kind == "upgrade" })
		}
		if len(s.Kinds) > 0 && hasAll(p.offer.Faults, s.Kinds) {
			bySymptom[s.Symptom] = append(bySymptom[s.Symptom], s.Kinds)
		}
	}
	distinct := map[string][][]string{}
	for _, needs := range bySymptom {
		distinct[strings.Join(slices.Concat(needs...), ",")] = needs
	}
	p.avoided = nil
	for _, key := range slices.Sorted(maps.Keys(distinct)) {
		p.avoided = append(p.avoided, distinct[key])
	}
}

// nextAvoided returns the kinds of fault that the next round leaves out. Every second round is a
// control. Symptoms take turns, or the faults of one would never be searched for another.
func (p *planner) nextAvoided() (kinds []string) {
	p.controlDue = !p.controlDue
	if p.controlDue || len(p.avoided) == 0 {
		return nil
	}
	p.controls++
	for _, needs := range p.avoided[p.controls%uint64(len(p.avoided))] {
		kinds = append(kinds, needs[p.rand.IntN(len(needs))])
	}
	if _, left := split(p.offer.Faults, kinds...); len(left) == 0 {
		return nil // the run without faults is the only control
	}
	return kinds
}

func hasAll(faults []suite.FaultChoice, kinds []string) bool {
	return !slices.ContainsFunc(kinds, func(kind string) bool {
		given, _ := split(faults, kind)
		return len(given) == 0
	})
}

// noteNodeFailures counts a run for each of its workloads. If nodes crashed or hung, that counts
// against the one whose requests failed first, or against all.
func (p *planner) noteNodeFailures(r round, a attempt) {
	for _, row := range hunt.WorkloadRows(r.Workload) {
		p.planned["runs of "+row]++
		if !nodesFailed(a.Result) {
			continue
		}
		if suspect := a.seen.suspect(); suspect == "" || row == hunt.WorkloadRow(suspect) {
			p.planned["node failures in "+row]++
		}
	}
}

// withoutSuspects returns the workloads of a control run. A crash or a hang names no workload, and
// spoils the checks of all. So this leaves out those in whose runs nodes have failed most often, or
// half of them if there are several, which soon narrows them down to the cause.
func (p *planner) withoutSuspects(workloads []string) []string {
	rate := func(name string) float64 {
		count := func(what string) float64 {
			row := what + hunt.WorkloadRow(name)
			return float64(p.before[row] + p.planned[row])
		}
		return count("node failures in ") / max(count("runs of "), 1)
	}
	worst := 0.0
	for _, name := range workloads {
		worst = max(worst, rate(name))
	}
	if worst == 0 || len(workloads) == 1 {
		return workloads
	}
	suspects := slices.DeleteFunc(shuffled(p.rand, workloads), func(name string) bool {
		return rate(name) < worst
	})
	suspects = suspects[:(len(suspects)+1)/2]
	return slices.DeleteFunc(slices.Clone(workloads), func(name string) bool {
		return slices.Contains(suspects, name)
	})
}
