package seeds

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestStopwatchLeavesOutASuspension(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		watch := startStopwatch(t.TempDir())
		time.Sleep(time.Hour)

		if got := watch.elapsed(); got != 2*stopwatchInterval {
			t.Errorf("an hour without a reading counts as %v, want %v", got, 2*stopwatchInterval)
		}
	})
}

func TestStopwatchLeavesOutWaitsForProcessor(t *testing.T) {
	const s = time.Second

	for _, c := range []struct {
		name    string
		threads []schedulerTimes // within a minute
		want    time.Duration
	}{
		{"a system without the statistics", nil, 60 * s},
		{"a worker that is blocked", []schedulerTimes{{s, 0}}, 60 * s},
		{"a worker that is starved", []schedulerTimes{{s, 40 * s}, {s, 17 * s}}, 3 * s},
		{"an endless loop on a busy machine", []schedulerTimes{{10 * s, 50 * s}, {10 * s, 50 * s}}, 20 * s},
		{"two busy threads on an idle machine", []schedulerTimes{{60 * s, 0}, {60 * s, 0}}, 60 * s},
	} {
		synctest.Test(t, func(t *testing.T) {
			dir, earlierJobs := t.TempDir(), schedulerTimes{time.Hour, time.Hour}
			for i := range c.threads {
				writeSchedulerTimes(t, dir, i, earlierJobs)
			}

			watch := startStopwatch(dir)
			for range time.Minute / stopwatchInterval {
				time.Sleep(stopwatchInterval)
				watch.elapsed()
			}
			for i, thread := range c.threads {
				writeSchedulerTimes(t, dir, i,
					schedulerTimes{earlierJobs.running + thread.running, earlierJobs.waiting + thread.waiting})
			}

			if got := watch.elapsed(); got != c.want {
				t.Errorf("%s: got %v, want %v", c.name, got, c.want)
			}
		})
	}
}

func writeSchedulerTimes(t *testing.T, processDir string, thread int, times schedulerTimes) {
	t.Helper()

	dir := filepath.Join(processDir, "task", fmt.Sprint(thread))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}

	line := fmt.Appendf(nil, "%d %d 7\n", times.running, times.waiting)
	if err := os.WriteFile(filepath.Join(dir, "schedstat"), line, 0o644); err != nil {
		t.Fatal(err)
	}
}
