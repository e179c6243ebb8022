package docker

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/client"
)

// pull pulls an image through a fake engine, and returns the credentials that the engine received.
func pull(t *testing.T, image string, status int) (registry.AuthConfig, error) {
	t.Helper()
	sent := make(chan string, 1)
	engine := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasSuffix(r.URL.Path, "/images/create") {
			http.NotFound(w, r)
			return
		}
		sent <- r.Header.Get(registry.AuthHeader)
		w.WriteHeader(status)
	}))
	defer engine.Close()

	cli, err := client.NewClientWithOpts(client.WithHost("tcp://" + engine.Listener.Addr().String()))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cli.Close() }()

	failed := pullIfMissing(t.Context(), cli, image)
	if len(sent) == 0 {
		t.Fatalf("nothing was pulled: %v", failed)
	}

	got, err := registry.DecodeAuthConfig(<-sent)
	if err != nil {
		t.Fatal(err)
	}
	return *got, failed
}

func TestPullsUseDockerLogin(t *testing.T) {
	const (
		hub, host = "https://index.docker.io/v1/", "images.example:5000"
		private   = host + "/team/store:1"
		ann       = `{"auth": "YW5uOnNlOmNyZXQ="}` // ann:se:cret
	)

	type auth = registry.AuthConfig
	dir := t.TempDir()
	t.Setenv("DOCKER_CONFIG", dir)
	t.Setenv("PATH", dir)
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}

	write("docker-credential-vault",
		"#!/bin/sh\nread -r at\nprintf '{\"Username\": \"bob\", \"Secret\": \"for %s\"}' \"$at\"\n")
	write("docker-credential-locked", "#!/bin/sh\necho the keychain is locked\nexit 1\n")
	if got, err := pull(t, private, http.StatusOK); err != nil || got != (auth{}) {
		t.Errorf("without config.json: got %+v, %v; want no credentials", got, err)
	}

	for _, c := range []struct {
		config, image string
		want          auth
	}{
		{
			`{"auths": {"` + hub + `": ` + ann + `}}`, "team/store",
			auth{ServerAddress: hub, Username: "ann", Password: "se:cret"},
		},
		{`{"auths": {"` + hub + `": ` + ann + `}}`, private, auth{}},
		{
			`{"auths": {"https://` + host + `/v2/": ` + ann + `}}`, private,
			auth{ServerAddress: host, Username: "ann", Password: "se:cret"},
		},
		{
			`{"auths": {"` + host + `": {"identitytoken": "t"}}}`, private,
			auth{ServerAddress: host, IdentityToken: "t"},
		},
		{`{"credsStore": "vault"}`, "store", auth{ServerAddress: hub, Username: "bob", Password: "for " + hub}},
		{
			`{"credsStore": "locked", "credHelpers": {"` + host + `": "vault"}}`, private,
			auth{ServerAddress: host, Username: "bob", Password: "for " + host},
		},
		{`{"credsStore": "locked"}`, "store", auth{}},
	} {
		write("config.json", c.config)
		if got, err := pull(t, c.image, http.StatusOK); err != nil || got != c.want {
			t.Errorf("%s with %s: got %+v, %v, want %+v", c.image, c.config, got, err, c.want)
		}
	}

	if _, err := pull(t, private, http.StatusForbidden); err == nil ||
		!strings.Contains(err.Error(), "the keychain is locked") {
		t.Errorf("a denied pull does not say why it had no credentials: %v", err)
	}
}
