package docker

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/volume"
	"github.com/docker/docker/client"

	"cartwheel/harness"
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

func newFactoryOn(cli *client.Client) *podFactory {
	return &podFactory{
		cli: cli, opts: Options{Run: "r", Port: 6379, Bind: "127.0.0.1", Data: "/data"},
		labels: map[string]string{labelRun: "r"}, subnet: netip.MustParsePrefix("10.9.0.0/24"),
		peers: []peer{{"n1", netip.MustParseAddr("10.9.0.2")}},
	}
}

// Docker Desktop shows a port some time after the start of its container.
func TestPortsThatArePublishedLateAreAwaited(t *testing.T) {
	var inspections atomic.Int32
	p := newFactoryOn(newScriptedEngine(t, func(r *http.Request) string {
		bindings := "null"
		if path.Base(r.URL.Path) == "json" && inspections.Add(1)%4 == 0 {
			bindings = `[{"HostIp": "127.0.0.1", "HostPort": "50000"}]`
		}
		return `{"Id": "c", "State": {}, "Config": {}, "HostConfig": {}, "NetworkSettings": {
			"Networks": {"net": {"NetworkID": "net", "IPAddress": "10.9.0.9"}},
			"Ports": {"6379/tcp": ` + bindings + `, "` + string(tcpPort(firstRelayPort)) + `": ` + bindings + `}}}`
	}))

	const want = "127.0.0.1:50000"
	nodePod := &pod{host: "c"}
	nodePod.Location.Store(p.location(p.peers[0].address))
	if err := p.recordEndpoints(t.Context(), nodePod); err != nil || nodePod.Location.Load().Endpoint != want {
		t.Errorf("got the endpoint %q and %v, want %s", nodePod.Location.Load().Endpoint, err, want)
	}
	r, err := p.startRelay(t.Context(), []harness.NodeID{"n1"}, "net")
	if err != nil || r.publishedAddresses["n1"] != want {
		t.Errorf("got the relay %+v and %v, want it at %s", r, err, want)
	}
}

func TestPodWhosePortIsNeverPublishedIsCreatedOnceMore(t *testing.T) {
	var mu sync.Mutex
	var ofHost []string
	p := newFactoryOn(newScriptedEngine(t, func(r *http.Request) string {
		mu.Lock()
		defer mu.Unlock()
		name := r.URL.Query().Get("name")
		if strings.HasSuffix(r.URL.Path, "-host") || strings.HasSuffix(name, "-host") {
			ofHost = append(ofHost, r.Method)
		}
		return `{"Id": "` + name + `"}`
	}))
	p.publishWait = time.Nanosecond

	_, _, err := p.startPods(t.Context())
	mu.Lock()
	defer mu.Unlock()
	want := []string{"POST", "DELETE", "POST", "DELETE"}
	if !errors.Is(err, errPortNotPublished) || !slices.Equal(ofHost, want) {
		t.Errorf("got %v after %q, want an unpublished port after %q", err, ofHost, want)
	}
}

// Podman ignores the labels in the options of a mount.
func TestVolumesAreCreatedWithTheirLabels(t *testing.T) {
	created := make(chan volume.CreateOptions, 2)
	p := newFactoryOn(newScriptedEngine(t, func(r *http.Request) string {
		var o volume.CreateOptions
		if strings.HasSuffix(r.URL.Path, "/volumes/create") && json.NewDecoder(r.Body).Decode(&o) == nil {
			created <- o
		}
		return "{}"
	}))

	s := p.toolboxSpec("none")
	s.host.Mounts = []mount.Mount{
		p.volumeMount("n1", "data", "/data"),
		{Type: mount.TypeVolume, Source: "of-the-user", VolumeOptions: &mount.VolumeOptions{NoCopy: true}},
	}
	if _, err := p.createContainer(t.Context(), p.peers[0], "store", s); err != nil || len(created) != 1 {
		t.Fatalf("got %d volumes and %v, want one", len(created), err)
	}
	if got := <-created; got.Name != "cartwheel-r-n1-data" || got.Labels[labelRun] != "r" {
		t.Errorf("got %+v, want the node's volume with the run's label", got)
	}
}

func TestTagsAreRecognizedWithPodmansRegistry(t *testing.T) {
	for name, want := range map[string]bool{
		"cartwheel-module:1a": true, "docker.io/library/cartwheel-module:1a": true,
		"registry.example/cartwheel-module:1a": false, "cartwheel-module-copy:1a": false, "<none>:<none>": false,
	} {
		if got := isTagOfKind(name, "module"); got != want {
			t.Errorf("%s: got %t, want %t", name, got, want)
		}
	}
}
