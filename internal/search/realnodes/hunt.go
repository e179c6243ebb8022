package realnodes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/report"
	"cartwheel/harness/suite"
	"cartwheel/internal/search"
	"cartwheel/internal/search/campaign"
	"cartwheel/internal/search/failure"
	"cartwheel/internal/search/hunt"
	"cartwheel/internal/search/program"
)

// runsFolder is the subfolder of a hunt that keeps the runs that were not valid, or had a new lead.
const runsFolder = "runs"

// A Hunt is a hunt on real nodes of any store. Each seed is a round: a run on its own keys,
// mostly on the cluster of an earlier one. Of its Search it uses Knobs, Workloads, First, Seeds,
// Workers and Say.
type Hunt struct {
	search.Hunt
	Budget    time.Duration // see hunt.Plan
	FailFast  bool
	KnownFile string // see failure.ReadKnown
	StateFile string // optional

	offer    suite.Offer
	part     *hunt.Part
	clusters clusters
	failed   atomic.Bool // a round had a new failure
	running  sync.Map    // for each attempt, the func() that cuts it off
	noted    sync.Map    // the notes on the setup that have been printed
	known    failure.Known

	earlier      state    // as the hunt has found it
	combinations []string // see [planner.combinations]

	mu        sync.Mutex // guards the fields below
	planner   *planner
	triage    failure.Triage
	supported []string              // see [Hunt.dropUnsupported]
	dropped   []harness.ClaimResult // the same
	aborts    int
	resumes   bool            // an old failure has occurred that can be shrunk further
	lengths   []time.Duration // of the rounds
	overheads []time.Duration // the same, without their loads
	counted   time.Time       // when the last round ended
	took      time.Duration   // of the part, until then
}

// RunPart runs or resumes the part, and sets the default of Folder.
func (h *Hunt) RunPart(ctx context.Context) (p hunt.Part, err error) {
	p = hunt.Part{Number: h.Part, Plan: hunt.Plan{
		First: h.First, Seeds: h.Seeds, Parts: h.Parts, Shrink: h.Shrink, Budget: h.Budget,
		Least: search.LeastSeedsPerEvent, FailFast: h.FailFast,
	}}
	if err := p.Validate(); err != nil {
		return p, fmt.Errorf("%w: %w", program.ErrUsage, err)
	}
	if err := h.readKnown(); err != nil {
		return p, err
	}
	note := func(text string) {
		h.noted.Store(text, true)
		h.Say("  %s", text)
	}
	if h.offer, err = suite.Survey(ctx, h.Knobs, h.Workloads, suite.Hooks{Note: note}); err != nil {
		return p, err
	}
	if h.Workers > 1 && !h.offer.Own {
		return p, fmt.Errorf("%w: --workers %d: it is for a third-party store that the hunt starts",
			program.ErrUsage, h.Workers)
	}
	if h.offer.Exclusive {
		if h.Workers > 1 {
			return p, fmt.Errorf("%w: --workers %d: the fixed addresses in the compose file allow only "+
				"one cluster at a time", program.ErrUsage, h.Workers)
		}
		h.Workers = 1
	}
	if h.Workers == 1 || h.Knobs.Nodes > 0 || len(h.offer.Sizes) > 0 ||
		flagsOf(h.Knobs).Has("availability") {
		h.offer.Smallest = 0 // the user has chosen the clusters, or what they must withstand
	}
	if err := h.addKnownOfTarget(); err != nil {
		return p, err
	}
	p.Plan.Known, p.Plan.Also, p.Plan.KnownFile = h.known.Failures, h.known.Also, h.KnownFile
	if err := h.exclude(); err != nil {
		return p, err
	}
	h.dropSlowExpiry()
	h.describe(&p.Plan)
	h.combinations = newPlanner(h.offer, h.Knobs, 0, state{}).combinations()
	p.Plan.Combinations = len(h.combinations)
	earlier, ran := h.loadState(&p.Plan), false
	if _, p.Build, err = search.BuildOf(""); err != nil {
		return p, fmt.Errorf("read this program: %w", err)
	}
	h.Folder = cmp.Or(h.Folder, h.unfinishedFolder(p))
	h.part = &p
	err = h.Resume(ctx, &p, func(string) hunt.Options {
		ran = true
		h.plan(earlier)
		h.clusters = clusters{offer: h.offer, workers: h.Workers, points: earlier.Points}
		addCounts(h.clusters.points, p.Tally.Points.Calls)
		return hunt.Options{
			Play:   h.play,
			Shrink: hunt.Workers(campaign.Workers(1, h.shrink)),
			Repeat: func(uint64) string { return "" }, // each run has its own command
		}
	})
	if ran {
		_ = relist(filepath.Join(h.Folder, runsFolder)) // there may have been no run
	}
	if ran && h.StateFile != "" {
		h.saveState(p, err == nil)
	}
	return p, err
}

