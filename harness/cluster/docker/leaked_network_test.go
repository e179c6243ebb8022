package docker

import (
	"encoding/json"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/client"
	"github.com/google/go-cmp/cmp"
)

// engineWithNetworks returns a client of a fake engine that has only networks, each from another
// run. The engine removes only the network "ordinary", and only the network "used" has a container.
// The text of the refusal is that of Docker Engine 20.10.24.
func engineWithNetworks(t *testing.T, ids ...string) *client.Client {
	t.Helper()
	answers := map[string]string{
		"json": `[]`, "volumes": `{}`, "leaked": `{"Containers":{}}`,
		"used": `{"Containers":{"c":{}}}`,
	}

	var mu sync.Mutex
	return newFakeEngine(t, func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		switch name := path.Base(r.URL.Path); {
		case strings.Contains(r.URL.Path, "/images/"):
			t.Errorf("got the request %s, want none for images", r.URL.Path)
		case r.Method == http.MethodDelete && name == "ordinary":
			ids = slices.DeleteFunc(ids, func(id string) bool { return id == name })
		case r.Method == http.MethodDelete:
			http.Error(w, "network n id 85d6 has active endpoints", http.StatusForbidden)
		case name == "networks":
			var all []network.Summary
			for _, id := range ids {
				all = append(all, network.Summary{ID: id, Name: id, Labels: map[string]string{labelRun: id}})
			}
			_ = json.NewEncoder(w).Encode(all)
		default:
			_, _ = io.WriteString(w, answers[name])
		}
	})
}

func TestLeakedNetworkDoesNotFailItsRun(t *testing.T) {
	t.Parallel()
	if err := removeRun(t.Context(), engineWithNetworks(t, "leaked"), "leaked"); err != nil {
		t.Error(err)
	}
}

func TestCleanCountsALeakedNetworkAndRemovesTheRest(t *testing.T) {
	t.Parallel()
	cli := engineWithNetworks(t, "leaked", "ordinary")
	for _, want := range []Cleaned{{Runs: 1, Networks: 1, Leaked: 1}, {Leaked: 1}} {
		if got, err := clean(t.Context(), cli, Scope{All: true}); err != nil || !cmp.Equal(got, want) {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
	}
}

func TestCleanOfOneRunListsTheOthersAndLeavesTheirImages(t *testing.T) {
	t.Parallel()
	got, err := clean(t.Context(), engineWithNetworks(t, "used", "ordinary"), Scope{Run: "ordinary", Images: true})
	if err != nil || got.Networks != 1 || len(got.Spared) != 1 || !strings.HasPrefix(got.Spared[0], "used,") {
		t.Errorf("got %+v, %v; want one network removed, and the run used spared", got, err)
	}
}

func TestPreviewCleanListsAndRemovesNothing(t *testing.T) {
	t.Parallel()
	cli, want := engineWithNetworks(t, "ordinary"), []string{"network ordinary"}
	for range 2 {
		if got, err := previewClean(t.Context(), cli, Scope{All: true}); err != nil || !slices.Equal(got, want) {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
}

func TestNetworkWithAContainerIsNotLeaked(t *testing.T) {
	t.Parallel()
	leaked, err := removeNetwork(t.Context(), engineWithNetworks(t, "used"), "used")
	if leaked || err == nil {
		t.Errorf("got %v, %v; want the engine's refusal", leaked, err)
	}
}
