package result

import (
	"cmp"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/verdict/failure"
)

const (
	// NoFaultsColumn is the column of a [Grid] for runs without faults, and for failures that came
	// before the first fault of their run.
	NoFaultsColumn = "no faults"
	// WholeClusterRow is the row of a [Grid] for the checks that belong to no workload, such as
	// crashes.
	WholeClusterRow = "whole cluster"
)

// A Grid has the results of runs by workload, and then by kind of fault.
type Grid map[string]map[string]Cell

// A Cell counts the runs of one workload under one kind of fault. A run has neither passed nor
// failed if it could not be checked, or if its failure is attributed to another kind of fault.
type Cell struct {
	Runs     int      `json:"runs"`
	Passed   int      `json:"passed,omitempty"`
	Failed   int      `json:"failed,omitempty"`
	Failures []string `json:"failures,omitempty"` // their names, sorted
	// Suspicious counts the unknown runs in which the store misbehaved. Passed runs do not excuse them.
	Suspicious int `json:"suspicious,omitempty"`
}

func (g *Grid) set(workload, kind string, c Cell) {
	if *g == nil {
		*g = Grid{}
	}
	if (*g)[workload] == nil {
		(*g)[workload] = map[string]Cell{}
	}
	(*g)[workload][kind] = c
}

func (g *Grid) merge(other Grid) {
	for workload, row := range other {
		for kind, more := range row {
			c := (*g)[workload][kind]
			g.set(workload, kind, Cell{
				Runs: c.Runs + more.Runs, Passed: c.Passed + more.Passed, Suspicious: c.Suspicious + more.Suspicious,
				Failed: c.Failed + more.Failed, Failures: failure.Union(c.Failures, more.Failures),
			})
		}
	}
}

// renameFailures replaces the names of failures. newNames is indexed by the old name.
func (g Grid) renameFailures(newNames map[string]string) {
	for _, row := range g {
		for kind, c := range row {
			for i, name := range c.Failures {
				c.Failures[i] = cmp.Or(newNames[name], name)
			}
			c.Failures = failure.Union(c.Failures)
			row[kind] = c
		}
	}
}

// AddGrid adds a run of the build under test to the grid, with its known and new failures.
func (r *Record) AddGrid(res harness.Result, failures []failure.Failure) {
	var run Grid
	for _, f := range failures {
		for _, in := range f.Instances() {
			row := cmp.Or(in.Workload, gridRowFor(res.Plan, in.Checker, in.CheckerWorkload))
			kind := cmp.Or(in.Cause(f.Name), NoFaultsColumn)
			needsNoFault := len(failure.Parse(f.Name).Kinds) == 0 && !failure.KeepsNodesFromServing(f.Name)
			if needsNoFault && !slices.Contains(gridColumnsFor(res), kind) {
				kind = NoFaultsColumn // the fault had no effect
			}
			names := append(run[row][kind].Failures, f.Name)
			run.set(row, kind, Cell{Runs: 1, Failed: 1, Failures: names})
		}
	}

	for _, row := range append(workloadsOf(res.Plan), WholeClusterRow) {
		c := Cell{Runs: 1}
		if len(run[row]) == 0 && rowPassed(res, row) {
			c.Passed = 1
		} else if res.Verdict == harness.Unknown && doubt.Of(res).HasClass(doubt.Store) {
			c.Suspicious = 1
		}
		for _, kind := range gridColumnsFor(res) {
			if run[row][kind].Failed == 0 {
				run.set(row, kind, c)
			}
		}
	}
	r.Grid.merge(run)
}

// addDegradation marks the cell of a degradation, which has become a failure only after its run.
func (g *Grid) addDegradation(name string) {
	signature := failure.Parse(name)
	if signature.AnyFault { // the cells of its run already show that a check was undecided
		return
	}

	row, kind := cmp.Or(signature.Workload, WholeClusterRow), append(signature.Kinds, NoFaultsColumn)[0]
	cell := (*g)[row][kind]
	if cell.Failed == 0 {
		cell = Cell{Runs: max(cell.Runs, 1), Passed: max(cell.Passed-1, 0), Failed: 1}
	}
	cell.Failures = failure.Union(cell.Failures, []string{name})
	g.set(row, kind, cell)
}

func workloadsOf(p harness.Plan) (names []string) {
	for _, row := range WorkloadRowNames(p.Workload) {
		names = append(names, strings.TrimPrefix(row, WorkloadRowName("")))
	}
	return names
}

// gridRowFor returns the row for the findings of a checker. workload is its
// [harness.Finding.Workload].
func gridRowFor(p harness.Plan, checker, workload string) string {
	switch workloads := workloadsOf(p); {
	case checker == "" || failure.IsClusterChecker(checker):
	case len(workloads) == 1:
		return workloads[0]
	case workload != "":
		return workload
	}
	return WholeClusterRow
}

// gridColumnsFor returns the kinds of a run's verified faults, or [NoFaultsColumn] if the run has
// injected none. A run that never reached its checkers has no column.
func gridColumnsFor(res harness.Result) []string {
	if len(res.Findings) == 0 {
		return nil
	}

	var verified []string
	injected := false
	for _, r := range res.Faults {
		if !failure.IsInjected(r.Fault) {
			continue
		}
		injected = true
		if !r.Evidence.IsVerified() {
			continue
		}
		verified = append(verified, failure.FaultKind(r.Fault))
		if r.Fault.Does(harness.DropsUnsynced) { // a power loss at a crash point is of both kinds
			verified = append(verified, r.Fault.Kind)
		}
	}

	if !injected {
		return []string{NoFaultsColumn}
	}
	return failure.Union(verified)
}

func (g Grid) hasPassedWorkload() bool {
	for workload, row := range g {
		for _, cell := range row {
			if workload != WholeClusterRow && cell.Passed > 0 {
				return true
			}
		}
	}
	return false
}

// rowPassed reports whether a run was complete and had the required events of a row, all checkers
// of the row are valid, and at least one of those checkers had something to check.
func rowPassed(res harness.Result, row string) bool {
	if len(doubt.Of(res).AboutWholeRun().Except(doubt.Coverage)) > 0 || property.HasFailedFunction(res, row) {
		return false
	}

	for _, event := range res.Events {
		if event.Count == 0 && cmp.Or(event.Workload, res.Plan.Workload) == row {
			return false
		}
	}
	for _, claim := range res.Claims {
		if claim.Missed() && cmp.Or(claim.Workload, gridRowFor(res.Plan, claim.Checker, "")) == row {
			return false
		}
	}

	checked := false
	for _, f := range res.Findings {
		if gridRowFor(res.Plan, f.Checker, f.Workload) != row {
			continue
		}
		if f.Verdict != harness.Valid {
			return false
		}
		checked = checked || !f.Unchecked && !f.Informational
	}
	return checked
}
