package docker

import (
	"crypto/sha256"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// fakeEngine responds to an engine ping.
func fakeEngine(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Api-Version", "1.41") }

// storeFile writes a file below dir, as "docker context create" does.
func storeFile(t *testing.T, dir, path, text string) {
	t.Helper()
	path = filepath.Join(dir, path)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}

// shortSocketPath returns an unused path. On macOS, a path below [testing.T.TempDir] may exceed the
// 103 bytes that a socket's address can hold.
func shortSocketPath(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "cartwheel-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return filepath.Join(dir, "docker.sock")
}

func storeContext(t *testing.T, dir, name, host string) (id string) {
	t.Helper()
	id = fmt.Sprintf("%x", sha256.Sum256([]byte(name)))
	storeFile(t, dir, "contexts/meta/"+id+"/meta.json",
		fmt.Sprintf(`{"Name":%q,"Metadata":{},"Endpoints":{"docker":{"Host":%q,"SkipTLSVerify":false}}}`, name, host))
	return id
}

func TestEngineIsSelectedLikeDockerCLI(t *testing.T) {
	socket := shortSocketPath(t)
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	local := &http.Server{Handler: http.HandlerFunc(fakeEngine)}
	go func() { _ = local.Serve(l) }()
	defer func() { _ = local.Close() }()
	secured := httptest.NewTLSServer(http.HandlerFunc(fakeEngine))
	defer secured.Close()

	dir := t.TempDir()
	storeContext(t, dir, "here", "unix://"+socket)
	far := "tcp://" + secured.Listener.Addr().String()
	id := storeContext(t, dir, "secured", far)
	storeFile(t, dir, "contexts/tls/"+id+"/docker/ca.pem",
		string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secured.Certificate().Raw})))
	storeContext(t, dir, "elsewhere", "ssh://me@elsewhere")
	storeContext(t, dir, "off", "unix://"+socket+".off")

	for _, tt := range []struct {
		what, current, context, host string
		want                         string // the engine's address, or part of the error message
	}{
		{what: "docker context use", current: "here", want: "unix://" + socket},
		{what: "DOCKER_CONTEXT wins", current: "off", context: "secured", want: far},
		{what: "DOCKER_HOST wins", current: "off", context: "off", host: "unix://" + socket, want: "unix://" + socket},
		{what: "it is off", current: "off", want: `docker.sock.off (docker context "off")`},
		{what: "it is not stored", context: "none", want: `docker context "none"`},
		{what: "by ssh", context: "elsewhere", want: "run cartwheel there"},
		{what: "by ssh", host: "ssh://me@elsewhere", want: "run cartwheel there"},
	} {
		t.Setenv("DOCKER_CONFIG", dir)
		t.Setenv("DOCKER_CONTEXT", tt.context)
		t.Setenv("DOCKER_HOST", tt.host)
		storeFile(t, dir, "config.json", fmt.Sprintf(`{"auths":{},"currentContext":%q}`, tt.current))
		cli, err := connectEngine(t.Context())
		if err != nil {
			first, _, _ := strings.Cut(err.Error(), "\n")
			if !errors.Is(err, ErrNoEngine) || !strings.Contains(first, tt.want) {
				t.Errorf("%s: got %v, want %s", tt.what, err, tt.want)
			}
			continue
		}
		if cli.DaemonHost() != tt.want {
			t.Errorf("%s: got %s, want %s", tt.what, cli.DaemonHost(), tt.want)
		}
		_ = cli.Close()
	}
}

func TestNoContextIsSelectedByDefault(t *testing.T) {
	dir := t.TempDir()
	for _, config := range []string{"{}", `{"currentContext":"default"}`, "damaged"} {
		storeFile(t, dir, "config.json", config)
		for _, name := range []string{"", "default"} {
			t.Setenv("DOCKER_CONTEXT", name)
			if got := selectedDockerContext(dir); got != "" {
				t.Errorf("DOCKER_CONTEXT=%q, config %s: got %q, want no context", name, config, got)
			}
		}
	}
}
