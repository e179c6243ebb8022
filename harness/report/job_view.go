package report

import (
	"cmp"
	"html/template"
	"io/fs"
	"path"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/script"
	"cartwheel/harness/history"
	"cartwheel/harness/history/batch"
)

// A jobView is a job as its page shows it.
type jobView struct {
	Job
	Tables  []specTable
	Runs    []*runRow   // those that the results folder has
	Picture *jobPicture // optional
}

// A specTable has the rows of a [SpecGroup]. Its episodes are alike, so the page folds them.
type specTable struct {
	Title          string
	Rows, Episodes []specRow
}

// A specRow is a spec with its runs.
type specRow struct {
	Name, Sentence  string
	Simulated, Real specCell
}

// A specCell is a spec on one cluster.
type specCell struct {
	SpecRun
	Run *runRow // nil if the results folder lacks it
}

// A jobPicture shows the siblings of a scenario.
type jobPicture struct {
	specRow
	Page  string
	Steps []string
	Graph template.HTML
}

// newJobView returns the view of a job, and the runs that do not belong to the job.
func newJobView(job Job, runs []runRow) (*jobView, []runRow) {
	view, others := &jobView{Job: job}, slices.Clone(runs)
	cellOf := func(run SpecRun) specCell {
		at := slices.IndexFunc(others, func(r runRow) bool {
			return run.Page != "" && path.Dir(r.Link) == path.Dir(run.Page)
		})
		if at < 0 {
			return specCell{SpecRun: run}
		}

		own := new(others[at])
		view.Runs, others = append(view.Runs, own), slices.Delete(others, at, at+1)
		return specCell{run, own}
	}

	for _, group := range job.Groups {
		table := specTable{Title: group.Title}
		for _, spec := range group.Specs {
			row := specRow{spec.Name, spec.Sentence, cellOf(spec.Simulated), cellOf(spec.Real)}
			if run := row.mainRun(); run != nil && run.Plan.Episode != "" {
				table.Episodes = append(table.Episodes, row)
			} else {
				table.Rows = append(table.Rows, row)
			}
		}
		view.Tables = append(view.Tables, table)
	}
	return view, others
}

// mainRun returns the run on real nodes, or else the simulated one, or nil.
func (r specRow) mainRun() *runRow { return cmp.Or(r.Real.Run, r.Simulated.Run) }

// FailedEpisodes counts the episodes that have failed on some cluster.
func (t specTable) FailedEpisodes() (n int) {
	for _, row := range t.Episodes {
		if row.Simulated.Failed || row.Real.Failed {
			n++
		}
	}
	return n
}

// Operations counts those of all runs.
func (v jobView) Operations() (n int) {
	for _, r := range v.Runs {
		n += r.Ops
	}
	return n
}

// Faults counts the verified faults of all runs.
func (v jobView) Faults() (n int) {
	for _, r := range v.Runs {
		n += r.verifiedFaults
	}
	return n
}

// pictureOpsMax is the size up to which a run's writes make a clear picture.
const pictureOpsMax = 100

// addPicture draws the siblings of the job's first spec, if that is a short scenario which has some.
// A job that has failed leads with its failures instead.
func (v *jobView) addPicture(results fs.FS) {
	if !v.Passed || len(v.Tables) == 0 || len(v.Tables[0].Rows) == 0 {
		return
	}
	row := v.Tables[0].Rows[0]
	run := row.mainRun()
	if run == nil || run.Ops > pictureOpsMax {
		return
	}

	file, err := results.Open(path.Join(path.Dir(run.Link), historyFile))
	if err != nil { // the page is whole without a picture
		return
	}
	defer func() { _ = file.Close() }() // the file was only read

	lines, _, err := history.Read(file)
	outcome, isScripted := script.OutcomeOf(lines)
	if err != nil || !isScripted {
		return
	}
	if graph := newAnalysis(harness.Result{Plan: run.Plan}, batch.Of(lines)).drawSiblings(); graph != "" {
		v.Picture = &jobPicture{specRow: row, Page: run.Link, Steps: outcome.Steps, Graph: graph}
	}
}
