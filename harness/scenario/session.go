package scenario

import (
	"context"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/script"
	"cartwheel/harness/engine"
	"cartwheel/harness/runner"
)

// How long and how often a script waits for the store. The limit is generous, because a busy machine
// must not fail a script.
const (
	WaitLimit    = time.Minute
	PollInterval = 200 * time.Millisecond
)

// DefaultTimeLimit ends a script whose settings have no Time.
const DefaultTimeLimit = time.Hour

// A Framework connects a session with the test that runs it. All fields are optional. The failed
// line of the script is skip frames above the caller of a function.
type Framework struct {
	// Report records the first failure of the test, and returns.
	Report func(message string, skip int)
	// FailNow fails the test that has made a call after [Session.Close], and does not return.
	FailNow func(message string, skip int)
	// OnPanic may end the script because of the framework's own panic. Any other panic is a
	// mistake.
	OnPanic func(p any, stack string)
	// Failure returns the failure that the framework has recorded for the test, or nil. A script can
	// cause one without the session, as by calling Fail in a goroutine.
	Failure func() *FrameworkFailure
}

// A FrameworkFailure is a failure of a test that only its framework was told.
type FrameworkFailure struct {
	Message   string
	File      string // empty if it is not known
	Line      int
	IsMistake bool // a panic, for example, and no expectation about the store
}

// A Session is one run of a script.
type Session struct {
	id           scriptID
	framework    Framework
	timeLimit    time.Duration
	interruption func() error // unlike the driver, it knows at once that the test was interrupted
	driver       *runner.Driver
	calls        sync.WaitGroup

	mu          sync.Mutex
	state       scriptState
	isClosed    bool
	hasReported bool
	underway    int // calls
	lastCall    time.Time
	last        harness.Op                  // the latest completed request
	recent      script.RecentRequests       // of all goroutines
	byGoroutine map[goroutineID]sentRequest // the latest request of each
	puts        map[string]int              // by value: how often it has been sent
	usage       map[string]keyUsage         // by key
	spares      int                         // how many nodes have been added
	usedKinds   map[string]bool             // of fault
	failure     *script.Failure             // the first expectation that was not met
}

type scriptState int

const (
	running   scriptState = iota
	returned              // any further call is a mistake
	abandoned             // the test has failed, and the script's goroutines end silently
)

// NewSession returns the session for a test with this context. length is the Time of its settings.
func NewSession(ctx context.Context, length time.Duration, f Framework) *Session {
	s := &Session{
		id: newScriptID(), framework: f, timeLimit: DefaultTimeLimit, interruption: ctx.Err,
		byGoroutine: make(map[goroutineID]sentRequest), puts: make(map[string]int), usedKinds: make(map[string]bool),
		usage: make(map[string]keyUsage), last: harness.Op{Index: -1},
	}
	if length > 0 { // a wait that has begun in time may end with its own result
		s.timeLimit = length + WaitLimit
	}
	return s
}

// Run runs a script, and returns the expectation that was not met, if any. Go cannot end a
// goroutine that blocks, so Run leaves the script behind if the script must stop and does not.
func (s *Session) Run(d *runner.Driver, steps func(*Cluster)) error {
	s.driver = d
	hadFailed := s.frameworkFailure() != nil
	started, exited := make(chan goroutineID), make(chan bool, 1)
	var scriptGoroutine sync.WaitGroup
	scriptGoroutine.Go(func() {
		hasReturned := false
		defer func() { exited <- hasReturned }()

		s.id.labelCurrentGoroutine()
		started <- currentGoroutine().id
		s.runPart(func() { steps(&Cluster{s}) })
		hasReturned = true
	})

	blockedAt := s.awaitExit(<-started, exited)
	if blockedAt == "" {
		scriptGoroutine.Wait()
	}
	s.end(hadFailed)

	s.mu.Lock()
	defer s.mu.Unlock()
	switch err := d.Err(); {
	case err != nil && blockedAt != "":
		return fmt.Errorf("%w; the script was at %s", err, blockedAt)
	case s.failure != nil:
		return s.failure
	}
	return nil
}

// unwindPolls is how many polls a script that must stop gets to reach its next call.
const unwindPolls = 5

