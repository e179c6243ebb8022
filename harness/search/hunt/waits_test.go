package hunt

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/report"
	"cartwheel/harness/search/hunt/page"
)

func newShortHunt(folder string) *Hunt {
	h := &Hunt{}
	h.Folder, h.Workloads, h.Job.Time = folder, []string{"register"}, 15*time.Second
	return h
}

func TestInterruptedHuntReportsANodeThatDoesNotServe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const want = "has not served for 1m0s after its restart"
		s, folder := newFakeStore(), t.TempDir()
		s.restarting = time.Hour

		r, out, _ := s.huntUntil(t.Context(), t, newShortHunt(folder), "kill=one", 1, want)
		text := page.Text(r)
		if r.Verdict != harness.Unknown || len(r.Groups) != 1 ||
			!strings.Contains(text, want) || !strings.Contains(text, "connection refused") {
			t.Fatalf("got the result below, want the node with its error\n%s\n%s", out, text)
		}
		if _, err := os.Stat(filepath.Join(folder, r.Groups[0].First.Run, report.IndexFile)); err != nil {
			t.Errorf("the run's report was not kept: %v", err)
		}

		r, out = newFakeStore().hunt(t, newShortHunt(folder), "kill=one", 1)
		if r.Verdict != harness.Valid || len(r.Groups) > 0 {
			t.Errorf("resumed: got %s with %+v, want the result of the finished run\n%s", r.Verdict, r.Groups, out)
		}
	})
}

func TestHuntNamesTheNodeForWhichItWaits(t *testing.T) {
	for name, c := range map[string]struct {
		starting, restarting, deadline time.Duration
		line                           string
		want                           harness.Verdict
	}{
		"slow start":   {2 * time.Minute, 0, 0, "n1 does not serve yet", harness.Valid},
		"slow restart": {0, 40 * time.Second, 0, "has not served for 30s", harness.Valid},
		"deadline":     {0, time.Hour, 3 * time.Minute, "has not served for 30s", harness.Unknown},
		"no return":    {0, time.Hour, 0, "has not served for 4m", harness.Invalid},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, h := newFakeStore(), newShortHunt("")
				s.restarting, h.Deadline = c.restarting, c.deadline
				s.servesAt.Store(time.Now().Add(c.starting).UnixNano())

				r, out := s.hunt(t, h, "kill=one", 1)
				text := page.Text(r)
				if r.Verdict != c.want || !strings.Contains(out, c.line) ||
					strings.Contains(text, "connection refused") == (c.want == harness.Valid) {
					t.Errorf("got the result below, want %s after the line %q\n%s\n%s", c.want, c.line, out, text)
				}
			})
		})
	}
}
