package report

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
)

// playbackOf returns the data of a page's playback.
func playbackOf(t *testing.T, html string) (p playbackData) {
	t.Helper()
	data := regexp.MustCompile(`(?s)id="play-data">(.*?)</script>`).FindStringSubmatch(html)
	if data == nil {
		t.Fatal("the page has nothing to play")
	}
	if err := json.Unmarshal([]byte(data[1]), &p); err != nil {
		t.Fatal(err)
	}
	return p
}

func TestPageContainsPlaybackData(t *testing.T) {
	f := newFixture()
	_, html := writeReport(t, f.result(), f.lines)
	p := playbackOf(t, html)
	if p.Live || !slices.Equal(p.Nodes, fixtureNodes) || len(p.Faults) != len(f.faults) ||
		len(p.Calls) < 1000 || len(p.Anomalies) == 0 {
		t.Errorf("live %v, nodes %v, %d faults, %d calls, anomalies %v",
			p.Live, p.Nodes, len(p.Faults), len(p.Calls), p.Anomalies)
	}
	halves := p.Faults[0]
	if halves.From != 4000 || halves.To != 9100 || len(halves.Cut) != 12 ||
		halves.Text != "partition halves, n1 n2 ⇹ n3 n4 n5" {
		t.Errorf("the first fault is %+v", halves)
	}
}

// While a run is under way, its folder has no page, and a line may be half written.
func TestRunInProgressHasLiveView(t *testing.T) {
	f := newFixture()
	root := t.TempDir()
	dir := filepath.Join(root, "run")
	res := f.result()
	res = harness.Result{Plan: res.Plan, Started: res.Started, Verdict: harness.Unknown}
	res.SoFar = "nothing found up to 5s"
	writeRunFolder(t, dir, res)

	var lines bytes.Buffer
	if err := writeLines(&lines, f.lines[:500], func(harness.Op) bool { return true }); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(dir, IndexFile)); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, historyFile), append(lines.Bytes(), `{"ind`...), 0o644); err != nil {
		t.Fatal(err)
	}

	h, err := Handler(root)
	if err != nil {
		t.Fatal(err)
	}

	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/run/?playback", nil))
	var again playbackData
	if err := json.Unmarshal(w.Body.Bytes(), &again); err != nil || !again.Live ||
		len(again.Calls) < 200 || w.Header().Get("Content-Type") != "application/json" {
		t.Errorf("the playback alone: %v, live %v, %d calls", err, again.Live, len(again.Calls))
	}
	if again.SoFar != res.SoFar {
		t.Errorf("the checkers have seen %q, want %q", again.SoFar, res.SoFar)
	}

	w = httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/run/", nil))
	if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), "Live view") {
		t.Fatalf("got %d, %.300s; want 200 and the live view", w.Code, w.Body)
	}
	if strings.Contains(w.Body.String(), "<b>0</b><span>operations") {
		t.Error("no operation is counted")
	}
	if strings.Contains(w.Body.String(), "<span>violations") {
		t.Error("violations are counted before the run is evaluated")
	}
	if p := playbackOf(t, w.Body.String()); !p.Live || len(p.Calls) < 200 {
		t.Errorf("live %v, %d calls; want live with at least 200", p.Live, len(p.Calls))
	}
}
