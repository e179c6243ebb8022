package mutants

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/lab/mutation"
	"cartwheel/harness/launch"
	"cartwheel/harness/search/campaign"
	"cartwheel/harness/search/program"
)

// Files in the folder of results.
const (
	checkpointFile = "checkpoint.json"
	matrixFile     = "matrix.json" // the result; earlier releases also used it as their checkpoint
)

// CatalogueCampaign tests whether the harness finds bugs of the catalogue.
type CatalogueCampaign struct {
	Mutants     []mutation.Mutant
	Outside     bool // the runs have [mutation.TargetFile]
	Cluster     string
	Seed        uint64
	Runs        int           // maximum runs per mutant
	Time        time.Duration // of each load
	ControlRuns int           // minimum runs of the unmodified store
	Workers     int           // simulated runs at the same time; default one for each core
	ResultsDir  string        // gets the matrix, and a folder for each run that is not valid
	Resume      bool          // Results is the folder of an interrupted campaign
	// DefaultSelection means that the user named no mutants. A resumed campaign then keeps its
	// earlier selection.
	DefaultSelection bool
	Env              launch.Env // for the runs
	Progressf        func(format string, args ...any)
}

// SelectByID returns the mutants with these ids. Without ids it returns the whole catalogue,
// restricted to mutants marked Gate if gate is set, and to those marked Docker if the cluster is
// "docker".
func SelectByID(ids []string, gate bool, cluster string) ([]mutation.Mutant, error) {
	if len(ids) == 0 {
		all, err := mutation.Catalogue()
		return slices.DeleteFunc(all, func(m mutation.Mutant) bool {
			return gate && !m.Gate || cluster == "docker" && !m.Docker
		}), err
	}
	chosen, errs := make([]mutation.Mutant, len(ids)), make([]error, len(ids))
	for i, id := range ids {
		chosen[i], errs[i] = lookupMutant(id)
	}
	return chosen, errors.Join(errs...)
}

// SelectVisible returns those mutants that can be tested from outside. It is an error if the user has
// named another.
func SelectVisible(all []mutation.Mutant, named bool) ([]mutation.Mutant, error) {
	for _, m := range all {
		if named && m.Invisible != "" {
			return nil, fmt.Errorf("%w: %s is invisible from outside: %s", program.ErrUsage, m.ID, m.Invisible)
		}
	}
	return mutation.FromOutside(all), nil
}

// Run tests the mutants and the control. After an error the matrix has the results so far, and no
// rows if nothing was started.
func (s CatalogueCampaign) Run(ctx context.Context, c *Checkout) (x mutation.Matrix, err error) {
	source, err := mutation.SourceOf(c.Root)
	if err != nil {
		return x, err
	}

	stamp := func(x mutation.Matrix) mutation.Matrix {
		x.Source, x.Backend, x.Runs, x.Time = source, s.Cluster, s.Runs, s.Time
		x.Outside = s.Outside
		return x
	}

	o := mutation.Options{
		Root:    c.Root,
		Dir:     c.Dir,
		Mutants: s.Mutants,
		Seed:    s.Seed,
		Runs:    s.Runs,
		Control: s.ControlRuns,
		Limit:   s.Time + 8*time.Minute,
		Try: func(ctx context.Context, t mutation.Trial) (harness.Result, error) {
			return s.runTrial(ctx, c, t)
		},
	}
	// Only simulated runs are parallel, because a run in containers needs the whole machine.
	if s.Cluster == "sim" {
		o.Workers = cmp.Or(max(s.Workers, 0), runtime.GOMAXPROCS(0))
	}

	if s.Resume {
		if o.Before, err = s.loadCheckpoint(source); err != nil {
			return x, fmt.Errorf("%w: resume: %w", program.ErrUsage, err)
		}
		o.Mutants = s.selectionFromCheckpoint(o.Before)
	}

	checkpoint, err := campaign.Lock(filepath.Join(s.ResultsDir, checkpointFile))
	if err != nil {
		return x, err
	}
	defer func() { err = errors.Join(err, checkpoint.Close()) }()

	s.Progressf("SEED %d", s.Seed)
	s.Progressf("%s, at most %s of %v each; results in %s",
		story.Count(len(o.Mutants), "mutant", "mutants"), story.Count(s.Runs, "run", "runs"), s.Time, s.ResultsDir)
	var saveErr error
	x, err = mutation.Run(ctx, o, func(x mutation.Matrix, t mutation.Trial, a mutation.Attempt) {
		s.printAttempt(t, a)
		if err := checkpoint.Save(stamp(x)); saveErr == nil {
			saveErr = err
		}
	})
	if len(x.Mutants) == 0 {
		return x, err
	}

	x = stamp(x)
	var text bytes.Buffer
	return x, errors.Join(err, saveErr, x.WriteJSON(&text),
		checkpoint.WriteFile(filepath.Join(s.ResultsDir, matrixFile), text.Bytes()))
}

