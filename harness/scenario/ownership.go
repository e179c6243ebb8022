package scenario

import (
	"context"
	"fmt"
	"regexp"
	"runtime"
	"runtime/pprof"
	"strings"
	"sync"
	"sync/atomic"

	"cartwheel/harness"
	"cartwheel/harness/checker/script"
)

// A scriptID names one run of a script. Its goroutines carry it as a profiler label, because that
// is the only thing that a goroutine passes on to those that it starts.
type scriptID string

var (
	scriptCount   atomic.Int64
	failedScripts sync.Map // has the id of each script whose test has failed
)

func newScriptID() scriptID { return scriptID(fmt.Sprint(scriptCount.Add(1))) }

func (id scriptID) labelCurrentGoroutine() {
	pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), pprof.Labels("scenario", string(id))))
}

// Parts of a goroutine profile in text form.
var (
	scriptLabel   = regexp.MustCompile(`(?m)^# labels: .*"scenario":"(\d+)"`)
	testFileFrame = regexp.MustCompile(`(?m)\t(.*_test\.go):(\d+)$`)
)

const profileWriterFrame = "\truntime/pprof.writeGoroutine+"

var profiling sync.Mutex // so that only the caller has profileWriterFrame

// stacksByScript returns the stacks of all goroutines that belong to a script.
func stacksByScript() map[scriptID]string {
	profiling.Lock()
	defer profiling.Unlock()
	var profile strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&profile, 1) // a Builder returns no error

	stacks := make(map[scriptID]string)
	for stack := range strings.SplitSeq(profile.String(), "\n\n") {
		if label := scriptLabel.FindStringSubmatch(stack); label != nil {
			stacks[scriptID(label[1])] += stack + "\n"
		}
	}
	return stacks
}

// stopIfOfEarlierScript ends the calling goroutine if another script has left it behind. Its
// failures come here through the default Gomega, but say nothing about this run.
func (s *Session) stopIfOfEarlierScript() {
	for id, stacks := range stacksByScript() {
		if id == s.id || !strings.Contains(stacks, profileWriterFrame) {
			continue
		}

		if _, hasFailed := failedScripts.LoadOrStore(id, true); !hasFailed && s.framework.Report != nil {
			s.framework.Report("a goroutine of an earlier scenario has failed after its script had ended",
				FramesToScript())
		}
		runtime.Goexit()
	}
}

// reportForgottenGoroutine fails the test if a goroutine of the script is still in a test file
// after the run. A simulation notices that by itself.
func (s *Session) reportForgottenGoroutine() (hasReported bool) {
	if harness.Simulated(s.driver.Plan().Backend) || s.framework.Report == nil {
		return false
	}

	frame := testFileFrame.FindStringSubmatch(stacksByScript()[s.id])
	if frame != nil {
		s.framework.Report(forgottenGoroutineError(formatLine(frame[1], frame[2])).Error(), FramesToScript())
	}
	return frame != nil
}

func forgottenGoroutineError(line string) error {
	return fmt.Errorf("%w: it has returned without waiting for its goroutine at %s", script.ErrMistake, line)
}
