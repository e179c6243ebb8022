package report

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartwheel/harness"
)

func TestLivePageParsesEachLineOnce(t *testing.T) {
	results := t.TempDir()
	dir := filepath.Join(results, "run")
	file := filepath.Join(dir, historyFile)
	writeRunFolder(t, dir, harness.Result{Plan: harness.Plan{Backend: "docker"}})
	handler, err := Handler(results)
	if err = errors.Join(err, os.Remove(filepath.Join(dir, IndexFile))); err != nil {
		t.Fatal(err)
	}

	line := func(i int) string {
		return fmt.Sprintf(`{"index":%d,"time":%[1]d,"process":%[1]d,"kind":"invoke","f":"get","node":"n1"}`+"\n", i)
	}
	damaged := strings.Repeat("x", len(line(0))) // it would be an error to parse the first line again
	for _, step := range []struct {
		name, history string
		isNewFile     bool
		wantCalls     int
	}{
		{"half of the first line", line(0)[:20], false, 0},
		{"half of the second line", line(0) + line(1)[:20], false, 1},
		{"nothing new", damaged + line(1)[:20], false, 1},
		{"three lines", damaged + line(1) + line(2), false, 3},
		{"another run in the same folder", line(0) + line(1), true, 2},
	} {
		if step.isNewFile {
			err = os.Remove(file)
		}
		if err := errors.Join(err, os.WriteFile(file, []byte(step.history), 0o644)); err != nil {
			t.Fatal(err)
		}

		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/run/?playback", nil))
		var got playbackData
		if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil || len(got.Calls) != step.wantCalls {
			t.Fatalf("%s: got %s, %v; want %d calls", step.name, w.Body, err, step.wantCalls)
		}
	}
}
