package report

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/legacy"
	"cartwheel/internal/output"
	"cartwheel/internal/plaintext"
)

const (
	runsMax           = 1000 // only the newest runs are listed
	runFolderDepthMax = 3    // maximum folder depth of a run; a hunt nests a folder per trial
)

// A runListPage is the page of all runs.
type runListPage struct {
	Root     string
	Job      *jobView       // nil if the newest runs belong to none
	Sections []runSection   // the runs that the job does not list
	Counts   []verdictCount // of those runs, by class
	Only     string         // the class to filter by; empty for all
	Omitted  int            // older runs that are not listed
	Names    [][2]string
	Figures  []map[int]string // each run's figure values, by index in Names
}

// A runSection has the runs with the same expected verdict.
type runSection struct {
	Title, Doc string
	Groups     []runGroup
}

// A runGroup has the runs of a workload, the newest first.
type runGroup struct {
	Workload string
	Counts   string // "12 runs: 11 valid, 1 unknown"
	Runs     []runRow
}

type verdictCount struct {
	Class string
	Runs  int
}

// Label is the display name of the class.
func (c verdictCount) Label() string { return classLabel(c.Class) }

// A runRow is one row in the list of runs. It keeps little of the result, because there may be
// thousands.
type runRow struct {
	Link     string // its folder
	Class    string // see [verdictClass]
	Label    string // display name of the verdict
	Headline string
	Plan     harness.Plan // without its schedule
	Started  time.Time
	Ops      int // completed operations
	Place    int // index in [runListPage.Figures]
	page     bool
	figures  []Figure

	verifiedFaults int
}

// forEachRun calls yield for each run under results, with its folder. Runs that are in progress,
// were killed or have a damaged verdict file are included as unknown.
func forEachRun(results fs.FS, yield func(dir string, res harness.Result)) error {
	err := fs.WalkDir(results, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil && name == ".":
			return err
		case err != nil: // it was removed during the walk
			return nil
		case d.IsDir() && strings.Count(name, "/") >= runFolderDepthMax:
			return fs.SkipDir
		case d.IsDir() || d.Name() != "verdict.json":
			return nil
		}

		var res harness.Result
		data, err := fs.ReadFile(results, name)
		if err == nil {
			res, err = legacy.DecodeResult(data)
		}
		if err != nil {
			res = harness.Result{Verdict: harness.Unknown, Reasons: []string{err.Error()}}
		}

		res.Plan.Suite = cmp.Or(res.Plan.Suite, path.Dir(name))
		yield(path.Dir(name), res)
		return nil
	})
	if err != nil {
		return fmt.Errorf("look for runs: %w", err)
	}
	return nil
}

// listRuns lists the runs of a folder, newest first.
func listRuns(results fs.FS) ([]runRow, error) {
	var runs []runRow
	err := forEachRun(results, func(dir string, res harness.Result) {
		run := runRow{
			Link: dir + "/", Class: verdictClass(res, res.Verdict), Label: res.Word(), Plan: res.Plan,
			Started: res.Started, Ops: outcomeCounts(res.Stats).Total(), figures: ComparableFigures(res),
		}
		run.Plan.Schedule = nil
		for _, f := range res.Faults {
			if f.Evidence.IsVerified() {
				run.verifiedFaults++
			}
		}
		if len(res.Reasons) > 0 {
			run.Headline = plaintext.Truncate(withoutExample(res.Reasons[0], res.Findings), figureTextLenMax)
		}
		_, err := fs.Stat(results, path.Join(dir, IndexFile))
		run.page = err == nil
		runs = append(runs, run)
	})

	slices.SortFunc(runs, func(a, b runRow) int {
		return cmp.Or(b.Started.Compare(a.Started), cmp.Compare(a.Link, b.Link))
	})
	return runs, err
}

