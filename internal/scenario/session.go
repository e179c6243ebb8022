package scenario

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/internal/engine"
	"cartwheel/nemesis"
)

// How long and how often a script waits for the store. The limit is generous, because a busy machine
// must not fail a script.
const (
	WaitLimit    = time.Minute
	PollInterval = 200 * time.Millisecond
)

// A Session is one run of a script.
type Session struct {
	// OnPanic may end the script because of a test framework's panic. Any other panic is a mistake.
	OnPanic func(p any, stack string)
	// RefusesGoroutines is set if no test framework would notice a failure in a goroutine that the
	// script has started itself.
	RefusesGoroutines bool

	driver *runner.Driver
	report func(message string)
	calls  sync.WaitGroup

	mu        sync.Mutex
	underway  int // calls
	ended     bool
	lastCall  time.Time
	last      harness.Op      // the latest completed request
	puts      map[string]int  // by value: how often it has been sent
	spares    int             // how many nodes have been added
	usedKinds map[string]bool // of fault
	failure   error           // the first expectation that the store did not meet
}

// NewSession returns a session. report is called in the goroutine of a step that has failed, just
// before a panic with [ErrStopped] ends that goroutine.
func NewSession(d *runner.Driver, report func(message string)) *Session {
	return &Session{driver: d, report: report, puts: make(map[string]int), usedKinds: make(map[string]bool)}
}

// ErrStopped is the value of the panic that ends a script after a failure has been reported.
var ErrStopped = errors.New(`a step of the scenario has failed; begin its goroutines with "defer GinkgoRecover()"`)

// Run runs a script, and returns the expectation that the store did not meet, if any.
func (s *Session) Run(script func(*Cluster)) (failure error) {
	hasReturned := false
	var running sync.WaitGroup
	running.Go(func() { // so that runtime.Goexit ends only the script
		s.completes(func() { script(&Cluster{s}) })
		hasReturned = true
	})
	running.Wait()

	if !hasReturned {
		_ = s.driver.Abortf("it has ended its goroutine, as t.Fatal and t.Skip do: use Expect")
	}
	return s.end()
}

// completes runs a part of a script, and reports whether it has reached its end.
func (s *Session) completes(part func()) bool {
	defer func() { _ = recover() }() // ErrStopped, from the next function
	defer func() {
		p := recover()
		if p == nil || p == ErrStopped {
			return
		}

		stack := string(debug.Stack())
		if s.OnPanic != nil {
			s.OnPanic(p, stack)
		}
		s.Refusef("panic: %v%s", p, stack[max(0, strings.LastIndex(stack, "\npanic(")):])
	}()

	part()
	return true
}

// isWithinCompletes reports whether [Session.completes] would catch a panic of the caller.
func isWithinCompletes() bool {
	return strings.Contains(string(debug.Stack()), "scenario.(*Session).completes(")
}

func (s *Session) hasEnded() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ended
}

// end waits for the calls that are under way, and looks for what the script has left undone.
func (s *Session) end() (failure error) {
	s.mu.Lock()
	s.ended = true
	failure, underway := s.failure, s.underway
	s.mu.Unlock()
	s.calls.Wait()

	switch {
	case failure != nil || s.driver.Err() != nil:
		return failure
	case underway > 0:
		_ = s.driver.Abortf("it has returned without waiting for its goroutines")
	case s.last.F == "":
		_ = s.driver.Abortf("it has sent no request, so nothing was tested")
	}

	for kind := range engine.ParseNemesisList(s.driver.Plan().Nemesis) {
		if kind != engine.NoNemesis && !nemesis.IsScript(kind) && !s.usedKinds[kind] {
			_ = s.driver.Abortf("Nemesis names %s, but a scenario has only the faults that it injects: "+
				"call Inject, or remove the field", kind)
		}
	}
	return nil
}