// selectionFromCheckpoint returns the mutants with which an interrupted campaign continues.
func (s CatalogueCampaign) selectionFromCheckpoint(before mutation.Matrix) []mutation.Mutant {
	return slices.DeleteFunc(slices.Clone(s.Mutants), func(m mutation.Mutant) bool {
		return s.DefaultSelection && !slices.ContainsFunc(before.Mutants, func(r mutation.Row) bool {
			return r.Mutant.ID == m.ID
		})
	})
}

// loadCheckpoint reads the results of an interrupted campaign, which must have had the same code
// and settings.
func (s CatalogueCampaign) loadCheckpoint(source string) (x mutation.Matrix, err error) {
	file, decode := filepath.Join(s.ResultsDir, checkpointFile), campaign.Decode
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		file, decode = filepath.Join(s.ResultsDir, matrixFile), json.Unmarshal
	}

	data, err := os.ReadFile(file)
	if err != nil {
		return x, err
	}
	if err := decode(data, &x); err != nil {
		return x, fmt.Errorf("%s: %w", file, err)
	}
	if x.Source != source || x.Backend != s.Cluster || x.Time != s.Time || x.Outside != s.Outside {
		return x, fmt.Errorf(
			"%s has results of other code, or of another --cluster, --budget or --outside: start again without --resume",
			file)
	}
	return x, nil
}

// runTrial does one run. Its folder is named after the bug, the workload, the nemesis and the seed.
func (s CatalogueCampaign) runTrial(
	ctx context.Context, c *Checkout, t mutation.Trial,
) (res harness.Result, err error) {
	j := launch.Job{
		Env:      s.Env,
		Name:     t.Mutant,
		Workload: t.Workload,
		Nemesis:  t.Nemesis,
		Cluster:  s.Cluster,
		Seed:     t.Seed,
		Time:     s.Time,
		Overlay:  t.Overlay,
	}
	words := strings.Fields(t.Workload)
	if s.Outside {
		j.Target, j.Workload, j.Settings = filepath.Join(c.Root, mutation.TargetFile), words[0], words[1:]
		j.UnusualKeys = true
	}
	folder := fmt.Sprintf("%s-%s-%s-%d", t.Mutant, strings.Join(words, "-"), t.Nemesis, t.Seed)
	j.Results = filepath.Join(s.ResultsDir, folder)

	// An interrupted campaign may have left files there.
	if err := errors.Join(os.RemoveAll(j.Results), os.MkdirAll(j.Results, 0o755)); err != nil {
		return res, fmt.Errorf("results: %w", err)
	}
	if t.Overlay != "" {
		j.Mutant = t.Mutant
	}
	if s.Cluster == "sim" {
		res, err = c.Simulate(ctx, j)
	} else {
		res, err = launch.Run(ctx, j)
	}
	if err == nil && res.Verdict == harness.Valid { // passing runs would fill the disk
		res.Dir, err = "", os.RemoveAll(j.Results)
	}
	return res, err
}

func (s CatalogueCampaign) printAttempt(t mutation.Trial, a mutation.Attempt) {
	word := string(a.Verdict)
	if a.Killed {
		word = "KILLED"
	}
	s.Progressf("%-8s %s, %s, seed %d: %s (%v) %s",
		t.Mutant, t.Workload, t.Nemesis, t.Seed, word, a.Took.Round(100*time.Millisecond), cmp.Or(a.Error, a.Reason))
}

// PublishMatrix saves a matrix as data beside the catalogue, and as a table in the named file. If
// part is set, the matrix covers only some mutants and the other rows are kept.
func PublishMatrix(x mutation.Matrix, root, name string, part bool) error {
	file := mutation.PublishedFile(root, x.Outside)
	p := x.Publish()
	if part {
		before, err := mutation.Load(file)
		if err != nil {
			return err
		}
		if p, err = before.With(p); err != nil {
			return err
		}
	}

	if err := p.Save(file); err != nil {
		return err
	}
	text, err := mutation.Document(root)
	if err != nil {
		return err
	}
	return mutation.DocumentKind.WriteNamed(name, text)
}
