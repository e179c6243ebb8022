package docker

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/docker/docker/client"
	"github.com/docker/go-connections/tlsconfig"
)

// A dockerContext is what "docker context" has stored about an engine: the file format of
// https://github.com/docker/cli/blob/master/cli/context/store/doc.go.
type dockerContext struct {
	Endpoints struct {
		Docker struct {
			Host          string
			SkipTLSVerify bool
		} `json:"docker"`
	}
}

// engineOptions selects the same engine as the docker command: by DOCKER_HOST, then
// DOCKER_CONTEXT, then "docker context use". name is the selected context, or empty.
func engineOptions() (name string, opts []client.Opt, err error) {
	home, _ := os.UserHomeDir() // without a home directory there are no contexts
	dir := cmp.Or(os.Getenv("DOCKER_CONFIG"), filepath.Join(home, ".docker"))
	host, opts := os.Getenv(client.EnvOverrideHost), []client.Opt{client.FromEnv}
	if host == "" {
		name = selectedDockerContext(dir)
	}

	if name != "" {
		if host, opts, err = loadDockerContext(filepath.Join(dir, "contexts"), name); err != nil {
			return name, nil, fmt.Errorf("docker context %q: %w", name, err)
		}
	}
	if strings.HasPrefix(host, "ssh:") {
		return name, nil, fmt.Errorf("%s is an engine on another machine, "+
			"where nodes would be out of reach: run cartwheel there", host)
	}
	return name, opts, nil
}

// selectedDockerContext returns the name of the selected context, or "" for the default engine.
func selectedDockerContext(dir string) string {
	name := os.Getenv("DOCKER_CONTEXT")
	if name == "" {
		var config struct{ CurrentContext string }
		// The docker command also ignores an unreadable file.
		_ = readJSON(filepath.Join(dir, "config.json"), &config)
		name = config.CurrentContext
	}
	if name == "default" { // reserved: it is not stored
		name = ""
	}
	return name
}

// loadDockerContext reads a stored context, with its certificates if it has any.
func loadDockerContext(store, name string) (host string, opts []client.Opt, err error) {
	id := fmt.Sprintf("%x", sha256.Sum256([]byte(name)))
	var c dockerContext
	if err := readJSON(filepath.Join(store, "meta", id, "meta.json"), &c); err != nil {
		return "", nil, err
	}

	engine := c.Endpoints.Docker
	secured := engine.SkipTLSVerify
	pem := func(name string) string {
		path := filepath.Join(store, "tls", id, "docker", name)
		if _, err := os.Stat(path); err != nil {
			return ""
		}
		secured = true
		return path
	}

	o := tlsconfig.Options{
		CAFile: pem("ca.pem"), CertFile: pem("cert.pem"), KeyFile: pem("key.pem"),
		InsecureSkipVerify: engine.SkipTLSVerify, ExclusiveRootPools: true,
	}
	if secured {
		config, err := tlsconfig.Client(o)
		if err != nil {
			return "", nil, err
		}
		opts = append(opts, client.WithHTTPClient(&http.Client{
			Transport:     &http.Transport{TLSClientConfig: config},
			CheckRedirect: client.CheckRedirect,
		}))
	}

	host = cmp.Or(engine.Host, client.DefaultDockerHost)
	return host, append(opts, client.WithHost(host), client.WithVersionFromEnv()), nil
}

func readJSON(path string, into any) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return wrapError(json.Unmarshal(text, into), "%s", path)
}
