package hunt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"cartwheel/harness/checker/crash"
	"cartwheel/harness/launch"
	"cartwheel/harness/report"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/baseline"
	"cartwheel/harness/search/hunt/page"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/search/program"
	"cartwheel/harness/verdict/failure"
	"cartwheel/internal/interrupt"
	"cartwheel/internal/plaintext"
	"cartwheel/internal/secret"
	"cartwheel/nemesis/crashpoint"
)

// identifyOwnBinary hashes this program once, however many hunts it runs.
var identifyOwnBinary = sync.OnceValues(func() (string, error) {
	_, name, err := program.IdentifyBinary("")
	return name, err
})

// runsFolder is the subfolder of a hunt that keeps the runs that were not valid, or had a new lead.
const runsFolder = "runs"

// A Hunt is a hunt on real nodes of any store.
type Hunt struct {
	Options

	stopAt                 time.Time // when the deadline stops the runs; zero: never
	offer                  launch.Offer
	secretWorkloadCommands map[string]string // the workloads that have secrets, by their names in the offer
	known                  failure.Known
	baseline               *baseline.Build
	ancestors              []string          // of the commit that may become [LastGood]
	printedNotes           sync.Map          // see [Hunt.printNoteOnce]
	usualErrors            crash.UsualErrors // so that a control run on one cluster counts for all
	probeCache             sync.Map          // so that the store is probed once, not on each cluster

	// Only the goroutine of [Hunt.loop] uses the fields below.
	log               *result.Log[logEntry]
	planner           *planner
	clusters          clusterPool
	closingClusters   int // see [Hunt.giveUpIdleClusters]
	crashPoints       *crashpoint.Queue
	running           []*attempt
	checking          []*attempt     // of redundancy; each runs in the place of a running attempt, or after all
	cannotSpareNode   bool           // a check has shown that, and the store does not claim otherwise
	workers           sync.WaitGroup // of those runs
	loopCalls         chan func()    // see [Hunt.callInLoop]
	began             time.Time      // as if the hunt had never been interrupted
	consecutiveAborts int            // consecutive runs that were aborted
	abort             context.CancelCauseFunc
	cleanUpErr        error // see [Hunt.handleCleanUpError]
}

// RunPart runs or resumes the part, and sets the default of Folder.
func (h *Hunt) RunPart(ctx context.Context) (p result.Part, err error) {
	p = result.Part{Number: h.Part, Plan: result.Plan{
		First: h.First, Seeds: h.Seeds, Parts: h.Parts, Shrink: h.Shrink, Budget: h.Budget,
		SeedsPerEventMin: result.SeedsPerEventOfAllWorkloads, FailFast: h.FailFast,
	}}

	if err := p.Validate(); err != nil {
		return p, fmt.Errorf("%w: %w", program.ErrUsage, err)
	}
	if h.Baseline == LastGood && (h.StateFile == "" || h.Parts > 1) {
		return p, fmt.Errorf("%w: --baseline %s needs --state, which remembers the last good commit, "+
			"and takes no --parts", program.ErrUsage, LastGood)
	}

	if h.Deadline > 0 {
		h.stopAt = time.Now().Add(h.Deadline - cleanUpTimeBefore(h.Deadline))
		var cancel context.CancelFunc
		ctx, cancel = interrupt.WithDeadline(ctx, h.stopAt)
		defer cancel()

		defer func() {
			if err != nil && h.log == nil && isPastDeadline(ctx) {
				err = fmt.Errorf("UNKNOWN: %w before the first run: %w", interrupt.ErrDeadline, err)
			}
		}()
	}

	if err := h.surveyStore(ctx); err != nil {
		return p, err
	}

	h.recordAndPrintOffer(&p.Plan)
	earlier, err := h.loadState(&p.Plan)
	if err != nil {
		return p, err
	}
	for _, l := range earlier.Leads {
		l.Text += " (from the hunt of " + l.Day + ")"
		p.Tally.Leads = append(p.Tally.Leads, l.Lead)
	}

	if err := h.prepareBaseline(ctx, &p, earlier.baselineState); err != nil {
		return p, err
	}
	if h.baseline != nil {
		defer func() { err = errors.Join(err, h.baseline.Close()) }()
	}
	if p.Build, err = identifyOwnBinary(); err != nil {
		return p, fmt.Errorf("read this program: %w", err)
	}

	h.Folder = cmp.Or(h.Folder, h.resumableOrNewFolder(p))
	page.PointLatest(h.Results, h.Folder)
	err = p.Resume(h.Folder, h.Progressf, func(lock *result.Lock) error {
		if err := h.openLog(lock, p, earlier); err != nil {
			return err
		}
		if h.OnLogOpened != nil {
			h.OnLogOpened()
		}

		err := h.loop(ctx)
		p = h.log.Part
		_ = rebuildRunIndex(filepath.Join(h.Folder, runsFolder)) // there may have been no run
		return errors.Join(err, h.log.Close())
	})
	return p, err
}

