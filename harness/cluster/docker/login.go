package docker

import (
	"errors"
	"io/fs"
	"strings"

	"github.com/cpuguy83/dockercfg"
	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/registry"
)

// registryAuth returns what "docker login" has stored for the registry of an image, in config.json
// or with a credential helper, encoded for the Engine API. It is empty if there is nothing.
func registryAuth(image string) (auth string, err error) {
	defer func() { err = wrapError(err, "credentials of docker login") }()

	named, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return "", err
	}

	config, err := dockercfg.LoadDefaultConfig()
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	} else if err != nil {
		return "", err
	}
	server := dockercfg.ResolveRegistryHost(reference.Domain(named))

	// The docker command also accepts an entry that is named by a URL of the registry.
	for name, entry := range config.AuthConfigs {
		_, address, isURL := strings.Cut(name, "://")
		host, _, _ := strings.Cut(address, "/")
		if _, exact := config.AuthConfigs[server]; isURL && host == server && !exact {
			config.AuthConfigs[server] = entry
		}
	}

	user, secret, err := config.GetRegistryCredentials(server)
	if err != nil || secret == "" {
		return "", err
	}

	login := registry.AuthConfig{ServerAddress: server, Username: user, Password: secret}
	if user == "" {
		login = registry.AuthConfig{ServerAddress: server, IdentityToken: secret}
	}
	return registry.EncodeAuthConfig(login)
}
