package compat

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"go.yaml.in/yaml/v4"

	"cartwheel/harness/target"
)

// The files are those of testdata/record/projects.sh.
func TestTargetFilesOfProjectsKeepTheirMeaning(t *testing.T) {
	eachRelease(t, "projects.tar.gz", func(t *testing.T, path string) {
		dir := unpack(t, path)
		read := func(name string) target.Store {
			s, err := target.Named(filepath.Join(dir, name))
			if err != nil {
				t.Fatal(err)
			}
			return s
		}
		for name, want := range map[string]string{
			"compose/cartwheel.yaml":    "compose eventual 3 true",
			"dockerfile/cartwheel.yaml": "dockerfile eventual 3 false",
			"module/cartwheel.yaml":     "module eventual 3 false",
			"binary/cartwheel.yaml":     "binary eventual 3 false",
			"composed.yaml":             "shop eventual 2 true",
		} {
			s := read(name)
			got := fmt.Sprintln(s.Name, s.Model, s.Nodes, s.Pods.Composed)
			if got != want+"\n" {
				t.Errorf("%s: got %q, want %q", name, got, want)
			}
		}
		s := read("built.yaml")
		claims, err := s.Claims(map[string]string{"sync": "true"})
		got := fmt.Sprintln(err, claims.Availability, claims.DurableReplicas, s.Variation.Sizes,
			s.Variation.Values, s.Variation.ValueLimit, s.Damage.ManualRepair, s.Crashes.Patterns,
			s.Crashes.Ignore, s.Crashes.Exits, s.Crashes.Logs, s.Crashes.Events)
		const want = "<nil> majority true [3 5] map[flush:[10 1000]] 1048576 " +
			"https://example.org/repair [BROKEN] [harmless] [clock offset] [/var/log/shop.log] " +
			"map[election:became leader]\n"
		if got != want {
			t.Errorf("built.yaml: got %q, want %q", got, want)
		}
	})
}

func TestActionTakesTheInputsOfTheWorkflowOfInit(t *testing.T) {
	decode := func(t *testing.T, file string, into any) {
		if err := yaml.Unmarshal([]byte(strings.Join(lines(t, file), "\n")), into); err != nil {
			t.Fatal(err)
		}
	}
	var action struct{ Inputs map[string]any }
	decode(t, "../../../action.yml", &action)
	eachRelease(t, "projects.tar.gz", func(t *testing.T, path string) {
		type step struct{ With map[string]string }
		var workflow struct {
			Jobs map[string]struct{ Steps []step }
		}
		decode(t, unpack(t, path)+"/compose/.github/workflows/cartwheel.yml", &workflow)
		inputs := 0
		for _, step := range workflow.Jobs["hunt"].Steps {
			for name := range step.With {
				inputs++
				if action.Inputs[name] == nil {
					t.Errorf("the action has no input %s", name)
				}
			}
		}
		if inputs == 0 {
			t.Error("the workflow has no inputs: nothing was compared")
		}
	})
}

func TestClientOfInitWorks(t *testing.T) {
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("SKIPPED: needs python3")
	}
	t.Parallel()
	var values sync.Map
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			value, _ := io.ReadAll(r.Body)
			values.Store(r.URL.Path, value)
		} else if value, ok := values.Load(r.URL.Path); ok {
			_, _ = w.Write(value.([]byte))
		} else {
			http.NotFound(w, r)
		}
	}))
	defer store.Close()
	eachRelease(t, "projects.tar.gz", func(t *testing.T, path string) {
		skipUnlessSampled(t, path)
		values.Clear()
		out, code := runIn(t, unpack(t, path), programs(t), nil, "cartwheel", "test",
			"--target=binary/cartwheel.yaml", "--nodes-at=n1="+store.Listener.Addr().String(),
			"--promises=linearizable", "--time=2s", "--rate=40", "--concurrency=2")
		if code != 0 {
			t.Errorf("the run exits with %d, want 0:\n%s", code, out)
		}
	})
}
