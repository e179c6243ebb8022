package hunt

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/search/hunt/result"
)

// folderSnapshotAt returns a copy of a hunt's folder as it was when the hunt printed a text. That
// is what SIGKILL would leave. The copy also has the state, in state.json.
func (s *fakeStore) folderSnapshotAt(t *testing.T, h *Hunt, nemesis string, seeds int, text string) string {
	left := t.TempDir()
	h.Folder = t.TempDir()
	h.StateFile = filepath.Join(h.Folder, "state.json")
	s.beforeInterrupt = func() {
		if err := os.CopyFS(left, os.DirFS(h.Folder)); err != nil {
			t.Error(err)
		}
	}
	if _, out, err := s.huntUntil(t.Context(), t, h, nemesis, seeds, text); !errors.Is(err, context.Canceled) {
		t.Fatalf("the hunt did not print %q: %v\n%s", text, err, out)
	}
	return left
}

func TestKillLosesNoFailureThatWasPrinted(t *testing.T) {
	// A control run is too short to be checked while it runs.
	for text, correctFor := range map[string]time.Duration{"found not-linearizable": 2 * faultFreeTime, ", new\n": 0} {
		synctest.Test(t, func(t *testing.T) {
			s, h, resumed := newFakeStore(), &Hunt{}, &Hunt{}
			h.Workloads, resumed.Workloads = []string{"register"}, []string{"register"}
			began := time.Now()
			s.drops = func(string) bool { return time.Since(began) >= correctFor }
			h.Job.Time, resumed.Job.Time = time.Minute, time.Minute
			resumed.Folder = s.folderSnapshotAt(t, h, "kill=one", 1, text)
			state, _ := readState(filepath.Join(resumed.Folder, "state.json"), "fake")
			if r, err := result.Merge(resumed.Folder, false); r.Verdict != harness.Invalid || len(state.Failures) == 0 {
				t.Errorf("after %q: %s, %v; the state has %v; want invalid, with a failure",
					text, r.Verdict, err, state.Failures)
			}
			r, out := newFakeStore().hunt(t, resumed, "kill=one", 1)
			if r.Verdict != harness.Invalid || r.Tally.Valid != 1 || r.Tally.Failures != 1 {
				t.Errorf("after %q, the resumed hunt is %s: %+v; want invalid, with 1 valid run and 1 failure\n%s",
					text, r.Verdict, r.Tally, out)
			}
		})
	}
}

func TestResumedHuntKeepsItsCountsAndItsLeads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, h := withALead("")
		left := s.folderSnapshotAt(t, h, "kill=all", 3, "seed 0, register under")
		_, h = withALead(filepath.Join(left, "state.json"))
		h.Folder = left
		r, out := newFakeStore().hunt(t, h, "kill=all", 3)
		state, _ := readState(h.StateFile, "fake")
		if len(r.Tally.Leads) != 1 || len(r.Tally.Followed) != 1 || strings.Contains(out, "control run") ||
			state.Rounds != 3 || state.Planned[drawCountKey] != 2 {
			t.Errorf("want one followed lead in 3 rounds, and no control run; got %+v\n%+v\n%s",
				r.Tally.Record, state, out)
		}
	})
}

func TestHuntOfAnotherImageDoesNotResumeTheOldHunt(t *testing.T) {
	h := &Hunt{}
	h.Results = t.TempDir()
	folderOf := func(image string) string {
		return h.resumableOrNewFolder(result.Part{Plan: result.Plan{Seeds: 1, Parts: 1, Image: image}})
	}
	first, again, fixed := folderOf("buggy"), folderOf("buggy"), folderOf("fixed")
	if again != first || fixed == first {
		t.Errorf("after %s, the same image has %s, and another image has %s", first, again, fixed)
	}
}
