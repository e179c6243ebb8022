//go:build amd64 || arm64

package vdso

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/inject/procfs"
	"cartwheel/nemesis/inject/requests"
)

const (
	scanInterval = 25 * time.Millisecond // interval between scans for new processes and overdue waits
	// scanAttemptsMax limits the scans, one tick apart, that patchUntilStable makes until all
	// processes have the wanted bytes.
	scanAttemptsMax = 20
	// eraseAttemptsMax limits the attempts to erase a process's stubs. Stubs that remain are
	// unreachable.
	eraseAttemptsMax = 10
	// lateWaitWindow is how long after a skew ends a thread may still begin a wait whose deadline
	// it computed during the skew.
	lateWaitWindow = time.Second
	// shutdownWaitMax is how long the server waits for frozen threads before it exits. It also ends
	// the waits that are due within this time.
	shutdownWaitMax = time.Minute
)

// Serve answers each [Request] on in with a [Reply] on out, both as lines of JSON. It skews the
// processes of the container with the given full id, or without one the roots of the request.
// The witness command must run [ServeClockProbe].
//
// It restores the clocks and returns when in is closed, when ctx ends, or after [IdleTimeout]. It
// also restores clocks that an earlier server left skewed.
func Serve(ctx context.Context, container string, witness []string, in io.Reader, out io.Writer) error {
	im, err := readOwnImage()
	if err != nil {
		return err
	}

	w, err := startClockProbe(witness)
	if err != nil {
		return fmt.Errorf("witness: %w", err)
	}
	defer w.close()

	s := newSkewServer(im, container, w)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	asked := requests.DecodeJSONStream[Request](ctx, in, cancel)
	for lastRequest := time.Now(); !s.isSkewed() || time.Since(lastRequest) < IdleTimeout; {
		var ticks <-chan time.Time
		if s.isSkewed() || len(s.waits) > 0 || time.Since(s.skewEndedAt) < lateWaitWindow {
			ticks = time.After(scanInterval)
		}
		select {
		case q := <-asked:
			if err := json.NewEncoder(out).Encode(s.handleRequest(q)); err != nil {
				cancel()
			}
			lastRequest = time.Now()
		case <-ticks:
			s.patchNewAndExpireWaits(time.Now())
		case <-ctx.Done():
			return s.restoreClocks()
		}
	}
	return s.restoreClocks()
}

type skewServer struct {
	image      vdsoImage
	container  string
	clockProbe *clockProbeProcess

	request    Request   // the latest request
	since      time.Time // when its skew began
	wantedVDSO []byte    // the vDSO with that skew

	preexistingPIDs []int       // unrelated processes that existed when the last skew began
	stubs           []byte      // the stub bytes of the last skew
	eraseAttempts   map[int]int // attempts to erase them, by process

	waits          lateWaits
	skewEndedAt    time.Time     // when the last skew ended
	lastSkewOffset time.Duration // the offset of that skew when it ended
}

func newSkewServer(im vdsoImage, container string, w *clockProbeProcess) *skewServer {
	return &skewServer{
		image: im, container: container, clockProbe: w, wantedVDSO: im.original,
		eraseAttempts: map[int]int{}, waits: lateWaits{},
	}
}

func (s *skewServer) isSkewed() bool { return s.request.Skew != harness.Skew{} }

// setRequest makes a request the current one.
func (s *skewServer) setRequest(q Request) {
	if q.ID != s.request.ID || q.Skew != s.request.Skew {
		if last := s.request.Skew; s.isSkewed() {
			last.Strobe = 0 // a wait may have begun in either phase
			s.skewEndedAt, s.lastSkewOffset = time.Now(), last.At(time.Since(s.since))
		}
		s.since = time.Now().Add(-q.Age)
		s.wantedVDSO = s.image.patchedBytes(q.Skew, s.since)
		if clear(s.eraseAttempts); q.Skew != (harness.Skew{}) {
			own := procfs.RootsAndDescendants(q.Roots)
			s.stubs = s.wantedVDSO[s.image.stubsOffset:]
			s.preexistingPIDs = slices.DeleteFunc(procfs.ListIDs("/proc"), func(pid int) bool {
				return slices.Contains(own, pid)
			})
		}
	}
	s.request = q
}

func (s *skewServer) handleRequest(q Request) Reply {
	s.setRequest(q)
	err := s.patchUntilStable()
	if err == nil && s.container != "" && len(s.nodePIDs()) == 0 {
		err = errors.New("no process is in a cgroup that has the container's id")
	}
	var offset time.Duration
	if err == nil {
		offset, err = s.clockProbe.measureOffset()
	}
	if err != nil {
		return Reply{Error: err.Error()}
	}
	return Reply{Offset: offset}
}

