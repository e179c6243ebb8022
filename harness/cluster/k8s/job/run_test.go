package job

//cartwheel:test slow

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"cartwheel/harness/cluster/k8s/kube"
)

// A fakeAPIServer is a fake API server with a finished Job and three pods.
type fakeAPIServer struct {
	mu      sync.Mutex
	refuse  map[string]int // status of the next response, by method and last path element
	deleted []string
}

const threePods = `{"items": [
{"metadata": {"name": "lost"}, "status": {"phase": "Succeeded"}},
{"metadata": {"name": "good"}, "status": {"phase": "Succeeded"}},
{"metadata": {"name": "dead"}, "status": {"phase": "Failed", "containerStatuses":
  [{"state": {"terminated": {"exitCode": 137, "reason": "OOMKilled"}}}]}}]}`

func (a *fakeAPIServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()

	request, answer := r.Method+" "+path.Base(r.URL.Path), "{}"
	switch {
	case a.refuse[request] != 0:
		w.WriteHeader(a.refuse[request])
		delete(a.refuse, request)
	case r.Method == http.MethodDelete:
		a.deleted = append(a.deleted, path.Base(r.URL.Path))
	case slices.Contains(a.deleted, "hunt"):
	case request == "GET jobs":
		answer = `{"items": [{"metadata": {"name": "hunt", "namespace": "default"}}]}`
	case request == "GET hunt":
		answer = `{"status": {"conditions": [{"type": "Failed", "status": "True"}]}}`
	case request == "GET pods":
		answer = threePods
	case strings.HasSuffix(r.URL.Path, "/lost/log"):
		w.WriteHeader(http.StatusInternalServerError)
	case request == "GET log":
		answer = "progress\nresult\n"
	}
	fmt.Fprint(w, answer)
}

func (a *fakeAPIServer) client(t *testing.T) *kube.Client {
	server, dir := httptest.NewServer(a), t.TempDir()
	t.Cleanup(server.Close)

	t.Setenv("TMPDIR", dir)
	t.Setenv("KUBECONFIG", filepath.Join(dir, "config"))
	config := `{current-context: a, contexts: [{name: a, context: {cluster: a}}],
  clusters: [{name: a, cluster: {server: "` + server.URL + `"}}]}`
	if err := os.WriteFile(os.Getenv("KUBECONFIG"), []byte("---\n"+config), 0o600); err != nil {
		t.Fatal(err)
	}

	c, err := kube.Connect(kube.Options{Namespace: "default"})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestJobIsCollectedAndRemoved(t *testing.T) {
	for _, c := range []struct {
		refuse        map[string]int
		keep          error
		says, deleted string
	}{
		{nil, nil, "pod dead: OOMKilled", "good hunt"},
		{map[string]int{"POST jobs": http.StatusConflict}, nil, "taking over", "good hunt"},
		{
			map[string]int{"POST jobs": http.StatusConflict, "PATCH hunt": http.StatusForbidden},
			nil, "still names its first owner", "good hunt",
		},
		{map[string]int{"GET pods": http.StatusBadGateway}, nil, "trying again", "good hunt"},
		{map[string]int{"POST jobs": http.StatusForbidden}, nil, "error: create jobs", ""},
		{map[string]int{"GET log": http.StatusForbidden}, nil, "error: log of lost", "hunt"},
		{map[string]int{"GET hunt": http.StatusNotFound}, nil, "error: get jobs/hunt", "hunt"},
		{nil, errors.New("disk full"), "error: pod good: disk full", "hunt"},
	} {
		t.Run(c.says, func(t *testing.T) {
			a, said := &fakeAPIServer{refuse: c.refuse}, ""
			err := Run(t.Context(), a.client(t), Options{
				Name:   "hunt",
				Printf: func(format string, args ...any) { said += fmt.Sprintf(format, args...) },
				Keep: func(line []byte) error {
					if string(line) != "result" {
						t.Errorf("got the line %q, want the line result", line)
					}
					return c.keep
				},
			})
			if err != nil {
				said = "error: " + err.Error()
			}
			if !strings.Contains(said, c.says) || strings.Join(a.deleted, " ") != c.deleted {
				t.Errorf("said %q and deleted %q, want %q and %q", said, a.deleted, c.says, c.deleted)
			}
		})
	}
}

func TestInterruptRemovesTheJob(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	a := &fakeAPIServer{}
	err := Run(ctx, a.client(t), Options{Name: "hunt", Printf: func(string, ...any) { cancel() }})
	if !errors.Is(err, context.Canceled) || !slices.Equal(a.deleted, []string{"hunt"}) {
		t.Errorf("got %v, and deleted %q; want context.Canceled, and the hunt deleted", err, a.deleted)
	}
}

func TestArgumentsAreNotExpanded(t *testing.T) {
	got := Options{Args: []string{"$(HOME)"}}.podSpec().Containers[0].Command
	if !slices.Equal(got, []string{kube.Program, "$$(HOME)"}) {
		t.Errorf("got %q, want the program and $$(HOME)", got)
	}
}
