package realnodes

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/harness/suite"
	"cartwheel/internal/engine"
)

// The repeat of a spoiled round has at most gentleRate operations a second. On an overloaded
// machine the store gets gentleSettle times as long to settle.
const gentleRate, gentleSettle = 100, 3

func refused(err error) bool {
	return errors.Is(err, suite.ErrKnobs) || errors.Is(err, runner.ErrRefused)
}

// acceptable returns a round without what the hunt has drawn and an error refuses. It is the same
// round if there is nothing to take back.
func (p *planner) acceptable(r round, err error) round {
	switch {
	case errors.Is(err, harness.ErrValueSize):
		p.offer.ValueLimit = max(1, min(p.offer.ValueLimit, r.valueBytes()/2))
		r.reset(harness.AdjustValueSize, p.knobs)
		r.set(harness.AdjustValueSize, fmt.Sprint(p.offer.ValueLimit, "B"))
	case !refused(err):
	case r.Nodes != p.knobs.Nodes || r.Settings != p.knobs.Settings: // the survey had these
		r.Nodes, r.Settings = p.knobs.Nodes, p.knobs.Settings
	default: // some faults cannot be combined
		r.Nemesis, _, _ = strings.Cut(r.Nemesis, ",")
		r.Nemesis, _, _ = strings.Cut(r.Nemesis, "+")
	}
	return r
}

// gentler returns a round to repeat, if a run has no verdict and the hunt or the machine may be the
// cause. Otherwise the cause is empty. Later rounds stay below a load that has spoiled one.
func (p *planner) gentler(r round, a attempt) (again round, cause string) {
	if len(a.doubts()) == 0 || a.err != nil {
		return r, ""
	}
	several := strings.Contains(r.Nemesis, ",") && r.Schedule == ""
	large := r.valueBytes() > max(mediumMax, round{Knobs: p.knobs}.valueBytes())
	switch {
	case several && slices.ContainsFunc(a.Faults, unfinished):
		cause = "a membership change or hook that the store did not finish among other faults"
	case large:
		cause = "its load (" + r.load() + ")"
		p.offer.ValueLimit = min(p.offer.ValueLimit, r.valueBytes()/4)
	case r.Rate > max(usualRate, p.knobs.Rate):
		cause = "its load (" + r.load() + ")"
		p.rateMax = min(p.rateMax, max(usualRate, r.Rate/4))
	case !a.serving: // the store may hang
		return r, ""
	case a.overloaded:
		cause = "an overloaded machine"
	case several && (slices.ContainsFunc(a.Faults, unverified) || droppedNothing(a.Faults)):
		cause = "a fault that could not be verified among the others"
		r.Seed += 1 << 32
	default:
		return r, ""
	}
	r.Rate = cmp.Or(p.knobs.Rate, min(gentleRate, cmp.Or(r.Rate, gentleRate)))
	if a.overloaded {
		r.Pace.Settle = cmp.Or(p.knobs.Pace.Settle, gentleSettle*p.offer.Pace.Settle)
	}
	r.Concurrency = p.knobs.Concurrency
	r.reset(harness.AdjustValueSize, p.knobs)
	if r.form != unusualKeys {
		r.form = plainData
	}
	if several && p.offer.Turns {
		r.reset("overlap", p.knobs)
		r.set("overlap", engine.OverlapNone)
	}
	return r, cause
}

func unverified(f harness.FaultRecord) bool { return !f.Evidence.Proven() && !f.Evidence.Missed }

// unfinished reports whether a fault is a membership change or hook that the store did not finish.
func unfinished(f harness.FaultRecord) bool {
	return unverified(f) && f.Fault.Does(harness.ChangesMembers|harness.RunsTask)
}

// droppedNothing reports whether there were partitions, and all were between idle nodes.
func droppedNothing(faults []harness.FaultRecord) bool {
	return slices.ContainsFunc(faults, func(f harness.FaultRecord) bool {
		return f.Fault.Does(harness.BlocksLinks)
	}) && !slices.ContainsFunc(faults, func(f harness.FaultRecord) bool {
		return f.Evidence.Dropped > 0
	})
}
