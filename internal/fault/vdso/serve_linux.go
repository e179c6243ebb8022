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
	"cartwheel/internal/fault/procfs"
	"cartwheel/internal/fault/requests"
)

const (
	tick = 25 * time.Millisecond // interval between scans for new processes and overdue waits
	// attempts limits the scans, one tick apart, that converge makes until all processes have the
	// wanted bytes.
	attempts = 20
	// erasures limits the attempts to erase a process's stubs. Stubs that remain are unreachable.
	erasures = 10
	// lateWaitWindow is how long after a skew ends a thread may still begin a wait whose deadline
	// it computed during the skew.
	lateWaitWindow = time.Second
	// exitLimit is how long the server waits for frozen threads before it exits. It also ends the
	// waits that are due within this time.
	exitLimit = time.Minute
)

// Serve answers each [Request] on in with a [Reply] on out, both as lines of JSON. It skews the
// processes of the container with the given full id, or without one the roots of the request.
// The witness command must run [Witness].
//
// It restores the clocks and returns when in is closed, when ctx ends, or after [Silence]. It also
// restores clocks that an earlier server left skewed.
func Serve(ctx context.Context, container string, witness []string, in io.Reader, out io.Writer,
) error {
	im, err := ownImage()
	if err != nil {
		return err
	}
	w, err := startWitness(witness)
	if err != nil {
		return fmt.Errorf("witness: %w", err)
	}
	defer w.close()
	s := newServer(im, container, w)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	asked := requests.Read[Request](ctx, in, cancel)
	for heard := time.Now(); !s.skewed() || time.Since(heard) < Silence; {
		var ticks <-chan time.Time
		if s.skewed() || len(s.waits) > 0 || time.Since(s.corrected) < lateWaitWindow {
			ticks = time.After(tick)
		}
		select {
		case q := <-asked:
			if err := json.NewEncoder(out).Encode(s.answer(q)); err != nil {
				cancel()
			}
			heard = time.Now()
		case <-ticks:
			s.watch(time.Now())
		case <-ctx.Done():
			return s.end()
		}
	}
	return s.end()
}

type server struct {
	image     image
	container string
	witness   *witness

	request Request   // the latest request
	since   time.Time // when its skew began
	want    []byte    // the vDSO with that skew

	unrelated []int       // unrelated processes that existed when the last skew began
	stubs     []byte      // the stub bytes of the last skew
	erased    map[int]int // attempts to erase them, by process

	waits     overlong
	corrected time.Time     // when the last skew ended
	wasAhead  time.Duration // the offset of that skew when it ended
}

func newServer(im image, container string, w *witness) *server {
	return &server{
		image: im, container: container, witness: w, want: im.original,
		erased: map[int]int{}, waits: overlong{},
	}
}

func (s *server) skewed() bool { return s.request.Skew != harness.Skew{} }

// adopt makes a request the current one.
func (s *server) adopt(q Request) {
	if q.ID != s.request.ID || q.Skew != s.request.Skew {
		if last := s.request.Skew; s.skewed() {
			last.Strobe = 0 // a wait may have begun in either phase
			s.corrected, s.wasAhead = time.Now(), last.At(time.Since(s.since))
		}
		s.since = time.Now().Add(-q.Age)
		s.want = s.image.patched(q.Skew, s.since)
		if clear(s.erased); q.Skew != (harness.Skew{}) {
			own := procfs.Descendants(q.Roots)
			s.stubs = s.want[s.image.tail:]
			s.unrelated = slices.DeleteFunc(procfs.Numbered("/proc"), func(pid int) bool {
				return slices.Contains(own, pid)
			})
		}
	}
	s.request = q
}

func (s *server) answer(q Request) Reply {
	s.adopt(q)
	err := s.converge()
	if err == nil && s.container != "" && len(s.members()) == 0 {
		err = errors.New("no process is in a cgroup that has the container's id")
	}
	var offset time.Duration
	if err == nil {
		offset, err = s.witness.offset()
	}
	if err != nil {
		return Reply{Error: err.Error()}
	}
	return Reply{Offset: offset}
}

