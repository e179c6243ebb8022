package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
	"cartwheel/nemesis/schedule"
)

// ClockKind is the kind of a [Clock]'s faults.
const ClockKind = "clock"

// A Clock skews the wall clock of one node or of a minority: bump (ahead or behind by up to ten
// minutes), drift (too fast or too slow), freeze (it stands still) and strobe (it jumps back and
// forth). The zero value injects all of them. A fault waits until the previous one is healed, which
// may take long, because the clock of a stopped node cannot be read.
type Clock struct {
	Names  []string        // default all
	Timing schedule.Timing // fault durations and gaps

	faultSerializer
	registryHolder
	layout      harness.Layout // set by Check
	isSkewShown bool           // a clock has shown the offset of the active fault
}

// clockTolerance is the allowed error of a clock measurement, which takes time itself.
const clockTolerance = 300 * time.Millisecond

var clockFaults = Kind{
	Name: ClockKind,
	Faults: []schedule.Maker{
		targetSome.faultMaker("bump", func(r *rand.Rand, f *harness.Fault) {
			f.Skew = &harness.Skew{Offset: withRandomSign(r, randomDuration(r, time.Second, 10*time.Minute))}
		}),
		targetSome.faultMaker("drift", func(r *rand.Rand, f *harness.Fault) {
			if f.Skew = (&harness.Skew{Drift: randomFloat(r, 0.3, 0.9)}); r.IntN(2) == 0 {
				f.Skew.Drift *= -1
			}
		}),
		targetSome.faultMaker("freeze", func(_ *rand.Rand, f *harness.Fault) {
			f.Skew = &harness.Skew{Drift: -1}
		}),
		targetSome.faultMaker("strobe", func(r *rand.Rand, f *harness.Fault) {
			f.Skew = &harness.Skew{
				Offset: withRandomSign(r, randomDuration(r, time.Second, time.Minute)),
				Strobe: randomDuration(r, 300*time.Millisecond, 900*time.Millisecond),
			}
		}),
	},
	New: func(names []string, t schedule.Timing) harness.Nemesis {
		return &Clock{Names: names, Timing: t}
	},
	Containers:     "a patch of each process's vDSO",
	Simulated:      "the store's clock",
	Verification:   "the patch, read back from each process; the measured offset",
	IsSupportedBy:  hasCapability[harness.ClockSkewer],
	capability:     "skew clocks",
	whyUnsupported: "that needs permission to trace the store's processes, which its pods lack",
}

func withRandomSign(r *rand.Rand, d time.Duration) time.Duration {
	if r.IntN(2) == 0 {
		return -d
	}
	return d
}

// Name returns "clock", followed by the selected fault names, if any.
func (k *Clock) Name() string { return clockFaults.flagValue(k.Names) }

func (k *Clock) kinds() []string { return []string{ClockKind} }

// Check requires a cluster that can skew clocks, and known fault names.
func (k *Clock) Check(c harness.Cluster) error {
	k.layout = harness.LayoutOf(c)
	return clockFaults.checkSupported(c, k.Names)
}

// Plan schedules faults, one at a time.
func (k *Clock) Plan(r *rand.Rand, nodes []harness.NodeID, span time.Duration) []harness.Fault {
	return clockFaults.forLayout(k.layout).planFaults(r, nodes, span, k.Timing, k.Names)
}

// Inject verifies that the clocks of the fault's nodes are correct, and then skews them. A node
// that another fault has stopped cannot be queried.
func (k *Clock) Inject(
	ctx context.Context, c harness.Cluster, f harness.Fault, now func() time.Duration,
) (harness.Evidence, error) {
	e, reg := evidenceRecorder{&harness.Evidence{}, now}, k.registry()
	cl, ok := c.(harness.ClockSkewer)
	if !ok || len(f.Nodes) == 0 || f.Skew == nil {
		e.addProblem("the cluster cannot skew clocks, or the fault names no node, or no skew")
		return *e.Evidence, fmt.Errorf("inject %s: the fault is incomplete, or unsupported", f.ID)
	}
	if err := k.beginFault(ctx, reg, e, f); err != nil {
		return *e.Evidence, err
	}
	defer reg.release()

	k.verifyOffsets(ctx, e, cl, phaseBefore, f, correctClockOffsetRange)
	var errs []error
	for _, n := range f.Nodes {
		if err := cl.Skew(ctx, n, *f.Skew); err != nil {
			e.addProblem("the clock of %s was not skewed: %v", n, err)
			errs = append(errs, fmt.Errorf("skew %s: %w", n, err))
		}
	}

	if len(errs) < len(f.Nodes) {
		e.Injected = now()
	}
	k.isSkewShown = len(errs) == 0 && !harness.Simulated(c.World()) && k.verifyJump(ctx, e, cl, f)
	return *e.Evidence, errors.Join(errs...)
}