// awaitExit waits for the script's goroutine. If it gives up, it returns the script's line.
func (s *Session) awaitExit(id goroutineID, exited <-chan bool) (blockedAt string) {
	deadline := time.Now().Add(s.timeLimit)
	poll := time.NewTicker(PollInterval)
	defer poll.Stop()

	for pollsLeft := unwindPolls; pollsLeft > 0; {
		select {
		case hasReturned := <-exited:
			if !hasReturned && !s.mustStop() {
				_ = s.driver.Abortf("it has ended its goroutine, as t.Fatal and t.Skip do: use Expect")
			}
			return ""
		case <-poll.C:
		}

		if s.mustStop() {
			pollsLeft--
		} else if time.Now().After(deadline) {
			_ = s.driver.Abortf("it has not ended within %v (raise Time if it needs longer)", s.timeLimit)
		}
	}
	return scriptLineOf(id)
}

// mustStop reports whether the script has failed, has a mistake, or was interrupted.
func (s *Session) mustStop() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failure != nil || s.state == abandoned || s.driver.Err() != nil
}

// runPart runs a part of a script, and ends the script if that part panics.
func (s *Session) runPart(part func()) {
	defer func() {
		p := recover()
		if p == nil {
			return
		}

		stack := string(debug.Stack())
		if s.framework.OnPanic != nil {
			s.framework.OnPanic(p, stack)
		}
		s.Refusef("panic: %v%s", p, stack[max(0, strings.LastIndex(stack, "\npanic(")):])
	}()

	part()
}

// end waits for the calls that are under way, and looks for what the script has left undone.
// hadFailed says whether the test had failed before the script began.
func (s *Session) end(hadFailed bool) {
	hasStopped := s.mustStop()
	s.mu.Lock()
	if s.state = returned; hasStopped {
		s.state = abandoned
	}
	underway := s.underway
	s.mu.Unlock()
	s.calls.Wait()
	if hasStopped {
		return
	}

	if underway > 0 {
		_ = s.driver.Abortf("it has returned without waiting for its goroutines")
	} else if line := s.awaitGoroutines(); line != "" {
		_ = s.driver.Abortf("it has returned without waiting for its goroutine at %s", line)
	} else if !hadFailed {
		s.adoptFrameworkFailure()
	}
	if s.mustStop() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.state = abandoned
		return
	}

	if s.last.F == "" {
		_ = s.driver.Abortf("it has sent no request, so nothing was tested")
	}
	for kind := range engine.ParseNemesisList(s.driver.Plan().Nemesis) {
		if kind != engine.NoNemesis && !s.usedKinds[filepath.Clean(kind)] {
			_ = s.driver.Abortf("Nemesis names %s, but a scenario has only the faults that it injects: "+
				"call Inject, or remove the field", kind)
		}
	}
}

// Close says that the run is over, even if its simulation is stuck.
func (s *Session) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isClosed = true; s.state != returned {
		s.state = abandoned
		failedScripts.Store(s.id, true)
	}
}

func (s *Session) hasEnded() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state != running
}

// callDelayMax bounds the virtual time by which a simulation delays a call.
const callDelayMax = 100 * time.Microsecond

// call runs do, which uses the driver. In a simulation, it first waits for a time that depends on
// what the call is. So the calls of several goroutines have the same order in every run.
func (s *Session) call(what string, do func()) {
	if !s.beginCall() {
		s.stopLateCall()
	}
	defer s.endCall()

	if harness.Simulated(s.driver.Plan().Backend) {
		time.Sleep(1 + time.Duration(crc32.ChecksumIEEE([]byte(what)))%callDelayMax)
		if !s.claimInstant() {
			s.Refusef("two goroutines make the same call at the same instant, so the simulation would not " +
				"repeat: let one of them sleep first")
		}
	}

	s.stopIfDue()
	do()
	s.stopIfDue()
}

// beginCall counts a call, unless the script has ended.
func (s *Session) beginCall() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state == running {
		s.underway++
		s.calls.Add(1)
	}
	return s.state == running
}

func (s *Session) endCall() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.underway--
	s.calls.Done()
}

// claimInstant reports whether no other call has begun at this instant.
func (s *Session) claimInstant() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	previous := s.lastCall
	s.lastCall = time.Now()
	return s.lastCall.After(previous)
}

// await is like [retry], and fails the script instead of returning an error.
func (s *Session) await(what string, pause time.Duration, attempt func() error) {
	if err := retry(what, pause, attempt); err != nil {
		s.Fail(err.Error(), FramesToScript())
	}
}

// retry repeats an attempt until it succeeds, or for [WaitLimit].
func retry(what string, pause time.Duration, attempt func() error) error {
	deadline := time.Now().Add(WaitLimit)
	for err := attempt(); err != nil; err = attempt() {
		if time.Now().After(deadline) {
			return fmt.Errorf("waited %v for %s: %w", WaitLimit, what, err)
		}
		time.Sleep(pause)
	}
	return nil
}
