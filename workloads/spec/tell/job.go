package main

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"

	"cartwheel/harness/report"
)

// describeSpecs returns the specs by their subjects, in the order in which they were listed. results is
// the absolute path of the results folder.
func describeSpecs(listed []spec, ended []*specOutput, results string) (groups []report.SpecGroup) {
	seen := make(map[string]bool) // a spec is listed once for each cluster
	for _, s := range listed {
		if seen[s.title] {
			continue
		}
		seen[s.title] = true

		row := report.JobSpec{Name: s.name, Sentence: s.sentence}
		for _, o := range ended {
			switch {
			case o.title != s.title:
			case o.wasSimulated():
				row.Simulated = o.describeRun(results)
			default:
				row.Real = o.describeRun(results)
			}
		}

		at := slices.IndexFunc(groups, func(g report.SpecGroup) bool { return g.Title == s.subject })
		if at < 0 {
			at, groups = len(groups), append(groups, report.SpecGroup{Title: s.subject})
		}
		groups[at].Specs = append(groups[at].Specs, row)
	}
	return groups
}

func (o *specOutput) describeRun(results string) report.SpecRun {
	run := report.SpecRun{Failed: o.failure != nil, Needs: o.needs}
	if o.row != nil {
		run.Outcome = o.row.actual()
		if page, err := filepath.Rel(results, o.row.reportPath()); err == nil {
			run.Page = filepath.ToSlash(page)
		}
	}

	switch {
	case run.Failed && !strings.HasPrefix(run.Outcome, "FAILED"): // its suite has not reported the failure
		run.Outcome = strings.TrimSpace("FAILED " + run.Outcome)
	case o.skipped && run.Needs == "":
		run.Outcome = cmp.Or(run.Outcome, "skipped")
	case !o.skipped:
		run.Outcome = cmp.Or(run.Outcome, "no run")
	}
	return run
}

// describeFailures explains one failure for each cause, and only names the others.
func describeFailures(failed []*specOutput, results string) (all []report.JobFailure) {
	for _, group := range groupBy(failed, func(o *specOutput) string { return cmp.Or(o.cause, o.title) }) {
		lines := slices.DeleteFunc(slices.Clone(group[0].failure), func(line string) bool { return line == "" })
		if len(group) > 1 {
			lines = append(lines, "  the same cause failed: "+joinNames(group[1:]))
		}
		all = append(all, report.JobFailure{Lines: lines, Page: group[0].describeRun(results).Page})
	}
	return all
}
