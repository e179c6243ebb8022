//go:build amd64 || arm64

package tracer

import (
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"cartwheel/harness"
	"cartwheel/internal/fault/procfs"
)

const (
	// A node that is to start is looked for this often. Its runtime takes longer than that from
	// creating the first process to running the store's program in it.
	startEvery = 4 * time.Millisecond
	// Breakpoints are put on drawnMax random functions, and moved every drawEvery. More of them
	// would nearly always be reached in one of the few busiest functions.
	drawEvery, drawnMax = 40 * time.Millisecond, 40
	// Without symbols, the thread is held that makes one of the next callsMax system calls.
	callsMax  = 300
	passedMax = 200 // points that are reported
)

// An aim is the wait for a thread to reach a point.
type aim struct {
	Request
	harness.Sighting
	holds *thread

	earlier   []int // the processes from before the node's start; nil once it is traced
	premature bool  // the first process still runs the container runtime's program

	firstCall time.Time // when the node first called on a data file

	functions   []function   // at which a thread is to be held
	breakpoints *breakpoints // nil unless the point is a function
	drawn, ends time.Time
	countdown   int // system calls until a random instant; 0: the point is another
}

func (a *aim) watchesCalls() bool {
	return a != nil && a.Reached == nil && !a.premature && (a.Point.Call != "" || a.countdown > 0)
}

func (s *server) breakpoints() *breakpoints {
	if s.aim == nil {
		return nil
	}
	return s.aim.breakpoints
}

func (s *server) takeAim(q Request) error {
	a := &aim{Request: q, ends: time.Now().Add(AimLimit)}
	s.aim, s.dir, s.rand = a, q.Dir, rand.New(rand.NewPCG(uint64(q.Point.Seed), 0))
	if q.Point.Starting {
		if q.Container == "" {
			return errors.New("only a container can be traced from its start")
		}
		a.earlier = procfs.Numbered("/proc")
		return nil
	}
	root := q.root()
	if q.Point.Function == "" || root == 0 {
		return s.attach(root)
	}
	pids := procfs.Descendants([]int{root})
	s.symbols = symbolsOf(pids, s.symbols) // before the threads have to wait for this process
	if q.Point.Function != harness.AnyPoint {
		if a.functions = s.symbols.find(q.Point.Function); len(a.functions) == 0 {
			a.MissingFunction = withoutHashes(q.Point.Function)
		}
	}
	if err := s.attach(root); err != nil {
		return err
	}
	a.breakpoints = openBreakpoints(s.symbols, pids)
	if a.breakpoints == nil && q.Point.Function == harness.AnyPoint {
		a.countdown = 1 + s.rand.IntN(callsMax)
	}
	s.steer(time.Now())
	return nil
}

// steer does what the aim needs at this time, and returns the time until the next call.
func (s *server) steer(now time.Time) time.Duration {
	switch a := s.aim; {
	case a == nil || a.Reached != nil:
	case a.earlier != nil:
		s.awaitStart()
		return startEvery
	case a.breakpoints == nil:
	case now.After(a.ends):
		a.breakpoints.set(nil)
	case now.Sub(a.drawn) >= drawEvery:
		a.drawn = now
		if a.Point.Function == harness.AnyPoint {
			a.functions = s.symbols.draw(s.rand)
		}
		a.breakpoints.set(a.functions)
		fallthrough
	default:
		return drawEvery - now.Sub(a.drawn)
	}
	return time.Hour
}

// awaitStart attaches to the node once it has a process. A security module may forbid that until
// the process runs the store's program, so an error means to try again.
func (s *server) awaitStart() {
	const flagsField, forkedNotExecuted = 9, 0x40 // PF_FORKNOEXEC in the kernel's sched.h
	a := s.aim
	fresh := slices.DeleteFunc(procfs.Numbered("/proc"), func(pid int) bool {
		_, old := slices.BinarySearch(a.earlier, pid)
		return old
	})
	if root := initAmong(fresh, a.Container); s.attach(root) == nil {
		a.earlier, a.premature = nil, procfs.Stat(root, flagsField)&forkedNotExecuted != 0
	}
}

// enter notes that a thread begins a system call, and reports whether it is held there.
func (s *server) enter(t *thread, c fileCall, onFile bool) bool {
	switch a := s.aim; {
	case !a.watchesCalls():
		return false
	case a.countdown == 1:
		return a.hold(t, a.Point)
	case a.countdown > 0:
		a.countdown--
		return false
	case !onFile || !c.data || c.class == callRead || c.class == callAllocate:
		return false
	default:
		p := a.Point
		p.Call, p.File, p.After = c.class, classOf(c.file), false
		t.call = &p
		return a.pass(t, p)
	}
}

// leave notes that a thread's call on a data file has succeeded, and reports whether it is held.
func (s *server) leave(t *thread, p harness.Point) bool {
	a := s.aim
	if p.After = true; !a.watchesCalls() || a.Point.Call == "" {
		return false
	}
	if a.pass(t, p) {
		return true
	}
	p.Starting = false
	a.Previous = p.String()
	return false
}

// pass holds a thread if it has come to the point.
func (a *aim) pass(t *thread, p harness.Point) bool {
	name := p.String()
	if len(a.Passed) < passedMax && !slices.Contains(a.Passed, name) {
		a.Passed = append(a.Passed, name)
	}
	if a.firstCall.IsZero() {
		a.firstCall = time.Now()
	}
	preferred, patience := !slices.Contains(a.Skip, name), Patience
	if a.Point.After {
		preferred, patience = preferred && p.After && IsCleanup(p), CleanupPatience
	}
	wanted := a.Point.Call == harness.AnyPoint && (preferred || time.Since(a.firstCall) > patience)
	return (wanted || name == a.Point.String()) && a.hold(t, p)
}

func (a *aim) hold(t *thread, p harness.Point) bool {
	a.holds, a.Reached, a.Held = t, &p, true
	return true
}

// atBreakpoint handles a thread with a SIGTRAP, unless the signal is not from a breakpoint of ours.
func (s *server) atBreakpoint(t *thread) bool {
	b := s.breakpoints()
	if b == nil {
		return false
	}
	name, ok := b.rewind(t.id)
	if !ok {
		return false
	}
	if a := s.aim; a.Reached == nil && len(b.active) > 0 {
		b.set(nil)
		p := a.Point
		p.Function = name
		return a.hold(t, p)
	}
	s.resume(t, 0)
	return true
}

// release ends the aim. A thread that has reached a breakpoint would die of SIGTRAP if it were
// detached, so every thread is stopped once more after their removal.
func (s *server) release() {
	a := s.aim
	if a == nil {
		return
	}
	if a.holds != nil {
		s.resume(a.holds, 0)
	}
	if a.holds = nil; a.breakpoints != nil {
		a.breakpoints.set(nil)
		for _, t := range s.threads {
			t.unclear = t.delayed.IsZero() && unix.PtraceInterrupt(t.id) == nil
		}
		s.reapWhile(func(t *thread) bool { return t.unclear })
		a.breakpoints.close()
	}
	s.aim = nil
}
