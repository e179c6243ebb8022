package scenario

import (
	"cmp"
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/script"
	"cartwheel/internal/plaintext"
)

// A sentRequest is the latest request of a goroutine.
type sentRequest struct {
	index int // of its completion in the history
	// hopeless says why the request has failed, if the script had taken its node away and has not
	// expected the failure.
	hopeless string
}

// Fail ends the script because an expectation was not met, skip frames above the caller. It does
// not say whose fault that is, unless the script has taken away the node that it asks.
func (s *Session) Fail(message string, skip int) {
	_, file, line, _ := runtime.Caller(skip + 1)
	s.FailAt(file, line, message, skip+1)
}

// FailAt is like [Session.Fail], for an expectation whose line is no longer on the stack.
func (s *Session) FailAt(file string, line int, message string, skip int) {
	s.stopIfOfEarlierScript()

	// An interrupt also ends the wait of an expectation. A simulation notices the interrupt later.
	for s.interruption() != nil && !s.mustStop() && !s.hasEnded() {
		time.Sleep(PollInterval)
	}
	s.stopIfDue()

	s.mu.Lock()
	request, hasSent := s.byGoroutine[currentGoroutine().id]
	if !hasSent {
		request.index = s.last.Index
	}
	details := message + s.recent.Lines()
	s.mu.Unlock()

	if request.hopeless != "" {
		s.Refusef("%s\n%s", request.hopeless, details)
	}

	failure := &script.Failure{Text: summarize(message), Line: formatLine(file, line), LastOp: request.index}
	s.mu.Lock()
	s.failure = cmp.Or(s.failure, failure)
	s.mu.Unlock()
	s.stop("an expectation was not met:\n"+details, skip+1)
}

// IsViolation reports whether a finding proves a violation. An expectation that was not met does
// not.
func IsViolation(f harness.Finding) bool {
	return f.Verdict == harness.Invalid && f.Checker != script.Function
}

// NoteMet notes that an expectation of the calling goroutine was met. If its last request has
// failed, the script has expected that.
func (s *Session) NoteMet() {
	id := currentGoroutine().id
	s.mu.Lock()
	defer s.mu.Unlock()
	if request, hasSent := s.byGoroutine[id]; hasSent {
		s.byGoroutine[id] = sentRequest{index: request.index}
	}
}

// Refusef ends the script because it has a mistake. The run's verdict gets only the first line of
// the message.
func (s *Session) Refusef(format string, args ...any) {
	s.stopIfOfEarlierScript()
	s.stopIfDue()
	line, details, _ := strings.Cut(fmt.Sprintf(format, args...), "\n")
	s.stop(strings.TrimSpace(s.driver.Abortf("%s", line).Error()+"\n"+details), FramesToScript())
}

func (s *Session) frameworkFailure() *FrameworkFailure {
	if s.framework.Failure == nil {
		return nil
	}
	return s.framework.Failure()
}

// adoptFrameworkFailure makes a failure of the test one of the script, unless the session has
// reported it.
func (s *Session) adoptFrameworkFailure() {
	f := s.frameworkFailure()
	s.mu.Lock()
	defer s.mu.Unlock()

	switch {
	case f == nil, s.hasReported:
	case f.IsMistake:
		_ = s.driver.Abortf("%s", summarize(f.Message))
	case f.File == "":
		s.failure = &script.Failure{Text: summarize(f.Message), LastOp: s.last.Index}
	default:
		s.failure = &script.Failure{Text: summarize(f.Message), Line: formatLine(f.File, f.Line), LastOp: s.last.Index}
	}
}

// stopIfDue ends the calling goroutine if the script must stop, or has ended.
func (s *Session) stopIfDue() {
	if s.hasEnded() {
		s.stopLateCall()
	}
	if err := s.driver.Err(); err != nil {
		s.stop(err.Error(), FramesToScript())
	}
	if s.mustStop() { // another goroutine reports the failure
		runtime.Goexit()
	}
}

// stop reports the first failure, and ends the calling goroutine.
func (s *Session) stop(message string, skip int) {
	s.mu.Lock()
	isFirst := !s.hasReported && !s.isClosed
	s.hasReported = true
	s.mu.Unlock()

	if isFirst && s.framework.Report != nil {
		s.framework.Report(message, skip+1)
	}
	runtime.Goexit()
}

// stopLateCall ends a goroutine that uses the cluster after the end of the script.
func (s *Session) stopLateCall() {
	s.mu.Lock()
	state, isClosed := s.state, s.isClosed
	s.mu.Unlock()

	const mistake = "the script has ended, and with it its cluster and clients: " +
		"make this call within the script, and wait for all goroutines there"
	message := script.ErrMistake.Error() + ": " + mistake
	switch {
	case isClosed && s.framework.FailNow != nil && (state == returned || currentGoroutine().isOfFramework()):
		s.framework.FailNow(message, FramesToScript())
	case state == returned:
		_ = s.driver.Abortf(mistake)
		s.stop(message, FramesToScript())
	}
	runtime.Goexit()
}

// recordRequest notes a completed request. whyHopeless says what the script had done to its node.
func (s *Session) recordRequest(op harness.Op, whyHopeless string) {
	request := sentRequest{index: op.Index}
	if op.Kind != harness.OK && whyHopeless != "" {
		request.hopeless = fmt.Sprintf("%s cannot serve a %s, because the script has %s", op.Node, op.F, whyHopeless)
	}

	id := currentGoroutine().id
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last, s.byGoroutine[id] = op, request
	s.recent.Add(op)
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

// goType matches the type that Gomega prints before each value.
var goType = regexp.MustCompile(`(?m)^\s+<[^>]+>: `)

const summaryCharsMax = 300

// summarize returns the message of a failure as a short line.
func summarize(message string) string {
	return plaintext.Truncate(strings.Join(strings.Fields(goType.ReplaceAllString(message, "")), " "), summaryCharsMax)
}
