//go:build amd64 || arm64

package tracer

import (
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"cartwheel/harness"
	"cartwheel/nemesis/inject/procfs"
)

const (
	// A node that is to start is looked for this often. Its runtime takes longer than that from
	// creating the first process to running the store's program in it.
	startPollInterval = 4 * time.Millisecond
	// Breakpoints are put on randomBreakpointsMax random functions, and moved every
	// breakpointMoveInterval. More of them would nearly always be reached in one of the few busiest
	// functions.
	breakpointMoveInterval, randomBreakpointsMax = 40 * time.Millisecond, 40
	// Without symbols, the thread is held that makes one of the next syscallCountdownMax system
	// calls.
	syscallCountdownMax = 300
	reportedPointsMax   = 200 // points that are reported
)

// A pointWatch is the wait for a thread to reach a point.
type pointWatch struct {
	Request
	harness.PointStatus
	heldThread *thread

	earlierPIDs        []int // the processes from before the node's start; nil once it is traced
	inContainerRuntime bool  // the first process still runs the container runtime's program

	firstCall time.Time // when the node first called on a data file

	functions         []function   // at which a thread is to be held
	breakpoints       *breakpoints // nil unless the point is a function
	drawnAt, deadline time.Time
	countdown         int // system calls until a random instant; 0: the point is another
}

func (w *pointWatch) watchesCalls() bool {
	return w != nil && w.Reached == nil && !w.inContainerRuntime && (w.Point.Call != "" || w.countdown > 0)
}

func (s *server) breakpoints() *breakpoints {
	if s.watch == nil {
		return nil
	}
	return s.watch.breakpoints
}

func (s *server) startWatch(q Request) error {
	w := &pointWatch{Request: q, deadline: time.Now().Add(BreakpointTimeout)}
	s.watch, s.dir, s.rand = w, q.Dir, rand.New(rand.NewPCG(uint64(q.Point.Seed), 0))
	if q.Point.Starting {
		if q.Container == "" {
			return errors.New("only a container can be traced from its start")
		}
		w.earlierPIDs = procfs.ListIDs("/proc")
		return nil
	}

	root := q.rootPID()
	if q.Point.Function == "" || root == 0 {
		return s.attach(root)
	}

	pids := procfs.RootsAndDescendants([]int{root})
	s.symbols = busiestProgramSymbols(pids, s.symbols) // before the threads have to wait for this process
	if q.Point.Function != harness.AnyPoint {
		if w.functions = s.symbols.find(q.Point.Function); len(w.functions) == 0 {
			w.MissingFunction = demangleWithoutHashes(q.Point.Function)
		}
	}
	if err := s.attach(root); err != nil {
		return err
	}

	w.breakpoints = openBreakpoints(s.symbols, pids)
	if w.breakpoints == nil && q.Point.Function == harness.AnyPoint {
		w.countdown = 1 + s.rand.IntN(syscallCountdownMax)
	}
	s.advanceWatch(time.Now())
	return nil
}

// advanceWatch does what the aim needs at this time, and returns the time until the next call.
func (s *server) advanceWatch(now time.Time) time.Duration {
	switch w := s.watch; {
	case w == nil || w.Reached != nil:
	case w.earlierPIDs != nil:
		s.attachIfStarted()
		return startPollInterval
	case w.breakpoints == nil:
	case now.After(w.deadline):
		w.breakpoints.set(nil)
	case now.Sub(w.drawnAt) >= breakpointMoveInterval:
		w.drawnAt = now
		if w.Point.Function == harness.AnyPoint {
			w.functions = s.symbols.randomFunctions(s.rand)
		}
		w.breakpoints.set(w.functions)
		fallthrough
	default:
		return breakpointMoveInterval - now.Sub(w.drawnAt)
	}
	return time.Hour
}