// Fail ends the script because an expectation was not met. The history gets the summary, and the
// user the message. The store is blamed, unless the script has taken away the node that it asks.
func (s *Session) Fail(summary, message string) {
	s.stopIfAborted()
	if last := s.lastRequest(); last.F != "" && last.Kind != harness.OK && strings.Contains(message, last.Error) {
		if why := s.whyUnavailable(last.Node, last.F != harness.GetLocal); why != "" {
			s.Refusef("%s cannot serve a %s, because the script has %s\n%s", last.Node, last.F, why, message)
		}
	}

	s.mu.Lock()
	s.failure = cmp.Or(s.failure, errors.New(summary))
	s.mu.Unlock()
	s.report(message)
	panic(ErrStopped)
}

// Refusef ends the script because it has a mistake. The run's verdict gets only the first line of the
// message.
func (s *Session) Refusef(format string, args ...any) {
	line, details, _ := strings.Cut(fmt.Sprintf(format, args...), "\n")
	s.report(strings.TrimSpace(s.driver.Abortf("%s", line).Error() + "\n" + details))
	panic(ErrStopped)
}

func (s *Session) stopIfAborted() {
	if err := s.driver.Err(); err != nil {
		s.report(err.Error())
		panic(ErrStopped)
	}
}

func (s *Session) lastRequest() harness.Op {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last
}

// whyUnavailable says what the script has done to a node that cannot serve, or returns "".
func (s *Session) whyUnavailable(n harness.NodeID, needsPeers bool) string {
	if s.isRemoved(n) {
		return "removed it from the store"
	}

	peers := slices.DeleteFunc(s.driver.Nodes(), func(peer harness.NodeID) bool { return peer == n })
	needsPeers = needsPeers && len(peers) > 0

	for _, f := range s.driver.ActiveFaults() {
		stops := func(m harness.NodeID) bool {
			return slices.Contains(f.Nodes, m) && (f.EndsProcesses() || f.Does(harness.FreezesNodes))
		}
		cutsOff := func(m harness.NodeID) bool {
			return f.Does(harness.BlocksLinks) && (slices.Contains(f.Links, harness.Link{From: n, To: m}) ||
				slices.Contains(f.Links, harness.Link{From: m, To: n}))
		}

		switch {
		case stops(n):
			return fmt.Sprintf("stopped it (%s, %s)", f.ID, f.Kind)
		case cutsOff(harness.Clients):
			return fmt.Sprintf("cut it off from the clients (%s)", f.ID)
		}
		peers = slices.DeleteFunc(slices.DeleteFunc(peers, stops), cutsOff)
	}

	if needsPeers && len(peers) == 0 {
		return "cut it off from all other running nodes"
	}
	return ""
}

// callDelayMax bounds the virtual time by which a simulation delays a call.
const callDelayMax = 100 * time.Microsecond

// call runs do, which uses the driver. In a simulation, it first waits for a time that depends on
// what the call is. So the calls of several goroutines have the same order in every run.
func (s *Session) call(what string, do func()) {
	s.mu.Lock()
	if s.ended { // another goroutine has ended the script
		s.mu.Unlock()
		runtime.Goexit()
	}
	s.underway++
	s.calls.Add(1)
	s.mu.Unlock()

	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.underway--
		s.calls.Done()
	}()

	if s.RefusesGoroutines && !isWithinCompletes() {
		s.report(s.driver.Abortf("without Ginkgo, a goroutine's failure would be lost: use Concurrently").Error())
		runtime.Goexit()
	}

	if harness.Simulated(s.driver.Plan().World) {
		time.Sleep(1 + time.Duration(crc32.ChecksumIEEE([]byte(what)))%callDelayMax)
		if !s.claimInstant() {
			s.Refusef("two goroutines make the same call at the same instant, so the simulation would not " +
				"repeat: let one of them sleep first")
		}
	}

	s.stopIfAborted()
	do()
	s.stopIfAborted()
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
		s.Fail(err.Error(), err.Error())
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
