package docker

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"testing"

	"github.com/docker/docker/client"
)

// The refusal is that of Docker Engine 20.10.24.
func TestAnEmptyNetworkThatTheEngineKeepsDoesNotFailARun(t *testing.T) {
	t.Parallel()
	answers := map[string]string{
		"json": `[]`, "volumes": `{}`, "networks": `[{"Id":"empty"}]`,
		"empty": `{"Containers":{}}`, "used": `{"Containers":{"c":{}}}`,
	}
	engine := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			http.Error(w, "network n id 85d6 has active endpoints", http.StatusForbidden)
			return
		}
		_, _ = io.WriteString(w, answers[path.Base(r.URL.Path)])
	}))
	defer engine.Close()
	cli, err := client.NewClientWithOpts(client.WithHost("tcp://" + engine.Listener.Addr().String()))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cli.Close() }()
	if err := removeRun(t.Context(), cli, "run"); err != nil {
		t.Errorf("an empty network: got %v", err)
	}
	if err := removeNetwork(t.Context(), cli, "used"); err == nil || errors.Is(err, errLeakedNetwork) {
		t.Errorf("a network with a container: got %v", err)
	}
}
