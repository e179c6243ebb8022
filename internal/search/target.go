package search

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/sim/seeds"
	"cartwheel/harness/hunt"
	"cartwheel/harness/report"
	"cartwheel/harness/runner"
	"cartwheel/harness/suite"
	"cartwheel/internal/search/campaign"
	"cartwheel/internal/search/program"
)

const (
	// runsFolder is the subfolder of a hunt that keeps the runs that were not valid.
	runsFolder = "runs"
	// abortsMax is the number of consecutive aborted runs after which the hunt stops.
	abortsMax = 3
	// shrinkTime is the time for shrinking one failure in a hunt without a budget.
	shrinkTime = 15 * time.Minute
)

// A TargetHunt is a hunt on real nodes of any store, one run at a time. Of its Search it uses
// Knobs, Workloads, First, Seeds and Say.
type TargetHunt struct {
	Hunt
	Budget time.Duration // see hunt.Plan

	offer  suite.Offer
	part   *hunt.Part
	aborts int
}

// RunPart runs or resumes the part, and sets the default of Folder.
func (h *TargetHunt) RunPart(ctx context.Context) (p hunt.Part, err error) {
	p = hunt.Part{Number: h.Part, Plan: hunt.Plan{
		First: h.First, Seeds: h.Seeds, Parts: h.Parts, Shrink: h.Shrink, Budget: h.Budget,
		Least: leastSeedsPerEvent,
	}}
	if err := p.Validate(); err != nil {
		return p, fmt.Errorf("%w: %w", program.ErrUsage, err)
	}
	note := func(text string) { h.Say("  %s", text) }
	if h.offer, err = suite.Survey(ctx, h.Knobs, h.Workloads, suite.Hooks{Note: note}); err != nil {
		return p, err
	}
	h.describe(&p.Plan)
	if _, p.Build, err = buildOf(""); err != nil {
		return p, fmt.Errorf("read this program: %w", err)
	}
	h.Folder = cmp.Or(h.Folder, h.unfinishedFolder(p))
	h.part = &p
	err = h.resume(ctx, &p, func(string) hunt.Options {
		return hunt.Options{
			Play:   hunt.Workers(campaign.Series(1, h.run)),
			Shrink: hunt.Workers(campaign.Workers(1, h.shrink)),
			Repeat: func(uint64) string { return "" }, // each run has its own command
		}
	})
	return p, err
}

// describe adds the available workloads and faults to the plan, and prints them.
func (h *TargetHunt) describe(p *hunt.Plan) {
	o := h.offer
	p.Target, p.Skipped = cmp.Or(o.Store, "the store"), o.Skipped
	for i := 0; i < len(o.Arguments); i++ {
		flag := o.Arguments[i]
		if i+1 < len(o.Arguments) && !strings.HasPrefix(o.Arguments[i+1], "--") {
			i++
			flag += "=" + suite.Quoted(o.Arguments[i])
		}
		if !strings.HasPrefix(flag, "--seed=") {
			p.Flags = append(p.Flags, flag)
		}
	}
	var kinds []string
	for _, c := range o.Faults {
		if kinds = append(kinds, c.Kind); c.Kind != "none" {
			p.Offered = append(p.Offered, hunt.FaultRow(c.Kind))
		}
	}
	for _, w := range o.Workloads {
		if !strings.Contains(w, " ") { // skip commands, which may contain secrets
			p.Offered = append(p.Offered, hunt.WorkloadRow(w))
		}
	}
	h.Say("searching %s under the faults %s", p.Target, strings.Join(kinds, ", "))
	for _, why := range o.Skipped {
		h.Say("  left out: %s", why)
	}
}

// unfinishedFolder returns the folder of the last hunt with this plan, or a new folder if that
// hunt has finished. A finished hunt is not reused, because the store may have changed since.
func (h *TargetHunt) unfinishedFolder(p hunt.Part) string {
	base := filepath.Join(h.Results, p.Plan.Name(p.Build))
	for n, dir := 2, base; ; n++ {
		if r, err := hunt.Merge(dir, true); err != nil || r.Done < r.Plan.Parts {
			return dir
		}
		dir = fmt.Sprintf("%s-%d", base, n)
	}
}

// Draw returns the workload and the nemeses of a seed. Consecutive seeds cycle through the
// workloads and through the kinds of the first nemesis, so that a short hunt tries each. Half of
// the seeds add further kinds.
func Draw(o suite.Offer, seed uint64) (workload string, nemeses []string) {
	turn := func(n int, stream uint64) int {
		return rand.New(rand.NewPCG(seed/uint64(n), stream)).Perm(n)[seed%uint64(n)]
	}
	r, first := rand.New(rand.NewPCG(seed, 0)), turn(len(o.Faults), 1)
	others := slices.DeleteFunc(r.Perm(len(o.Faults)), func(i int) bool { return i == first })
	others = others[:min(len(others), []int{0, 0, 0, 1, 1, 2}[r.IntN(6)])]
	for _, i := range append([]int{first}, others...) {
		c := o.Faults[i]
		if len(c.Names) > 0 && (c.Only || r.IntN(4) > 0) {
			names := slices.Clone(c.Names)
			r.Shuffle(len(names), func(a, b int) { names[a], names[b] = names[b], names[a] })
			c.Kind += "=" + strings.Join(names[:1+r.IntN(min(3, len(names)))], "+")
		}
		nemeses = append(nemeses, c.Kind)
	}
	return o.Workloads[turn(len(o.Workloads), 2)], nemeses
}

