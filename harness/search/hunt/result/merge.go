package result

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
	"time"

	"cartwheel/harness"
	"cartwheel/harness/search/campaign"
)

// ErrNoParts means that a folder has no part that can be read.
var ErrNoParts = errors.New("no part of a hunt")

// A Result is the combined outcome of all parts of a hunt.
type Result struct {
	Plan    Plan
	Build   string
	Verdict harness.Verdict
	Tally   Tally
	Groups  []Group       // failures before unknown seeds, the most frequent first
	Done    int           // number of completed parts
	Took    time.Duration // real time, summed over all parts
	// why the hunt is inconclusive, in sentences; a hunt with a problem is never valid
	Problems []string
	// These say more about Problems: the one that leaves no baseline to compare with, and whether
	// one is that no fault had an effect.
	BaselineProblem string
	NoFaultVerified bool
	// The hunt's folder, and how this program is called. Reports need them for their commands, and
	// the page reads the failed runs. Optional.
	Folder, Program string
	BaselineMissed  []string // see [Entry]
}

// Merge combines the parts in a folder and its subfolders. If they come from different hunts, it
// uses the hunt with the most parts. It keeps one part in memory at a time. For unknownOK see
// [Rules].
func Merge(dir string, unknownOK bool) (Result, error) {
	var r Result
	files, hunt, err := r.listParts(dir)
	if err != nil {
		return r, err
	}

	r.Plan, r.Build = hunt.Plan, hunt.Build
	counted := map[int]string{}
	var unfinished, missing []int
	for _, f := range files {
		p, err := loadPart(filepath.Join(dir, f.name))
		if err == nil {
			err = p.checkSameHunt(hunt)
		}
		if other := counted[p.Number]; err == nil && other != "" {
			err = fmt.Errorf("part %d is a duplicate of %s", p.Number, other)
		}
		if err != nil {
			r.addProblem("%s is left out: %v", f.name, err)
			continue
		}
		counted[p.Number] = f.name
		p.prefixRunPaths(path.Dir(f.name))
		r.addPart(p)
		if !p.Done() {
			unfinished = append(unfinished, p.Number)
		}
	}

	for n := range r.Plan.Parts {
		if counted[n] == "" {
			missing = append(missing, n)
		}
	}

	if len(missing) > 0 {
		r.addProblem("missing part numbers: %s", FormatRanges(missing))
	}
	if len(unfinished) > 0 && r.Plan.Parts == 1 {
		r.addProblem("the hunt did not finish")
	} else if len(unfinished) > 0 {
		r.addProblem("unfinished part numbers: %s", FormatRanges(unfinished))
	}

	r.Done = len(counted) - len(unfinished)
	r.setVerdict(Rules{unknownOK, r.Plan.SeedsPerEventMin})
	return r, nil
}

type partFile struct {
	name                   string
	number, left, unshrunk int
}

// listParts lists the readable parts by number. Among duplicates, the one with the most progress
// comes first. It also returns one part of the hunt that has the most parts.
func (r *Result) listParts(dir string) (files []partFile, hunt Part, err error) {
	votes, most := map[string]int{}, 0
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && strings.HasSuffix(name, campaign.ScratchSuffix) {
			return fs.SkipDir // temporary files may vanish during the walk
		}
		if ok, _ := filepath.Match(partFilePattern, d.Name()); !ok || d.IsDir() {
			return nil
		}

		p, err := loadPart(filepath.Join(dir, name))
		if err != nil {
			r.addProblem("%s is left out: %v", name, err)
			return nil
		}

		files = append(files, partFile{name, p.Number, p.RemainingSeeds(), len(p.Unshrunk())})
		id := p.Plan.Name(p.Build)
		if votes[id]++; votes[id] > most {
			hunt, most = p, votes[id]
		}
		return nil
	})
	if err != nil {
		return nil, hunt, fmt.Errorf("merge %s: %w", dir, err)
	}
	if len(files) == 0 {
		where := strings.Join(append([]string{dir}, r.Problems...), "\n  ")
		return nil, hunt, fmt.Errorf("%w in %s", ErrNoParts, where)
	}

	slices.SortStableFunc(files, func(a, b partFile) int {
		return cmp.Or(a.number-b.number, a.left-b.left, a.unshrunk-b.unshrunk)
	})
	return files, hunt, nil
}

func (r *Result) addPart(p Part) {
	r.Tally.merge(p.Tally)
	r.Took += p.Took
	r.BaselineMissed = append(r.BaselineMissed, p.BaselineMissed...)
	for _, g := range p.Groups {
		mergeIntoGroups(&r.Groups, g)
	}
	if p.Problem != "" {
		r.addProblem("%s", p.Problem)
	}
	if p.BaselineUnusable {
		r.BaselineProblem = cmp.Or(r.BaselineProblem, p.Problem)
	}
}

func (r *Result) setVerdict(rules Rules) {
	if never := r.Tally.MissingEvents(rules); len(never) > 0 {
		r.addProblem("required events that happened in no seed: %s", strings.Join(never, "; "))
	}

	t := r.Tally
	if r.Plan.Baseline.Name != "" {
		t = r.tallyAgainstBaseline()
	}
	r.requireTestedStore(t)
	if r.Tally.Diverged > 0 {
		r.addProblem("seeds that ran twice with different results: %d", r.Tally.Diverged)
	}

	r.Verdict = t.Verdict(rules, len(r.Problems) == 0)
	if r.Verdict == harness.Invalid && r.HasOnlyPresumedFailures() {
		r.Verdict = harness.Unknown
	}

	rank := map[string]int{"found": 1, "unknown": 2}
	slices.SortStableFunc(r.Groups, func(a, b Group) int {
		return cmp.Or(rank[a.End]-rank[b.End], b.Count-a.Count)
	})
}

// HasOnlyPresumedFailures reports whether a hunt without a baseline has new failures, all of which
// depend on doubtful answers. A regression counts even then: the build has changed for the worse,
// whatever its answers mean.
func (r Result) HasOnlyPresumedFailures() bool {
	isOld := func(g Group) bool { return g.Name == "" || g.Count == 0 || r.Plan.Known[g.Name] != "" }
	failures := slices.DeleteFunc(slices.Clone(r.Groups), isOld)
	return r.Plan.Baseline.Name == "" && len(failures) > 0 &&
		!slices.ContainsFunc(failures, func(g Group) bool { return g.Question == nil })
}

// requireTestedStore adds a problem if a hunt has not tested the store. It applies only if all
// conclusive runs had known failures. Without this check, a store that no longer works at all could
// pass, as long as its failures are known.
func (r *Result) requireTestedStore(t Tally) {
	isFault := func(row string) bool { return strings.HasPrefix(row, FaultRowName("")) }
	switch {
	case t.Known == 0 || t.Valid+t.Found > 0:
	case t.Operations == 0:
		r.addProblem("the store was not tested: no operation succeeded")
	case t.Faults == 0 && slices.ContainsFunc(r.Plan.Offered, isFault):
		r.addProblem("the store was not tested: no fault was verified")
		r.NoFaultVerified = true
	}
}

func (r *Result) addProblem(format string, args ...any) {
	r.Problems = append(r.Problems, fmt.Sprintf(format, args...))
}
