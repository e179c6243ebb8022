package seeds

import (
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// stopwatchInterval is the time between two readings of a stopwatch.
const stopwatchInterval = 250 * time.Millisecond

// A stopwatch measures the time that a worker has spent on a job. It leaves out the time in which the
// worker has waited for a processor, so that a busy machine does not make a seed count as hung.
//
// It must be read every [stopwatchInterval]. A reading that is much later means that the program was
// suspended, as with Ctrl-Z, and that time is left out too.
type stopwatch struct {
	processDir string // in /proc
	before     schedulerTimes
	readAt     time.Time
	realTime   time.Duration // until readAt
}

// schedulerTimes are sums over all threads of a process.
type schedulerTimes struct{ running, waiting time.Duration }

func startStopwatch(processDir string) *stopwatch {
	return &stopwatch{processDir: processDir, readAt: time.Now(), before: readSchedulerTimes(processDir)}
}

// elapsed returns the time spent. Threads wait at the same time, so their sum can exceed the real time.
// The time on a processor therefore counts in any case, and an endless loop reaches every limit.
func (s *stopwatch) elapsed() time.Duration {
	s.realTime += min(time.Since(s.readAt), 2*stopwatchInterval)
	s.readAt = time.Now()

	now := readSchedulerTimes(s.processDir)
	running, waiting := now.running-s.before.running, now.waiting-s.before.waiting
	return min(s.realTime, max(running, s.realTime-waiting))
}

// readSchedulerTimes reads the files that Linux describes in Documentation/scheduler/sched-stats.rst.
// The times are zero on other systems.
func readSchedulerTimes(processDir string) (sum schedulerTimes) {
	files, _ := filepath.Glob(filepath.Join(processDir, "task", "*", "schedstat")) // the pattern is valid
	for _, file := range files {
		text, _ := os.ReadFile(file) // the thread may have ended

		var thread schedulerTimes
		if _, err := fmt.Sscan(string(text), &thread.running, &thread.waiting); err == nil {
			sum.running += thread.running
			sum.waiting += thread.waiting
		}
	}
	return sum
}
