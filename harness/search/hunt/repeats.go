package hunt

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/hunt/result"
)

// The repeat of a spoiled round has at most gentleRate operations a second. On an overloaded
// machine the store gets gentleSettleFactor times as long to settle.
const gentleRate, gentleSettleFactor = 100, 3

// nextRepeat is the source of the rounds that an entry has called for, see [planner.planRepeat].
func (p *planner) nextRepeat() (round, bool) {
	answered := p.handledEntries(forSweep, forSearch, forOldFailure, forLead, forEpisode, forControl, forStuckChange)
	for i, e := range p.log {
		if e.Repeat == nil || answered[i] || p.stoppedByFailFast() {
			continue
		}
		if r := *e.Repeat; p.timeLeft() > 0 || !p.endsWithBudget(r) {
			r.Answers = i
			return r, true
		}
	}
	return round{}, false
}

// planRepeat decides whether a run without a new failure should run again, and notes that in its
// entry. It returns what to tell the user, if anything.
func (p *planner) planRepeat(e *logEntry, a *attempt) (message string) {
	r := a.round
	r.Choices = nil // the first run has counted them

	switch {
	case a.lacksFunction:
		others := without(p.offer.Workloads, e.Unsupported)
		r.Workload = cmp.Or(joinWorkloads(without(r.workloads(), e.Unsupported)), others[0])
	case errors.Is(a.err, harness.ErrValueSize) && p.userChoices.ValueSize == "" && r.valueBytes() > 1:
		message = fmt.Sprintf("the store refuses values of %d bytes, so the hunt keeps to smaller ones", r.valueBytes())
		a.gaps = append(a.gaps, fmt.Sprintf("left out values of %d bytes: %v", r.valueBytes(), a.err))
		e.ValueMax = r.valueBytes() / 2
		r.ValueSize = formatByteSize(e.ValueMax)
	case isConfigRefusal(a.err) && p.dropRefusedChoice(&r):
		message = fmt.Sprintf("seed %d runs with less than was drawn: %v", r.Seed, a.err)
	default:
		return p.planGentleRepeat(e, a, r)
	}

	e.Repeat, e.Summary = &r, &result.RunSummary{EndedEarly: true} // this run says nothing about the store
	return message
}

func isConfigRefusal(err error) bool {
	return errors.Is(err, engine.ErrInvalid) || errors.Is(err, runner.ErrRefused)
}

// dropRefusedChoice takes back a choice that the store or the cluster may have refused. It reports
// whether there was one.
func (p *planner) dropRefusedChoice(r *round) bool {
	if r.Nodes != p.userChoices.Nodes || len(r.Settings) > 0 { // the survey had the user's cluster
		r.Nodes, r.Settings = p.userChoices.Nodes, nil
		return true
	}
	if r.Faults != nil { // an old schedule may name nodes that are gone
		r.Faults = nil
		return true
	}
	if r.isEpisode() {
		return false
	}
	faults := parseFaultList(r.Nemesis) // some faults cannot be combined
	r.Nemesis = faults[0].String()
	return len(faults) > 1
}

// planGentleRepeat plans one repeat of a run without a verdict, if the hunt or the machine may be
// the cause. Later rounds stay below a load that has spoiled a run.
func (p *planner) planGentleRepeat(e *logEntry, a *attempt, r round) (message string) {
	if len(a.unknownReasons()) == 0 || a.err != nil || !r.countsAsSeedRun() || r.Limit != "" {
		return ""
	}

	several, cause := strings.Contains(r.Nemesis, ",") && r.Faults == nil && !r.isEpisode(), ""
	switch {
	case several && slices.ContainsFunc(a.Faults, isUnfinishedChangeOrHook):
		cause = "a membership change or hook that the store did not finish among other faults"
	case r.valueBytes() > mediumValueBytesMax && p.userChoices.ValueSize == "":
		cause, e.ValueMax = "its load ("+r.describeLoad()+")", r.valueBytes()/4
	case r.Rate > max(usualRate, p.userChoices.Rate):
		cause, e.RateMax = "its load ("+r.describeLoad()+")", max(usualRate, r.Rate/4)
	case !a.observer.allNodesServe(): // the store may hang
		return ""
	case a.wasCrowdedOut():
		cause, r.WasCrowdedOut = "too many of the hunt's own clusters at once", true
	case a.observer.overloaded.Load():
		cause = "an overloaded machine"
	case several && (slices.ContainsFunc(a.Faults, isUnverified) || partitionsDroppedNothing(a.Faults)):
		cause = "a fault that could not be verified among the others"
		kinds := strings.Split(r.Nemesis, ",") // in another order the seed gives other faults
		slices.Reverse(kinds)
		r.Nemesis = strings.Join(kinds, ",")
	default:
		return ""
	}

	if !r.isEpisode() { // which would only leave out requests
		r.Rate = cmp.Or(p.userChoices.Rate, min(gentleRate, cmp.Or(r.Rate, gentleRate)))
	}
	r.Concurrency, r.ValueSize = p.userChoices.Concurrency, p.userChoices.ValueSize
	if a.observer.overloaded.Load() {
		setDefault(&r.TimeLimits.Settle, gentleSettleFactor*p.offer.TimeLimits.Settle)
	}
	if r.Form != unusualKeys {
		r.Form = plainData
	}
	if several && p.offer.CanAlternateFaults {
		r.Overlap = cmp.Or(p.userChoices.Overlap, engine.OverlapNone)
	}

	r.Limit = fmt.Sprintf("seed %d had no verdict, with %s: %s (%s)",
		r.Seed, cause, a.unknownReasons()[0], relativeRunPath(a.Dir))
	e.Repeat = &r
	return r.Limit + "; it is repeated alone and more gently, if there is time"
}

// unfinishedFaults describes the changes and hooks that the store has not finished in a failed run.
// They may be a bug of their own.
func (a *attempt) unfinishedFaults() (limits []string) {
	for _, f := range a.Faults {
		if isUnfinishedChangeOrHook(f) && !a.interrupted {
			limits = append(limits, fmt.Sprintf("seed %d also did not finish %v: %s (%s)",
				a.round.Seed, namedFault{f.Fault.Kind, f.Fault.Name},
				strings.Join(f.Evidence.Problems, "; "), relativeRunPath(a.Dir)))
		}
	}
	return limits
}

func isUnverified(f harness.FaultRecord) bool { return !f.Evidence.IsVerified() && !f.Evidence.Missed }

// isUnfinishedChangeOrHook reports whether a fault is a membership change or hook that the store
// did not finish.
func isUnfinishedChangeOrHook(f harness.FaultRecord) bool {
	return isUnverified(f) && f.Fault.Does(harness.ChangesMembers|harness.RunsTask)
}

// partitionsDroppedNothing reports whether there were partitions, and all were between idle nodes.
func partitionsDroppedNothing(faults []harness.FaultRecord) bool {
	return slices.ContainsFunc(faults, func(f harness.FaultRecord) bool {
		return f.Fault.Does(harness.BlocksLinks)
	}) && !slices.ContainsFunc(faults, func(f harness.FaultRecord) bool { return f.Evidence.Dropped > 0 })
}
