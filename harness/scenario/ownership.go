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
	"time"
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
	// startingStack matches a goroutine that has not reached its function yet.
	startingStack = regexp.MustCompile(
		`# labels: .*\n(?:#.*\t(?:sync\.\(\*WaitGroup\)\.Go\.|runtime\.goexit|.*gowrap).*\n)*\n`)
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
			stacks[scriptID(label[1])] += strings.TrimSpace(stack) + "\n\n"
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

		if _, hasFailed := failedScripts.LoadOrStore(id, true); !hasFailed {
			s.stop("a goroutine of an earlier scenario has failed after its script had ended", FramesToScript())
		}
		runtime.Goexit()
	}
}

// goroutineGracePeriod is how long the goroutines of a script get to return after it has.
const goroutineGracePeriod = 5 * time.Second

// awaitGoroutines waits until no goroutine of the script is in a test file. If one remains, which
// could still fail the test, it returns that line.
func (s *Session) awaitGoroutines() (line string) {
	deadline := time.Now().Add(goroutineGracePeriod)

	// In a simulation, the first pause ends when all other goroutines have ended or blocked. So every
	// run sees the same.
	for pause := time.Nanosecond; ; pause = PollInterval {
		time.Sleep(pause)
		stacks, isLate := stacksByScript()[s.id], time.Now().After(deadline)
		switch frame := testFileFrame.FindStringSubmatch(stacks); {
		case frame != nil && isLate:
			return formatLine(frame[1], frame[2])
		case frame == nil && (isLate || !startingStack.MatchString(stacks)):
			return ""
		}
	}
}
