package realnodes

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/hunt"
	"cartwheel/harness/suite"
	"cartwheel/internal/search/failure"
	"cartwheel/internal/search/repro"
)

// exampleMax is the number of sentences of an anomaly's explanation that a hunt shows.
const exampleMax = 3

// isNew reports whether a run has a failure that no experiment can turn into a known one.
func (h *Hunt) isNew(res harness.Result) bool {
	return slices.ContainsFunc(failure.Symptoms(res), func(s failure.Symptom) bool {
		return !h.known.Mentions(s.String())
	})
}

// nameFailures adds the failures of a round to its finding.
func (h *Hunt) nameFailures(ctx context.Context, r round, res harness.Result, f *hunt.Finding,
) error {
	replay := func(ctx context.Context, c repro.Case) (harness.Result, error) {
		h.Say("    seed %d: looking for %s", r.Seed, c.Failure)
		if c.Test.TakesTurns() && len(c.Faults) < len(res.Plan.Schedule) {
			c.Run = condensed(c.Run)
		}
		if !slices.ContainsFunc(c.Faults, func(f harness.Fault) bool { return f.Upgrade }) {
			c.Test.UpgradeFrom = "" // or only the old version would run
		}
		// The stored test has only references to the secrets of the command line.
		t := &c.Test
		t.Client, t.Ready, t.Quiescent, t.Workload = r.Client, r.Ready, r.Quiescent, r.Workload
		if r.Settings != "" {
			t.Settings = strings.Split(r.Settings, ",")
		}
		return suite.ReplayCase(ctx, c.Encode(), suite.Replaying{
			Results: filepath.Dir(res.Dir), Program: r.Program,
			Made: suite.Made{Store: r.Store, There: r.There},
		})
	}
	names, err := h.names(ctx, replay, res)
	f.Known = len(names) > 0
	for _, n := range names {
		symptom, _ := failure.Split(n.Name)
		s, _ := failure.Find(n.Result, symptom)
		f.Failures = append(f.Failures, hunt.Group{
			Kind: hunt.Kind{
				End: string(harness.Invalid), Checker: s.Checker, What: s.Kind, Site: s.Site,
				Name: n.Name,
			},
			First: hunt.Example{
				Seed: r.Seed, Repeat: n.Result.Plan.Repeat, Run: h.relative(n.Result.Dir),
			},
			Says: strings.Join(s.Story[:min(len(s.Story), exampleMax)], "\n"), Unsure: n.Unsure,
		})
		if !n.Unsure {
			h.mu.Lock()
			h.planner.noteFailure(n.Name)
			h.mu.Unlock()
		}
		status := "known"
		if h.known.Failures[n.Name] == "" {
			status, f.Known = "new", false
			h.fail()
		}
		h.Say("    seed %d: %s, %s", r.Seed, n.Name, status)
	}
	return err
}

// undecided returns a group for each checker without a verdict in a failed run, because it may have
// met another bug. Nodes that have crashed or do not serve are explanation enough, as is a run that
// the hunt cut off.
func undecided(a attempt, run hunt.Example) (groups []hunt.Group) {
	if a.interrupted {
		return nil
	}
	for _, f := range a.Findings {
		switch down := f.Checker == "crashes" || f.Checker == "liveness"; {
		case down && f.Verdict == harness.Invalid:
			return nil
		case !down && f.Verdict == harness.Unknown:
			groups = append(groups, hunt.Group{
				Kind: hunt.Kind{
					End: string(f.Verdict), Checker: f.Checker, What: "undecided beside another failure",
				},
				First: run, Says: f.Summary,
			})
		}
	}
	return groups
}

// names names the failures of a run. It replays the run only for what this hunt has not found out
// yet.
func (h *Hunt) names(ctx context.Context, replay repro.Runner, res harness.Result,
) (names []repro.Named, err error) {
	kinds := failure.Under(res)
	run, unread := repro.RunOf(res)
	var open []string
	for _, s := range failure.Symptoms(res) {
		whole, bare := failure.Name(s.String(), kinds), failure.Name(s.String(), nil)
		settled, isSettled := h.settled.Load(whole)
		_, needsNone := h.settled.Load(bare)
		switch {
		case isSettled:
			names = append(names, repro.Named{Name: settled.(string), Result: res})
		case len(kinds) > 0 && h.known.Failures[whole] != "":
			names = append(names, repro.Named{Name: whole, Result: res})
		case needsNone && h.known.Failures[bare] == "": // the hunt fails anyway
			names = append(names, repro.Named{Name: bare, Result: res})
		case unread != nil, h.FailFast && h.Shrink == 0 && h.failed.Load():
			names = append(names, repro.Named{Name: whole, Result: res, Unsure: len(kinds) > 0})
		default:
			open = append(open, s.String())
		}
	}
	found, err := h.isolate(ctx, replay, run, res, open)
	for _, n := range found {
		symptom, needed := failure.Split(n.Name)
		bare := failure.Name(symptom, nil)
		switch _, needsNone := h.settled.Load(bare); {
		case n.Unsure && needsNone && ctx.Err() != nil: // or every hunt's last run would be new
			n.Name, n.Unsure = bare, false
		case n.Unsure:
		case len(needed) == 0:
			h.settled.Store(failure.Name(symptom, kinds), bare)
			h.settled.Store(bare, bare)
		default:
			h.settled.Store(n.Name, n.Name)
		}
		names = append(names, n)
	}
	return names, err
}