// run runs one seed. An aborted run counts as unknown: on real nodes it does not prove a bug.
func (h *TargetHunt) run(ctx context.Context, seed uint64, done func(seeds.Outcome)) error {
	k, began := h.Knobs, time.Now()
	workload, nemeses := Draw(h.offer, seed)
	k.Seed, k.Workload, k.Nemesis = seed, workload, strings.Join(nemeses, ",")
	k.Results = filepath.Join(h.Folder, runsFolder)
	res, err := suite.Run(ctx, k, suite.Hooks{})
	refused := func() bool {
		return errors.Is(err, suite.ErrKnobs) || errors.Is(err, runner.ErrRefused)
	}
	if first, _, _ := strings.Cut(nemeses[0], "+"); refused() && first != k.Nemesis {
		k.Nemesis = first // retry without the faults that cannot be combined
		res, err = suite.Run(ctx, k, suite.Hooks{})
	}
	if ctx.Err() != nil || res.Dir == "" && !refused() {
		return errors.Join(context.Cause(ctx), err, discard(res.Dir))
	}
	f := hunt.RunFinding(res)
	if res.Verdict == harness.Valid {
		err = errors.Join(err, discard(res.Dir))
	} else {
		f.Run = h.relative(res.Dir)
	}
	data, _ := json.Marshal(f) // strings and numbers always marshal
	out := seeds.Outcome{Seed: seed, Took: time.Since(began), Report: seeds.Report{Data: data}}
	if out.End = seeds.Passed; res.Verdict == harness.Invalid {
		out.End = seeds.Failed
	}
	word := res.Word()
	if res.Thin {
		word += " (no anomaly, but a fault had no effect or a required event did not occur)"
	}
	h.Say("  seed %d, %s under %s: %s in %v", seed, cmp.Or(res.Plan.Suite, "no run"), k.Nemesis,
		word, out.Took.Round(time.Second))
	done(out)
	if errors.Is(err, runner.ErrNotCleanedUp) { // the user must repair the nodes first
		return err
	}
	if h.aborts++; err == nil {
		h.aborts = 0
	} else if h.aborts == abortsMax {
		return fmt.Errorf("%d runs in a row were aborted; the same command resumes the hunt. "+
			"The last error: %w", abortsMax, err)
	}
	return nil
}

// discard removes the latest run's folder, if any, with its "latest" link and index entry.
func discard(dir string) error {
	if dir == "" {
		return nil
	}
	runs := filepath.Dir(dir)
	return errors.Join(os.RemoveAll(dir), os.RemoveAll(filepath.Join(runs, "latest")),
		report.WriteIndex(runs))
}

// relative returns the path of a run's folder relative to the hunt's folder.
func (h *TargetHunt) relative(dir string) string {
	if dir == "" {
		return ""
	}
	return runsFolder + "/" + filepath.Base(dir)
}

// shrink shrinks the run of a seed, using an equal share of the remaining budget.
func (h *TargetHunt) shrink(ctx context.Context, seed uint64) (seeds.Outcome, error) {
	began, open := time.Now(), h.part.Unshrunk()
	budget := shrinkTime
	if h.Budget > 0 {
		budget = (h.Budget - h.part.Took) / time.Duration(len(open))
	}
	dir := filepath.Join(h.Folder, filepath.FromSlash(open[seed].Run))
	small := hunt.Smallest{Shape: "not shrunk", Size: "the budget was used up"}
	if stored, err := runner.Stored(dir); err == nil && len(stored.Plan.Schedule) == 0 {
		small = hunt.Smallest{Shape: "not shrunk", Size: "it had no fault to remove"}
	} else if budget > 0 {
		limited, cancel := context.WithTimeout(ctx, budget)
		defer cancel()
		out, err := suite.Shrink(limited, suite.Shrinking{
			Path: dir, Budget: budget, Results: filepath.Dir(dir), Program: h.Knobs.Program,
			Note: func(text string) { h.Say("    %s", text) },
		})
		switch {
		case err == nil:
			small = hunt.SmallestOf(out.Outcome)
			small.Shape = strings.Replace(small.Shape, "no operation under", "shrunk to", 1)
			small.Shrunk = h.relative(out.Result.Dir)
		case limited.Err() == nil:
			small.Size = err.Error()
		}
	}
	data, _ := json.Marshal(small) // strings always marshal
	return seeds.Outcome{Seed: seed, Took: time.Since(began), Report: seeds.Report{Data: data}},
		context.Cause(ctx)
}