// attachIfStarted attaches to the node once it has a process. A security module may forbid that
// until the process runs the store's program, so an error means to try again.
func (s *server) attachIfStarted() {
	const flagsField, forkedNotExecuted = 9, 0x40 // PF_FORKNOEXEC in the kernel's sched.h
	w := s.watch
	fresh := slices.DeleteFunc(procfs.ListIDs("/proc"), func(pid int) bool {
		_, old := slices.BinarySearch(w.earlierPIDs, pid)
		return old
	})
	if root := procfs.FindContainerInit(fresh, w.Container); s.attach(root) == nil {
		w.earlierPIDs, w.inContainerRuntime = nil, procfs.StatField(root, flagsField)&forkedNotExecuted != 0
	}
}

// onCallEntry notes that a thread begins a system call, and reports whether it is held there.
func (s *server) onCallEntry(t *thread, c fileCall, onFile bool) bool {
	switch w := s.watch; {
	case !w.watchesCalls():
		return false
	case w.countdown == 1:
		return w.markThreadHeld(t, w.Point)
	case w.countdown > 0:
		w.countdown--
		return false
	case !onFile || !c.isDataFile || c.class == callRead || c.class == callAllocate:
		return false
	default:
		p := w.Point
		p.Call, p.File, p.After = c.class, fileClass(c.file), false
		t.call = &p
		return w.holdIfAtPoint(t, p)
	}
}

// onCallSuccess notes that a thread's call on a data file has succeeded, and reports whether it is
// held.
func (s *server) onCallSuccess(t *thread, p harness.Point) bool {
	w := s.watch
	if p.After = true; !w.watchesCalls() || w.Point.Call == "" {
		return false
	}
	if w.holdIfAtPoint(t, p) {
		return true
	}
	p.Starting = false
	w.Previous = p.String()
	return false
}

// holdIfAtPoint holds a thread if it has come to the point.
func (w *pointWatch) holdIfAtPoint(t *thread, p harness.Point) bool {
	name := p.String()
	w.Arrivals++
	if len(w.Passed) < reportedPointsMax && !slices.Contains(w.Passed, name) {
		w.Passed = append(w.Passed, name)
	}
	if w.firstCall.IsZero() {
		w.firstCall = time.Now()
	}
	preferred, patience := !slices.Contains(w.Skip, name), SkipPeriod
	if w.Point.After {
		preferred, patience = preferred && p.After && DiscardsFileContents(p), CleanupSkipPeriod
	}
	wanted := w.Point.Call == harness.AnyPoint && (preferred || time.Since(w.firstCall) > patience)
	return (wanted || name == w.Point.String()) && w.markThreadHeld(t, p)
}

func (w *pointWatch) markThreadHeld(t *thread, p harness.Point) bool {
	w.heldThread, w.Reached, w.Held = t, &p, true
	return true
}

// handleBreakpoint handles a thread with a SIGTRAP, unless the signal is not from a breakpoint of
// ours.
func (s *server) handleBreakpoint(t *thread) bool {
	b := s.breakpoints()
	if b == nil {
		return false
	}

	name, ok := b.rewindThread(t.id)
	if !ok {
		return false
	}
	if w := s.watch; w.Reached == nil && len(b.active) > 0 {
		b.set(nil)
		p := w.Point
		p.Function = name
		return w.markThreadHeld(t, p)
	}

	s.resume(t, 0)
	return true
}

// endWatch ends the aim. A thread that has reached a breakpoint would die of SIGTRAP if it were
// detached, so every thread is stopped once more after their removal.
func (s *server) endWatch() {
	w := s.watch
	if w == nil {
		return
	}
	if w.heldThread != nil {
		s.resume(w.heldThread, 0)
	}

	if w.heldThread = nil; w.breakpoints != nil {
		w.breakpoints.set(nil)
		for _, t := range s.threads {
			t.mayBeAtBreakpoint = t.delayedUntil.IsZero() && unix.PtraceInterrupt(t.id) == nil
		}
		s.handleStopsWhile(func(t *thread) bool { return t.mayBeAtBreakpoint })
		w.breakpoints.close()
	}
	s.watch = nil
}
