package docker

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/client"
)

// newScriptedEngine returns a client of a fake engine that answers each request with some JSON.
func newScriptedEngine(t *testing.T, answer func(*http.Request) string) *client.Client {
	t.Helper()
	return newFakeEngine(t, func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, answer(r)) })
}

// newFakeEngine returns a client of a server that passes each request to serve.
func newFakeEngine(t *testing.T, serve http.HandlerFunc) *client.Client {
	t.Helper()
	server := httptest.NewServer(serve)
	t.Cleanup(server.Close)

	cli, err := client.NewClientWithOpts(client.WithHost("tcp://" + server.Listener.Addr().String()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cli.Close() })
	return cli
}

func TestSnapIsRefused(t *testing.T) {
	for dir, want := range map[string]error{"/var/snap/docker/common/var-lib-docker": errSnap, "/var/lib/docker": nil} {
		cli := newScriptedEngine(t, func(*http.Request) string {
			return `{"OSType": "linux", "DockerRootDir": "` + dir + `"}`
		})
		_, err := ensureHostImage(t.Context(), cli, nil)
		if isUsable := new(Report).checkEngine(t.Context(), cli); !errors.Is(err, want) || isUsable != (want == nil) {
			t.Errorf("%s: got %v, and usable for doctor: %t; want %v", dir, err, isUsable, want)
		}
	}
}

// The answers follow ImageInspect in daemon/containerd of moby 28.5.
func TestImageForAnotherPlatformIsReadButNotBuiltOn(t *testing.T) {
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	pulled := make(chan string, 2)
	cli := newScriptedEngine(t, func(r *http.Request) string {
		switch query := r.URL.Query(); {
		case path.Base(r.URL.Path) == "version":
			return `{"Arch": "arm64"}`
		case path.Base(r.URL.Path) == "create":
			pulled <- query.Get("platform")
		case query.Has("manifests"):
			return `{"Manifests": [{"ImageData": {"Platform": {"os": "linux", "architecture": "arm64"}}},
				{"Available": true, "ImageData": {"Platform": {"os": "linux", "architecture": "amd64"}}}]}`
		case strings.Contains(query.Get("platform"), "amd64"):
			return `{"Architecture": "amd64", "Config": {"Volumes": {"/data": {}}}}`
		}
		return "{}"
	})

	found, err := inspectImage(t.Context(), cli, "store", nil)
	if err != nil || found.Config == nil || len(found.Config.Volumes) != 1 {
		t.Errorf("got %+v and %v, want a volume", found.Config, err)
	}

	err = errors.Join(PullPolicy{Platform: "linux/amd64"}.pullIfNeeded(t.Context(), cli, "store", time.Minute),
		pullForEngine(t.Context(), cli, "store", time.Minute))
	if pulls := len(pulled); err != nil || pulls != 1 || <-pulled != "linux/arm64" {
		t.Errorf("got %d pulls and %v, want one for linux/arm64", pulls, err)
	}
}
