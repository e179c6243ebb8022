package result

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/search/seeds"
	"cartwheel/harness/verdict/failure"
)

// replayLog computes a part by applying all entries of a log. ok is false if the log does not
// belong to the saved part, or if the log records less progress than the saved part.
func replayLog[E AnyEntry](log []E, saved Part) (p Part, ok bool) {
	if len(log) == 0 || log[0].entry().Start == nil {
		return p, false
	}

	p, err := Decode(log[0].entry().Start.Encode()) // a deep copy
	if err != nil || p.checkSameHunt(saved) != nil || p.Number != saved.Number {
		return p, false
	}

	replaced, excused := map[int]bool{}, map[int]bool{}
	for _, e := range log {
		excused[e.entry().Excuses] = true
		for _, i := range e.entry().Replaces {
			replaced[i] = true
		}
	}

	for i := range log {
		e := log[i].entry()
		switch {
		case e.Summary == nil:
		case replaced[i] && e.Provisional:
			e.Summary = nil
		case replaced[i]:
			e.Summary, e.Extra = new(OnlyFailures(*e.Summary, "runs that were repeated")), true
		case excused[i]:
			e.Summary = new(*e.Summary)
			e.Summary.LacksCoverage = true
		}
		p.applyEntry(e)
	}
	return p, p.Took >= saved.Took
}

// OnlyFailures reduces a finding to what a hunt counts for an extra run, see Tally.Extra. The
// result keeps the run's named failures but not its coverage, and attributes all of the run's time
// to the given activity.
func OnlyFailures(f RunSummary, activity string) RunSummary {
	var took time.Duration
	for _, d := range f.Record.Spent {
		took += d
	}
	unnamed := func(g Group) bool { return g.Name == "" }
	return RunSummary{
		Verdict:  f.Verdict,
		Known:    f.Known,
		After:    f.After,
		Limits:   f.Limits,
		Failures: slices.DeleteFunc(slices.Clone(f.Failures), unnamed),
		Record:   Record{Spent: map[string]time.Duration{activity: took}, Leads: f.Record.Leads},
	}
}

// applyEntry adds the next entry of the log.
func (p *Part) applyEntry(e Entry) {
	p.Took, p.Stopped, p.Running = max(p.Took, e.After), e.End, !e.End
	if p.Problem == "" {
		p.Problem, p.BaselineUnusable = e.Problem, e.BaselineUnusable
	}
	p.BaselineMissed = failure.Union(p.BaselineMissed, e.BaselineMissed)
	if e.Summary != nil {
		p.applyRun(e, *e.Summary)
	}
	if e.Shrunk != nil {
		mergeIntoGroups(&p.Groups, *e.Shrunk)
		p.renameShrunkGroups()
	}
	if e.Compared != nil {
		p.applyComparisons(e.Compared)
	}
}

func (p *Part) applyRun(e Entry, f RunSummary) {
	out := seeds.Outcome{Seed: e.Seed, End: seeds.Passed}
	if len(f.Failures) > 0 {
		out.End = seeds.Failed
	}

	if e.Extra {
		p.Tally.addExtraRun(f)
	} else {
		next := p.nextSeed()
		p.Tally.add(out, f)
		p.markCounted(e.Seed, next)
	}

	var names []string
	for _, g := range f.Failures {
		g.Count, g.After, g.Problem = 1, f.After, truncateUTF8(g.Problem, descriptionBytesMax)
		mergeIntoGroups(&p.Groups, g)
		names = append(names, g.Kind.String())
	}

	if f.Verdict == harness.Unknown && names == nil && (!e.Extra || e.Provisional) && !f.LacksCoverage {
		mergeIntoGroups(&p.Groups, Group{
			End: string(f.Verdict), What: normalizeMessage(strings.Join(f.Reasons, "\n")),
			Count:   1,
			First:   Example{e.Seed, f.Repeat, f.Run},
			After:   f.After,
			Problem: truncateUTF8("UNKNOWN: "+strings.Join(f.Reasons, "; "), descriptionBytesMax),
		})
	}

	for i, l := range p.Tally.Leads {
		if slices.Contains(f.Record.Followed, l.Name) {
			p.Tally.Leads[i].Outcome = fmt.Sprintf("seed %d showed %s",
				e.Seed, cmp.Or(strings.Join(names, " and "), "no violation"))
		}
	}
}
