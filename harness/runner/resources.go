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
	"cartwheel/internal/checker/batch"
	"cartwheel/internal/ctxtime"
	"cartwheel/internal/resource"
)

// Estimates of what a run needs, in bytes.
const (
	diskPerLine    = 200 // in the history and the temporary file, apart from keys and values
	diskForReports = 32 << 20
	// If all checkers take batches, memory grows only with the list of keys and with percentiles.
	memoryForBatches = 160 << 20
	memoryPerKey     = 90
	memoryPerOp      = 16
)

// usualRate stands in for the workload's default rate, which only its generator knows.
const usualRate = 200

// A demand is the memory and the disk space that a whole run needs, in bytes.
type demand struct{ memory, disk int64 }

// demandOf estimates what the run needs if its load has this size and this number of keys.
func (r *run) demandOf(load batch.Size, keys int, needsAll bool) demand {
	rounds := 1
	if r.o.Workload.Unsettled != nil {
		rounds++
	}
	if r.o.Workload.CrashReads {
		rounds++
	}

	total := batch.Size{Lines: load.Lines + 2*rounds*keys*len(r.nodes)}
	total.Bytes = load.Bytes / int64(max(load.Lines, 1)) * int64(total.Lines)
	d := demand{memory: total.Memory(), disk: diskForReports + int64(total.Lines)*diskPerLine + 2*total.Bytes}
	if !needsAll {
		d.memory = min(d.memory, memoryForBatches+int64(keys)*memoryPerKey+int64(load.Lines/2)*memoryPerOp)
	}
	return d
}

// needsWholeHistory names the part of the run that needs the whole history in memory, or returns "".
func (r *run) needsWholeHistory(ctx context.Context) string {
	w := r.o.Workload
	checkers := briefed(withReplicas(w, r.rec.Plan, nil), r.rec.Plan)
	if i := slices.IndexFunc(checkers, needsAll(ctx)); i >= 0 {
		return fmt.Sprintf("the checker %q", checkers[i].Name())
	}

	isAcrossKeys := func(e harness.Event) bool { return !e.PerKey }
	switch {
	case w.Unsettled != nil && !w.UnsettledPerKey, slices.ContainsFunc(w.Events, isAcrossKeys):
		return "the workload"
	case !r.concludes || r.o.Report != nil:
		return "the run"
	}
	return ""
}

// warnOfShortage warns before the load if the run will probably not fit into memory or onto the disk.
func (r *run) warnOfShortage(ctx context.Context) {
	const opsMin, opsMax = 10_000, 1 << 30
	ops := int(min(cmp.Or(r.o.Rate, usualRate)*r.o.Time.Seconds(), float64(cmp.Or(r.o.OpsUntil, opsMax))))
	if ops < opsMin {
		return
	}

	keys := ops / 40
	if r.o.Workload.WriteOnce {
		keys = ops / 2
	}
	whole := r.needsWholeHistory(ctx)
	load := batch.Size{Lines: 2 * ops, Bytes: 32 * int64(ops)}
	if shortage := r.shortage(r.demandOf(load, keys, whole != ""), whole); shortage != "" {
		r.board.note(fmt.Sprintf("warning: %d operations need %s: lower --time or --rate, or the load may end early",
			ops, shortage))
	}
}

// shortage describes a demand that exceeds what is available, or returns "". whole is the result
// of needsWholeHistory.
func (r *run) shortage(d demand, whole string) string {
	// The margin covers the operations until the next estimate, and further rounds of final reads.
	if available := r.o.Batches.MemoryLimit() / 10 * 8; d.memory > available {
		why := ""
		if whole != "" {
			why = " because " + whole + " needs the whole history at once"
		}
		return fmt.Sprintf("about %s of memory%s, and %s can be used", resource.FormatBytes(d.memory), why,
			resource.FormatBytes(available))
	}

	if free := resource.FreeDisk(r.rec.Dir); d.disk > free {
		return fmt.Sprintf("about %s more disk space in %s, and %s are free", resource.FormatBytes(d.disk),
			filepath.Dir(r.rec.Dir), resource.FormatBytes(free))
	}
	return ""
}

// watchResources ends the load while there is still enough memory and disk space for the final reads
// and the check. It also parses the journal while that grows, which saves time after the load.
func (r *loadingRun) watchResources(ctx context.Context) (stop func()) {
	if r.rec.Dir == "" || !r.concludes {
		return func() {}
	}

	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		whole := r.needsWholeHistory(ctx)
		for ctxtime.Sleep(ctx, 250*time.Millisecond) {
			size, isShort := r.historySize()
			if isShort { // ending such a run would free very little
				continue
			}

			d := r.demandOf(size, int(r.keyCount.Load()), whole != "")
			d.disk -= r.demandOf(size, 0, false).disk - diskForReports // the load's lines are already written
			if shortage := r.shortage(d, whole); shortage != "" {
				reason := fmt.Sprintf("the load ended after %v of %v, because the rest of the run needs %s",
					r.now().Round(time.Second), r.o.Time, shortage)
				r.board.note(reason)
				r.problem("%s: lower --time or --rate", reason)
				r.restarts.exhausted.Store(true)
				return
			}
		}
	})
	return func() { cancel(); watching.Wait() }
}