// surveyStore finds out what the hunt may choose from: what the store supports and the user allows.
func (h *Hunt) surveyStore(ctx context.Context) (err error) {
	if err := h.readKnownFailures(); err != nil {
		return err
	}

	survey := h.Job
	survey.Note = h.printNoteOnce
	h.offer, err = launch.Survey(ctx, survey, h.Workloads)
	switch {
	case err != nil:
		return err
	case h.Workers > 1 && !h.offer.StartsNodes:
		return fmt.Errorf("%w: --workers %d: it is for a third-party store that the hunt starts",
			program.ErrUsage, h.Workers)
	case h.Workers > 1 && h.offer.Exclusive:
		return fmt.Errorf("%w: --workers %d: the fixed addresses in the compose file allow only "+
			"one cluster at a time", program.ErrUsage, h.Workers)
	case h.offer.Exclusive, !h.offer.StartsNodes:
		h.Workers = 1
	}

	if h.Workers == 1 || h.Job.Nodes > 0 || len(h.offer.Sizes) > 0 || h.Job.Availability != "" {
		h.offer.SmallestCluster = 0 // the user has chosen the clusters, or what they must withstand
	}

	h.offer.Values = maps.Clone(h.offer.Values)
	for _, setting := range slices.Concat(h.Job.Settings, strings.Split(h.Baseline, ",")) {
		name, _, _ := strings.Cut(setting, "=")
		delete(h.offer.Values, name)
	}

	h.renameSecretWorkloads()
	h.dropTTLWorkloadIfSlow()
	if err := h.addKnownOfTarget(); err != nil {
		return err
	}
	if err := h.excludeFaults(); err != nil {
		return err
	}
	return newPlanner(h.offer, h.Job.Test, nil).checkEpisodeChoice()
}

// renameSecretWorkloads renames the workloads whose commands have secrets, because the log has
// their names.
func (h *Hunt) renameSecretWorkloads() {
	h.secretWorkloadCommands = map[string]string{}
	for i, command := range h.offer.Workloads {
		if name := secret.RedactScript(command); name != command {
			h.offer.Workloads[i], h.offer.Traits[name] = name, h.offer.Traits[command]
			h.secretWorkloadCommands[name] = command
		}
	}
}

// printNoteOnce prints a note, unless it has been printed before.
func (h *Hunt) printNoteOnce(text string) {
	if _, printed := h.printedNotes.LoadOrStore(text, true); !printed {
		h.Progressf("  %s", text)
	}
}

// recordAndPrintOffer adds the available workloads, faults and settings to the plan, and prints
// the faults.
func (h *Hunt) recordAndPrintOffer(p *result.Plan) {
	o := h.offer
	p.Known, p.KnownAliases, p.KnownFile = h.known.Failures, h.known.Also, h.KnownFile
	p.Target, p.Skipped = cmp.Or(o.Store, "the store"), o.Skipped

	for i := 0; i < len(o.Arguments); i++ {
		flag := o.Arguments[i]
		if i+1 < len(o.Arguments) && !strings.HasPrefix(o.Arguments[i+1], "--") {
			i++
			flag += "=" + plaintext.ShellWord(o.Arguments[i])
		}
		if !strings.HasPrefix(flag, "--seed=") {
			p.Flags = append(p.Flags, flag)
		}
	}

	var kinds []string
	for _, c := range o.Faults {
		kinds = append(kinds, c.Kind)
		if c.Kind != "none" {
			p.Offered = append(p.Offered, result.FaultRowName(c.Kind))
		}
	}

	for _, w := range o.Workloads {
		if !strings.Contains(w, " ") { // skip commands, which may contain secrets
			p.Offered = append(p.Offered, result.WorkloadRowNames(w)...)
		}
	}

	p.Offered = append(p.Offered, h.variedSettingRows()...)

	faults := expandFaultChoices(o.Faults)
	for _, f := range faults {
		p.Faults = append(p.Faults, f.String())
	}

	planned := newPlanner(o, h.Job.Test, nil)
	planned.plainKeys = h.PlainKeys
	p.Episodes, p.OnlyEpisodes = len(planned.possibleEpisodes()), planned.runsOnlyEpisodes()
	for _, pt := range planned.possibleLongPartitions(faults) {
		p.Offered = append(p.Offered, result.SituationRowName(pt.name))
	}
	for _, n := range planned.nodesToKillInTurn() {
		p.Offered = append(p.Offered, result.SituationRowName(killSituation(n)))
	}
	for _, form := range planned.sweptDataForms() {
		p.Offered = append(p.Offered, result.SituationRowName(form))
	}

	for _, w := range o.UnsupportedWorkloads {
		p.Unavailable = append(p.Unavailable, result.WorkloadRowName(w))
	}

	for _, kind := range o.UnsupportedFaults {
		p.Unavailable = append(p.Unavailable, result.FaultRowName(kind))
	}

	h.Progressf("searching %s under the faults %s", p.Target, strings.Join(kinds, ", "))
	for _, why := range o.Skipped {
		h.Progressf("  left out: %s", why)
	}
}

// resumableOrNewFolder returns the folder of the last hunt with this plan and this image of the
// store, or a new folder if that hunt has finished. A finished hunt is not reused, because a store
// can also change outside its image.
func (h *Hunt) resumableOrNewFolder(p result.Part) string {
	base := filepath.Join(h.Results, p.Plan.Name(p.Build+p.Plan.Image))
	for n, dir := 2, base; ; n++ {
		if r, err := result.Merge(dir, true); err != nil || r.Done < r.Plan.Parts {
			return dir
		}
		dir = fmt.Sprintf("%s-%d", base, n)
	}
}

// removeRunFolder removes the latest run's folder, if any, with its "latest" link and index entry.
func removeRunFolder(dir string) error {
	if dir == "" {
		return nil
	}
	return errors.Join(os.RemoveAll(dir), rebuildRunIndex(filepath.Dir(dir)))
}

// rebuildRunIndex repairs the list of runs and the link "latest" in a folder, after runs were
// removed.
func rebuildRunIndex(runs string) error {
	runner.RepairLatest(runs, "")
	return report.WriteRunList(runs)
}

// relativeRunPath returns the path of a run's folder relative to the hunt's folder.
func relativeRunPath(dir string) string {
	if dir == "" {
		return ""
	}
	return runsFolder + "/" + filepath.Base(dir)
}
