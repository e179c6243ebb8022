package kube

//cartwheel:test slow

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// useContext sets the current context to one with the given name, served by handler.
func useContext(t *testing.T, name string, handler http.Handler) {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	file := filepath.Join(t.TempDir(), "config")
	text := fmt.Appendf(nil, `clusters: [{name: one, cluster: {server: %q}}]
contexts: [{name: %[2]q, context: {cluster: one}}]
current-context: %[2]q`, server.URL, name)
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("KUBECONFIG", file)
}

func TestProductionIsRefusedWithoutTheFlag(t *testing.T) {
	for _, c := range []struct {
		context string
		options Options
		want    error
	}{
		{"kind-kind", Options{}, nil},
		{"product-delivery", Options{}, nil},
		{"gke_shop_PROD1", Options{}, ErrProduction},
		{"test", Options{Namespace: "shop-live"}, ErrProduction},
		{"production", Options{Production: true}, nil},
	} {
		useContext(t, c.context, http.NotFoundHandler())
		if _, err := Connect(c.options); !errors.Is(err, c.want) {
			t.Errorf("%s, %+v: got %v, want %v", c.context, c.options, err, c.want)
		}
	}
}

func TestCleanSparesLiveRuns(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	var mu sync.Mutex
	jobs := map[string]metav1.PartialObjectMetadata{}
	for _, name := range []string{"going", "ended"} {
		run, end, err := Begin(t.Context(), name)
		if err != nil {
			t.Fatal(err)
		}
		defer end()
		if name == "ended" { // a killed process leaves its file unlocked
			end()
			if err := os.WriteFile(run.Owner["cartwheel.lock"], nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		meta := run.Meta(name)
		meta.Namespace, meta.UID = "shop", types.UID(name)
		jobs[name] = metav1.PartialObjectMetadata{ObjectMeta: meta}
	}

	api := http.NewServeMux()
	api.HandleFunc("GET /", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") })
	api.HandleFunc("GET /apis/batch/v1/jobs", func(w http.ResponseWriter, _ *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if err := json.NewEncoder(w).Encode(map[string]any{"items": slices.Collect(maps.Values(jobs))}); err != nil {
			t.Error(err)
		}
	})

	takenOver := metav1.PartialObjectMetadata{ObjectMeta: jobs["going"].ObjectMeta}
	takenOver.Annotations = jobs["ended"].Annotations
	api.HandleFunc("GET /api/v1/pods", func(w http.ResponseWriter, _ *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		var pods []metav1.PartialObjectMetadata
		if _, exists := jobs["going"]; exists {
			pods = append(pods, takenOver)
		}
		if err := json.NewEncoder(w).Encode(map[string]any{"items": pods}); err != nil {
			t.Error(err)
		}
	})

	api.HandleFunc("DELETE /apis/batch/v1/namespaces/shop/jobs/{name}", func(_ http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		delete(jobs, r.PathValue("name"))
	})

	useContext(t, "test", api)
	c, err := Connect(Options{})
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"jobs/ended in the namespace shop"}
	if got, err := c.PreviewClean(t.Context(), false); !slices.Equal(got, want) || err != nil || len(jobs) != 2 {
		t.Errorf("preview: got %q, %v, and %d jobs; want %q, and both jobs", got, err, len(jobs), want)
	}
	if n, err := c.Clean(t.Context(), false); n != 1 || err != nil || jobs["going"].Name == "" {
		t.Errorf("removed %d, %v; left %v; want 1 removed and the running job left", n, err, jobs)
	}
	if n, err := c.Clean(t.Context(), true); n != 1 || err != nil || len(jobs) != 0 {
		t.Errorf("of all runs: removed %d, %v; left %v", n, err, jobs)
	}
}