// members lists the node's processes.
func (s *server) members() []int {
	if s.container != "" {
		return procfs.InContainer(procfs.Numbered("/proc"), s.container)
	}
	if s.skewed() || s.stubs == nil {
		return procfs.Descendants(s.request.Roots)
	}
	// A daemonized child is no longer a descendant of the roots, but may have inherited the patch.
	daemons := slices.DeleteFunc(procfs.Numbered("/proc"), func(pid int) bool {
		if slices.Contains(s.unrelated, pid) {
			return true
		}
		p, err := open(pid, len(s.want))
		if err != nil {
			return true
		}
		defer p.close()
		return !bytes.HasSuffix(p.vdso, s.stubs)
	})
	return procfs.Descendants(slices.Concat(s.request.Roots, daemons))
}

// watch patches new processes, and ends the waits that are due by the given time. It reports
// whether any due wait could not be ended.
func (s *server) watch(by time.Time) bool {
	pids := s.members()
	if s.skewed() {
		_, _ = s.sweep(pids) // the next request reports an error that persists
		if ahead := s.request.Skew.At(time.Since(s.since)); ahead > 0 {
			s.waits.note(pids, ahead, time.Time{})
		}
	}
	if s.wasAhead > 0 && time.Since(s.corrected) < lateWaitWindow {
		s.waits.note(pids, s.wasAhead, s.corrected.Add(-lateWaitWindow))
	}
	return s.waits.expire(by)
}

// converge sweeps until it finds nothing to change, because a process may fork during a sweep.
func (s *server) converge() (err error) {
	if !s.skewed() && s.wasAhead > 0 && time.Since(s.corrected) < lateWaitWindow {
		defer func() { s.waits.note(s.members(), s.wasAhead, s.corrected.Add(-lateWaitWindow)) }()
	}
	for range attempts {
		var changed bool
		if changed, err = s.sweep(s.members()); err == nil && (!changed || s.skewed()) {
			return nil
		}
		time.Sleep(tick)
	}
	return err
}

// sweep writes the wanted vDSO to the processes and to the witness.
func (s *server) sweep(pids []int) (changed bool, err error) {
	var errs []error
	for _, pid := range slices.Concat(pids, []int{s.witness.cmd.Process.Pid}) {
		did, err := s.update(pid)
		if changed = changed || did; err != nil && !procfs.Gone(err) {
			errs = append(errs, fmt.Errorf("process %d (%s): %w", pid, procfs.Status(pid, "Name"), err))
		}
	}
	return changed, errors.Join(errs...)
}

// update writes the wanted vDSO to one process. Removing a patch takes two calls: the first
// removes the jumps, and the second erases the stubs once no thread is executing them.
func (s *server) update(pid int) (changed bool, err error) {
	p, err := open(pid, len(s.want))
	if errors.Is(err, errNoVDSO) && !s.skewed() {
		return false, nil
	} else if err != nil {
		return false, err
	}
	defer p.close()
	threads, tail := func() []int { return procfs.Numbered(procfs.File(pid, "task")) }, s.image.tail
	switch {
	case bytes.Equal(p.vdso, s.want):
		return false, nil
	case !s.image.recognizes(p.vdso):
		if !s.skewed() {
			return false, nil
		}
		return false, errors.New("another tool has changed its vDSO")
	case !s.skewed() && bytes.Equal(p.vdso[:tail], s.want[:tail]):
		if s.erased[pid]++; s.erased[pid] > erasures {
			return false, nil
		}
		_ = whileStopped(threads, func(t []thread) error { return s.image.erase(p, t) })
		return true, nil
	}
	return true, whileStopped(threads, func(t []thread) error {
		return s.image.write(p, t, s.want)
	})
}

// end restores the clocks. It also ends overdue waits early, because no server will be running
// when they are due.
func (s *server) end() error {
	s.adopt(Request{Roots: s.request.Roots})
	err := s.converge()
	for limit := time.Now().Add(exitLimit); time.Now().Before(limit); time.Sleep(tick) {
		if !s.watch(limit) && (s.wasAhead <= 0 || time.Since(s.corrected) >= lateWaitWindow) {
			break
		}
	}
	return err
}
