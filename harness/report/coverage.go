package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"text/tabwriter"

	"cartwheel/harness"
)

// A CoverageRow counts how often a kind of fault was injected under a workload.
type CoverageRow struct {
	Kind     string `json:"kind"`
	Name     string `json:"name"` // the fault's variant; "*" if the whole kind was skipped
	Workload string `json:"workload"`
	Backend  string `json:"world"`
	Store    string `json:"store,omitempty"` // empty for the reference store
	// Installed counts the faults that were verified to be injected, active and healed.
	Installed int `json:"installed"`
	// Indeterminate counts the faults that were not verified, or were planned and never began.
	Indeterminate int    `json:"indeterminate"`
	Skipped       int    `json:"skipped"`       // runs that had to skip it
	Why           string `json:"why,omitempty"` // the reason of the last run that skipped it
}

// CountFaultCoverage counts the faults of runs by kind, name, workload, cluster and store.
func CountFaultCoverage(runs []harness.Result) []CoverageRow {
	type slot struct{ kind, name, workload, world, store string }
	rows := make(map[slot]*CoverageRow)
	row := func(p harness.Plan, kind, name string) *CoverageRow {
		s := slot{kind, name, p.Workload, p.Backend, ""}
		if p.ThirdParty() {
			s.store = p.Target
		}
		if rows[s] == nil {
			rows[s] = &CoverageRow{Kind: kind, Name: name, Workload: p.Workload, Backend: p.Backend, Store: s.store}
		}
		return rows[s]
	}

	for _, res := range runs {
		for _, f := range injectedAndPlannedFaults(res) {
			if r := row(res.Plan, f.Fault.Kind, f.Fault.Name); f.Evidence.IsVerified() {
				r.Installed++
			} else {
				r.Indeterminate++
			}
		}
		for _, s := range res.Plan.Skipped {
			r := row(res.Plan, s.Kind, cmp.Or(s.Name, "*"))
			r.Skipped++
			r.Why = s.Why
		}
	}

	out := make([]CoverageRow, 0, len(rows))
	for _, r := range rows {
		out = append(out, *r)
	}

	slices.SortFunc(out, func(a, b CoverageRow) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name),
			cmp.Compare(a.Workload, b.Workload), cmp.Compare(a.Backend, b.Backend), cmp.Compare(a.Store, b.Store))
	})
	return out
}

// WriteFaultCoverage prints a table of the rows, and what they add up to.
func WriteFaultCoverage(w io.Writer, rows []CoverageRow) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(t, "fault\ttarget\tworkload\tcluster\tstore\tinstalled\tindeterminate\tskipped\t")
	var sum CoverageRow
	for _, r := range rows {
		sum.Installed += r.Installed
		sum.Indeterminate += r.Indeterminate
		sum.Skipped += r.Skipped
		_, _ = fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%d\t%d\t%d\t%s\n",
			r.Kind, r.Name, r.Workload, r.Backend, r.Store, r.Installed, r.Indeterminate, r.Skipped, r.Why)
	}

	_, _ = fmt.Fprintf(t, "all\t\t\t\t\t%d\t%d\t%d\t\n", sum.Installed, sum.Indeterminate, sum.Skipped)
	if err := t.Flush(); err != nil {
		return fmt.Errorf("print coverage: %w", err)
	}
	return nil
}