// plan sets up the planner, at the round where the part has stopped.
func (h *Hunt) plan(earlier state) {
	first, _ := h.part.Plan.Share(h.Part)
	h.earlier = earlier
	h.planner = newPlanner(h.offer, h.Knobs, first, earlier)
	h.triage = failure.Triage{Known: h.known, Workloads: len(h.offer.Workloads) > 1}
	for _, g := range h.part.Groups {
		if h.isNew(g) {
			h.triage.New = append(h.triage.New, g.Name)
		}
	}
	h.planner.avoid(h.names())
	if h.Part == 0 {
		h.planner.old = h.oldRounds(earlier)
	}
	for seed := range hunt.From(first, h.part.Tally.Seeds-len(h.part.Ahead)) {
		h.planner.next(seed, 0)
	}
}

// describe adds the available workloads and faults to the plan, and prints them.
func (h *Hunt) describe(p *hunt.Plan) {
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
		kinds = append(kinds, c.Kind)
		if c.Kind != "none" {
			p.Offered = append(p.Offered, hunt.FaultRow(c.Kind))
		}
	}
	for _, w := range o.Workloads {
		if !strings.Contains(w, " ") { // skip commands, which may contain secrets
			p.Offered = append(p.Offered, hunt.WorkloadRows(w)...)
		}
	}
	for _, w := range o.Unfit {
		p.Unavailable = append(p.Unavailable, hunt.WorkloadRow(w))
	}
	for _, kind := range o.Impossible {
		p.Unavailable = append(p.Unavailable, hunt.FaultRow(kind))
	}
	h.Say("searching %s under the faults %s", p.Target, strings.Join(kinds, ", "))
	for _, why := range o.Skipped {
		h.Say("  left out: %s", why)
	}
}

// unfinishedFolder returns the folder of the last hunt with this plan, or a new folder if that
// hunt has finished. A finished hunt is not reused, because the store may have changed since.
func (h *Hunt) unfinishedFolder(p hunt.Part) string {
	base := filepath.Join(h.Results, p.Plan.Name(p.Build))
	for n, dir := 2, base; ; n++ {
		if r, err := hunt.Merge(dir, true); err != nil || r.Done < r.Plan.Parts {
			return dir
		}
		dir = fmt.Sprintf("%s-%d", base, n)
	}
}

// discard removes the latest run's folder, if any, with its "latest" link and index entry.
func discard(dir string) error {
	if dir == "" {
		return nil
	}
	return errors.Join(os.RemoveAll(dir), relist(filepath.Dir(dir)))
}

// relist repairs the list of runs and the link "latest" in a folder, after runs were removed.
func relist(runs string) error {
	latest := filepath.Join(runs, "latest")
	if _, err := os.Stat(latest); err != nil {
		_ = os.Remove(latest) // there may be none
	}
	return report.WriteIndex(runs)
}

// relative returns the path of a run's folder relative to the hunt's folder.
func (h *Hunt) relative(dir string) string {
	if dir == "" {
		return ""
	}
	return runsFolder + "/" + filepath.Base(dir)
}