// newRunListPage builds the page's data. root names the results folder. If only is set, the sections
// include only the runs of that class.
func newRunListPage(root string, results fs.FS, runs []runRow, only string) runListPage {
	l := runListPage{Root: root, Only: only}
	if job := readCurrentJob(results, runs); job != nil {
		l.Job, runs = newJobView(*job, runs)
		l.Job.addPicture(results)
		for _, run := range l.Job.Runs {
			run.Place = l.addFigures(run.figures)
		}
	}

	for _, c := range []string{"invalid", "unknown", "valid", "found"} {
		l.Counts = append(l.Counts, verdictCount{c, countClass(runs, c)})
	}
	if only != "" {
		runs = slices.DeleteFunc(slices.Clone(runs), func(r runRow) bool { return r.Class != only })
	}

	l.Omitted = max(0, len(runs)-runsMax)
	runs = runs[:len(runs)-l.Omitted]
	sections := []runSection{
		{Title: "Tests", Doc: "The store is expected to satisfy its claims."},
		{
			Title: "Expected failures",
			Doc:   "These runs are expected to fail. They show that the checkers detect violations.",
		},
	}

	for _, r := range runs {
		r.Place = l.addFigures(r.figures)
		s := &sections[0]
		if r.Plan.ExpectsViolation() {
			s = &sections[1]
		}

		name := cmp.Or(r.Plan.Workload, r.Plan.Suite)
		at := slices.IndexFunc(s.Groups, func(g runGroup) bool { return g.Workload == name })
		if at < 0 {
			at = len(s.Groups)
			s.Groups = append(s.Groups, runGroup{Workload: name})
		}
		s.Groups[at].Runs = append(s.Groups[at].Runs, r)
	}

	for _, s := range sections {
		for i := range s.Groups {
			s.Groups[i].Counts = formatVerdictCounts(s.Groups[i].Runs)
		}
		if len(s.Groups) > 0 {
			l.Sections = append(l.Sections, s)
		}
	}
	return l
}

// addFigures makes a run available for comparisons, and returns its index in l.Figures.
func (l *runListPage) addFigures(figures []Figure) int {
	values := make(map[int]string, len(figures))
	for _, f := range figures {
		name := [2]string{f.Group, f.Name}
		at := slices.Index(l.Names, name)
		if at < 0 {
			at, l.Names = len(l.Names), append(l.Names, name)
		}
		values[at] = f.Value
	}

	l.Figures = append(l.Figures, values)
	return len(l.Figures) - 1
}

// ShowsJob reports whether the page begins with a job. A filter leaves it out.
func (l runListPage) ShowsJob() bool { return l.Job != nil && l.Only == "" }

func countClass(runs []runRow, class string) (n int) {
	for _, r := range runs {
		if r.Class == class {
			n++
		}
	}
	return n
}

// formatVerdictCounts counts runs by verdict.
func formatVerdictCounts(runs []runRow) string {
	var parts []string
	for _, c := range []string{"invalid", "unknown", "valid", "found"} {
		if n := countClass(runs, c); n > 0 {
			parts = append(parts, GroupDigits(n)+" "+classLabel(c))
		}
	}
	return FormatCount(len(runs), "run", "runs") + ": " + strings.Join(parts, ", ")
}

// Store names the store and its version.
func (r runRow) Store() string { return storeNameWithVersion(r.Plan) }

// Faults lists the run's faults with spaces, at which a line can break.
func (r runRow) Faults() string { return strings.ReplaceAll(r.Plan.Nemesis, ",", ", ") }

// LoadTime returns the length of the load. It is rounded, because a scenario has no planned length.
func (r runRow) LoadTime() time.Duration {
	if r.Plan.Time < time.Second {
		return r.Plan.Time.Round(time.Millisecond)
	}
	return r.Plan.Time.Round(time.Second / 10)
}

// Settings says how the store was configured. A run with a damaged verdict has none.
func (r runRow) Settings() string {
	if r.Plan.Target == "" {
		return ""
	}
	return plaintext.Truncate(storeOptions(r.Plan), figureTextLenMax)
}

// StartTimeText returns when a run began, in UTC as its folder's name does.
func (r runRow) StartTimeText() string {
	if r.Started.IsZero() {
		return "?"
	}
	return r.Started.UTC().Format(time.DateTime)
}

var runListKind = PageKind("a list of runs", "cartwheel: runs")

// WriteRunList writes the list of all runs into the results folder, as [IndexFile]. The page needs
// no server. Concurrent writers take a lock, so that the last one lists all runs. An existing file
// that is not a list of runs is left alone.
func WriteRunList(results string) (err error) {
	dir, err := os.Open(results)
	if err != nil {
		return fmt.Errorf("list runs: %w", err)
	}
	defer func() { err = errors.Join(err, dir.Close()) }() // closing also unlocks it

	// Some file systems have no locks; there the list may lack a run until the next one ends.
	_ = syscall.Flock(int(dir.Fd()), syscall.LOCK_EX)
	file := filepath.Join(results, IndexFile)
	if err := runListKind.Check(file); errors.Is(err, output.ErrRefused) {
		return nil
	} else if err != nil {
		return fmt.Errorf("list runs: %w", err)
	}

	runs, err := listRuns(os.DirFS(results))
	if err != nil {
		return err
	}

	for i := range runs { // without a server, a link to a folder does not open its index
		if runs[i].page {
			runs[i].Link += IndexFile
		}
	}

	page := newRunListPage(filepath.Base(results), os.DirFS(results), runs, "")
	return WritePage(file, templateFiles, "runs.html", page)
}
