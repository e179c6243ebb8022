package runner

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/verdict"
	"cartwheel/internal/ctxtime"
	"cartwheel/internal/resource"
)

// Estimates of what a run needs, in bytes.
const (
	diskPerLine    = 200 // in the history and the temporary file, apart from keys and values
	diskForReports = 32 << 20
	// If all checkers take batches, memory grows only with the list of keys and with percentiles.
	memoryForBatches = 160 << 20
	memoryPerKey     = 110
	memoryPerOp      = 16
)

// assumedDefaultRate stands in for the workload's default rate, which only its generator knows.
const assumedDefaultRate = 200

// A resourceDemand is the memory and the disk space that a whole run needs, in bytes.
type resourceDemand struct{ memory, disk int64 }

// estimateDemand estimates what the run needs if its load has this size and this number of keys.
func (r *runState) estimateDemand(load batch.Size, keys int, needsAll bool) resourceDemand {
	rounds := 1
	if r.opts.Workload.UnconvergedKeys != nil {
		rounds++
	}
	if r.opts.Workload.CrashReads {
		rounds++
	}

	total := batch.Size{Lines: load.Lines + 2*rounds*keys*len(r.nodes)}
	total.Bytes = load.Bytes / int64(max(load.Lines, 1)) * int64(total.Lines)
	d := resourceDemand{
		memory: total.EstimatedMemory(), disk: diskForReports + int64(total.Lines)*diskPerLine + 2*total.Bytes,
	}
	if !needsAll {
		d.memory = min(d.memory, memoryForBatches+int64(keys)*memoryPerKey+int64(load.Lines/2)*memoryPerOp)
	} else if w := r.opts.Workload; w.UnconvergedKeys != nil && !w.UnconvergedPerKey {
		d.memory *= 2 // the final reads load the history too, and the workload may keep it
	}
	return d
}

// partNeedingWholeHistory names the part of the run that needs the whole history in memory, or
// returns "".
func (r *runState) partNeedingWholeHistory(ctx context.Context) string {
	w := r.opts.Workload
	checkers := verdict.PassPlanToCheckers(verdict.WithCopiesChecker(w, r.recording.Plan, nil), r.recording.Plan)
	if i := slices.IndexFunc(checkers, verdict.NeedsWholeHistoryFunc(ctx)); i >= 0 {
		return fmt.Sprintf("the checker %q", checkers[i].Name())
	}

	isAcrossKeys := func(e harness.Event) bool { return !e.PerKey }
	switch {
	case w.UnconvergedKeys != nil && !w.UnconvergedPerKey, slices.ContainsFunc(w.Events, isAcrossKeys):
		return "the workload"
	case !r.callerWillConclude:
		return "the run"
	}
	return ""
}

// warnOfShortage warns before the load if the run will probably not fit into memory or onto the disk.
func (r *runState) warnOfShortage(ctx context.Context) {
	const opsMin, opsMax = 10_000, 1 << 40 // opsMax keeps the estimates from overflowing
	ops := int(min(cmp.Or(r.opts.Rate, assumedDefaultRate)*r.opts.Time.Seconds(),
		cmp.Or(float64(r.opts.OpsUntil), opsMax)))
	if ops < opsMin {
		return
	}

	keys := ops / 40
	if r.opts.Workload.WriteOnce {
		keys = ops / 2
	}
	needsWhole := r.partNeedingWholeHistory(ctx)
	load := batch.Size{Lines: 2 * ops, Bytes: 32 * int64(ops)}
	if shortage := r.describeShortage(r.estimateDemand(load, keys, needsWhole != ""), needsWhole); shortage != "" {
		r.progress.addNote(fmt.Sprintf(
			"warning: %d operations need %s: lower --time or --rate, or the load may end early", ops, shortage))
	}
}

// describeShortage describes a demand that exceeds what is available, or returns "". needsWhole is
// the result of partNeedingWholeHistory.
func (r *runState) describeShortage(d resourceDemand, needsWhole string) string {
	// The margin covers the operations until the next estimate, and further rounds of final reads.
	if available := r.parsed.options.MemoryLimit() / 10 * 8; d.memory > available {
		why := ""
		if needsWhole != "" {
			why = " (" + needsWhole + " needs the whole history at once)"
		}
		return fmt.Sprintf("about %s of memory%s, and %s can be used",
			resource.FormatBytes(d.memory), why, resource.FormatBytes(available))
	}

	if free := resource.FreeDisk(r.recording.Dir); d.disk > free {
		return fmt.Sprintf("about %s more disk space in %s, and %s are free",
			resource.FormatBytes(d.disk), filepath.Dir(r.recording.Dir), resource.FormatBytes(free))
	}
	return ""
}

// endLoadOnLowResources ends the load while there is still enough memory and disk space for the
// final reads and the check. It also parses the journal while that grows, which saves time after
// the load.
func (r *loadPhase) endLoadOnLowResources(ctx context.Context) (stop func()) {
	if r.recording.Dir == "" || !r.callerWillConclude {
		return func() {}
	}

	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		needsWhole := r.partNeedingWholeHistory(ctx)
		for ctxtime.Sleep(ctx, 250*time.Millisecond) {
			size, isShort := r.historySize()
			if isShort { // ending such a run would free very little
				continue
			}

			d := r.estimateDemand(size, int(r.keyCount.Load()), needsWhole != "")
			d.disk -= r.estimateDemand(size, 0, false).disk - diskForReports // the load's lines are already written
			if shortage := r.describeShortage(d, needsWhole); shortage != "" {
				r.endLoadEarly(doubt.LowResources, "the rest of the run needs "+shortage)
				return
			}
		}
	})
	return func() { cancel(); watching.Wait() }
}