// nodePIDs lists the node's processes.
func (s *skewServer) nodePIDs() []int {
	if s.container != "" {
		return procfs.FilterByContainer(procfs.ListIDs("/proc"), s.container)
	}
	if s.isSkewed() || s.stubs == nil {
		return procfs.RootsAndDescendants(s.request.Roots)
	}

	// A daemonized child is no longer a descendant of the roots, but may have inherited the patch.
	daemons := slices.DeleteFunc(procfs.ListIDs("/proc"), func(pid int) bool {
		if slices.Contains(s.preexistingPIDs, pid) {
			return true
		}
		p, err := openProcess(pid, len(s.wantedVDSO))
		if err != nil {
			return true
		}
		defer p.close()
		return !bytes.HasSuffix(p.vdso, s.stubs)
	})
	return procfs.RootsAndDescendants(slices.Concat(s.request.Roots, daemons))
}

// patchNewAndExpireWaits patches new processes, and ends the waits that are due by the given time.
// It reports whether any due wait could not be ended.
func (s *skewServer) patchNewAndExpireWaits(dueBy time.Time) bool {
	pids := s.nodePIDs()
	if s.isSkewed() {
		_, _ = s.patchProcesses(pids) // the next request reports an error that persists
		if ahead := s.request.Skew.At(time.Since(s.since)); ahead > 0 {
			s.waits.recordWaits(pids, ahead, time.Time{})
		}
	}
	if s.lastSkewOffset > 0 && time.Since(s.skewEndedAt) < lateWaitWindow {
		s.waits.recordWaits(pids, s.lastSkewOffset, s.skewEndedAt.Add(-lateWaitWindow))
	}
	return s.waits.endDueWaits(dueBy)
}

// patchUntilStable sweeps until it finds nothing to change, because a process may fork during a
// sweep.
func (s *skewServer) patchUntilStable() (err error) {
	if !s.isSkewed() && s.lastSkewOffset > 0 && time.Since(s.skewEndedAt) < lateWaitWindow {
		defer func() { s.waits.recordWaits(s.nodePIDs(), s.lastSkewOffset, s.skewEndedAt.Add(-lateWaitWindow)) }()
	}
	for range scanAttemptsMax {
		var changed bool
		if changed, err = s.patchProcesses(s.nodePIDs()); err == nil && (!changed || s.isSkewed()) {
			return nil
		}
		time.Sleep(scanInterval)
	}
	return err
}

// patchProcesses writes the wanted vDSO to the processes and to the witness.
func (s *skewServer) patchProcesses(pids []int) (changed bool, err error) {
	var errs []error
	for _, pid := range slices.Concat(pids, []int{s.clockProbe.cmd.Process.Pid}) {
		did, err := s.patchProcess(pid)
		if changed = changed || did; err != nil && !procfs.IsProcessGone(err) {
			errs = append(errs, fmt.Errorf("process %d (%s): %w", pid, procfs.StatusField(pid, "Name"), err))
		}
	}
	return changed, errors.Join(errs...)
}

// patchProcess writes the wanted vDSO to one process. Removing a patch takes two calls: the first
// removes the jumps, and the second erases the stubs once no thread is executing them.
func (s *skewServer) patchProcess(pid int) (changed bool, err error) {
	p, err := openProcess(pid, len(s.wantedVDSO))
	if errors.Is(err, errNoVDSO) && !s.isSkewed() {
		return false, nil
	} else if err != nil {
		return false, err
	}
	defer p.close()

	threads, tail := func() []int { return procfs.ListIDs(procfs.Path(pid, "task")) }, s.image.stubsOffset
	switch {
	case bytes.Equal(p.vdso, s.wantedVDSO):
		return false, nil
	case !s.image.matches(p.vdso):
		if !s.isSkewed() {
			return false, nil
		}
		return false, errors.New("another tool has changed its vDSO")
	case !s.isSkewed() && bytes.Equal(p.vdso[:tail], s.wantedVDSO[:tail]):
		if s.eraseAttempts[pid]++; s.eraseAttempts[pid] > eraseAttemptsMax {
			return false, nil
		}
		_ = whileStopped(threads, func(t []threadState) error { return s.image.eraseStubs(p, t) })
		return true, nil
	}

	return true, whileStopped(threads, func(t []threadState) error {
		return s.image.writePatch(p, t, s.wantedVDSO)
	})
}

// restoreClocks restores the clocks. It also ends overdue waits early, because no server will be
// running when they are due.
func (s *skewServer) restoreClocks() error {
	s.setRequest(Request{Roots: s.request.Roots})
	err := s.patchUntilStable()
	for limit := time.Now().Add(shutdownWaitMax); time.Now().Before(limit); time.Sleep(scanInterval) {
		if !s.patchNewAndExpireWaits(limit) && (s.lastSkewOffset <= 0 || time.Since(s.skewEndedAt) >= lateWaitWindow) {
			break
		}
	}
	return err
}