// verifyJump verifies a constant offset on the nodes that run, because another fault may stop them
// until this one is healed. It reports whether it has read a clock.
func (k *Clock) verifyJump(ctx context.Context, e evidenceRecorder, cl harness.ClockSkewer, f harness.Fault) bool {
	offset := f.Skew.Offset
	if *f.Skew != (harness.Skew{Offset: offset}) || offset.Abs() <= 2*clockTolerance {
		return false
	}

	isStopped := func(n harness.NodeID) bool { return !k.registry().isRunning(n) }
	f.Nodes = slices.DeleteFunc(slices.Clone(f.Nodes), isStopped)
	return k.verifyOffsets(ctx, e, cl, phaseDuring, f, func() (want, most time.Duration) { return offset, offset }) > 0
}

// Heal verifies that the clocks are off by the expected amount (a strobing clock must be seen both
// skewed and correct), corrects them, and verifies that they are correct.
func (k *Clock) Heal(
	ctx context.Context, c harness.Cluster, f harness.Fault, e *harness.Evidence, now func() time.Duration,
) error {
	pr, reg := evidenceRecorder{e, now}, k.registry()
	cl, ok := c.(harness.ClockSkewer)
	if !ok || f.Skew == nil {
		return fmt.Errorf("heal %s: the cluster cannot skew clocks, or there is no skew", f.ID)
	}
	if err := reg.lockAndRecordExits(ctx, pr, healStep, f); err != nil {
		return err
	}
	defer reg.release()

	if !k.isActive(f) {
		return nil
	}
	defer k.endFault()

	if e.Injected > 0 && (!k.isSkewShown || slices.ContainsFunc(f.Nodes, reg.isRunning)) {
		reg.awaitAnyNode(ctx, f.Nodes, reg.isRunning) // stopped nodes cannot report their time
		k.verifyActive(ctx, pr, cl, f)
	}

	var errs []error
	for _, n := range f.Nodes {
		if err := reg.retry(ctx, func() error { return cl.Skew(ctx, n, harness.Skew{}) }); err != nil {
			pr.addProblem("the clock of %s was not reset: %v", n, err)
			errs = append(errs, fmt.Errorf("reset the clock of %s: %w", n, err))
		}
	}
	if len(errs) > 0 {
		return errors.Join(errs...)
	}

	e.Healed = now()
	k.verifyOffsets(ctx, pr, cl, phaseAfter, f, correctClockOffsetRange)
	return nil
}

// verifyActive verifies that the clocks are off by the expected amount.
func (k *Clock) verifyActive(ctx context.Context, e evidenceRecorder, cl harness.ClockSkewer, f harness.Fault) {
	if f.Skew.Strobe == 0 {
		seenRight := lastProbeBeforeFault(*e.Evidence)
		expectedRange := func() (want, most time.Duration) {
			return f.Skew.At(e.now() - e.Injected), f.Skew.At(e.now() - seenRight)
		}

		// A drifting clock needs time to become measurably wrong, so wait if the fault began late.
		late, cancel := context.WithTimeout(ctx, effectTimeout)
		err := k.registry().retry(late, func() error {
			if want, _ := expectedRange(); want.Abs() <= 2*clockTolerance {
				return fmt.Errorf("it was healed before its clocks were wrong by more than %v", want)
			}
			return nil
		})

		cancel()
		if err != nil {
			e.addProblem("during: %v", err)
			return
		}
		if k.verifyOffsets(ctx, e, cl, phaseDuring, f, expectedRange) == 0 {
			e.markNothingAffected(
				"during: no clock could be looked at: other faults kept all of the nodes from running",
			)
		}
		return
	}
	// Sample a strobing clock four times per phase, until it was seen both skewed and correct.
	for _, want := range []time.Duration{f.Skew.Offset, 0} {
		seen := false
		for range 12 {
			if seen = k.hasOffsetNear(ctx, cl, f, want); seen || !ctxtime.Sleep(ctx, f.Skew.Strobe/4) {
				break
			}
		}
		e.addProbe(phaseDuring, fmt.Sprintf("a clock off by %v", want), true, seen)
		if !seen {
			e.addProblem("during: no clock was seen that is off by %v", want)
		}
	}
}

// lastProbeBeforeFault returns when the clocks were last seen to be correct. The skew began between
// then and the recorded injection time.
func lastProbeBeforeFault(e harness.Evidence) (at time.Duration) {
	at = e.Injected // no node could be asked
	for _, p := range e.Probes {
		if p.When == phaseBefore {
			at = p.Time
		}
	}
	return at
}

// correctClockOffsetRange is the expected offset range of a correct clock.
func correctClockOffsetRange() (want, most time.Duration) { return 0, 0 }

// verifyOffsets reads the clock of each running node, and verifies that its offset has the
// direction and at most the size that expectedRange returns before and after the reading. It returns
// how many clocks it could read.
func (k *Clock) verifyOffsets(
	ctx context.Context,
	e evidenceRecorder,
	cl harness.ClockSkewer,
	when string,
	f harness.Fault,
	expectedRange func() (want, most time.Duration),
) (checked int) {
	for _, n := range f.Nodes {
		first, _ := expectedRange()
		got, err := k.measureOffset(ctx, cl, n)
		want, most := expectedRange()
		lo, hi := min(first, want, most), max(first, want, most)
		if err != nil && !k.registry().isRunning(n) {
			e.addProbe(when, fmt.Sprintf("%s does not run and does not tell its time", n), true, true)
			continue
		}

		checked++
		if err != nil {
			e.addProblem("%s: the clock of %s could not be read: %v", when, n, err)
			continue
		}

		// A skew that began late has still taken effect. Checkers rely only on its upper bound.
		lo, hi = min(lo, 2*clockTolerance), max(hi, -2*clockTolerance)
		ok := lo-clockTolerance <= got && got <= hi+clockTolerance
		e.addProbe(when, fmt.Sprintf("%s off by %v, as by %v",
			n, want.Round(time.Millisecond), got.Round(time.Millisecond)), true, ok)
		if !ok {
			e.addProblem("%s: the clock of %s is off by %v, not by %v", when, n, got, want)
		}
	}
	return checked
}

// measureOffset measures a node's clock offset. It retries, because a node that has just started
// does not answer yet. A paused or dead node is asked only once.
func (k *Clock) measureOffset(
	ctx context.Context, cl harness.ClockSkewer, n harness.NodeID,
) (ahead time.Duration, err error) {
	reg := k.registry()
	limit := nodeRestartTimeout
	if !reg.isRunning(n) {
		limit = time.Second
	}

	slow, timeout := false, time.Second // short at first, because it holds the lock
	try := func(ctx context.Context) error {
		attemptCtx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		ahead, err = cl.Offset(attemptCtx, n)
		if slow = err != nil && attemptCtx.Err() != nil; slow {
			timeout *= 2
		}
		if err != nil && reg.isRunning(n) {
			return err
		}
		return nil
	}

	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	// After a timeout, try once more: the time may have been spent on the lock or on starting a
	// sidecar.
	if reg.retry(limited, func() error { return try(limited) }) != nil && slow {
		timeout = limit
		if reg.isRunning(n) {
			timeout = nodeReleaseTimeout
		}
		_ = try(ctx)
	}
	return ahead, err
}

// hasOffsetNear reports whether the clock of any of the fault's nodes is off by about want.
func (k *Clock) hasOffsetNear(ctx context.Context, cl harness.ClockSkewer, f harness.Fault, want time.Duration) bool {
	for _, n := range f.Nodes {
		if got, err := k.measureOffset(ctx, cl, n); err == nil && (got-want).Abs() <= clockTolerance {
			return true
		}
	}
	return false
}
