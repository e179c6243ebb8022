package docker

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/docker/docker/client"
)

// ErrNoEngine means that no Docker Engine answered. The error's text says how to get one.
var ErrNoEngine = errors.New("no Docker Engine answers")

const engineRemedy = `start one:
  Linux with Debian's packages:  sudo apt-get install docker.io && sudo systemctl start docker
  macOS, Windows:                start Docker Desktop, or colima, OrbStack, Rancher Desktop
  not allowed to use the socket: add yourself to the group "docker", then log in again
  another engine:                choose it with 'docker context use', or set DOCKER_HOST, for example to unix:///path/to/docker.sock
or use the simulated cluster, which needs no engine: cartwheel test --cluster sim, make test-partition CLUSTER=sim`

// connectEngine returns a client for a reachable engine. It uses the selected engine, see
// [engineOptions]. If none is selected, it tries the default socket, then those of desktop and
// rootless engines.
func connectEngine(ctx context.Context) (*client.Client, error) {
	chosen, opts, err := engineOptions()
	if err != nil {
		return nil, fmt.Errorf("%w: %w\n%s", ErrNoEngine, err, engineRemedy)
	}

	cli, err := client.NewClientWithOpts(append(opts, client.WithAPIVersionNegotiation())...)
	if err != nil {
		return nil, fmt.Errorf("%w: %w\n%s", ErrNoEngine, err, engineRemedy)
	}

	firstErr := ping(ctx, cli)
	if firstErr == nil {
		return cli, nil
	}

	host := cli.DaemonHost()
	_ = cli.Close() // it never had a connection
	if chosen != "" {
		host += fmt.Sprintf(" (docker context %q)", chosen)
	}

	if host == client.DefaultDockerHost {
		for _, socket := range perUserEngineSockets() {
			if _, err := os.Stat(socket); err != nil {
				continue
			}
			cli, err := client.NewClientWithOpts(client.WithHost("unix://"+socket), client.WithAPIVersionNegotiation())
			if err != nil {
				continue
			}
			if ping(ctx, cli) == nil {
				return cli, nil
			}
			_ = cli.Close()
		}
	}

	if ctx.Err() != nil {
		return nil, fmt.Errorf("connect to the engine at %s: %w", host, ctx.Err())
	}
	return nil, fmt.Errorf("%w at %s: %w\n%s", ErrNoEngine, host, firstErr, engineRemedy)
}

// Reachable returns nil if an engine answers, otherwise an error that is [ErrNoEngine]
// and says how to get one.
func Reachable(ctx context.Context) error {
	cli, err := connectEngine(ctx)
	if err != nil {
		return err
	}
	_ = cli.Close()
	return nil
}

// ping checks that the engine responds, and negotiates the API version.
func ping(ctx context.Context, cli *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	p, err := cli.Ping(ctx)
	if err != nil {
		return err
	}
	cli.NegotiateAPIVersionPing(p)
	return nil
}

// perUserEngineSockets lists the sockets of per-user engines: rootless and desktop ones.
func perUserEngineSockets() []string {
	sockets := []string{fmt.Sprintf("/run/user/%d/docker.sock", os.Getuid())}
	if home, err := os.UserHomeDir(); err == nil {
		for _, s := range []string{
			".docker/run/docker.sock", ".docker/desktop/docker.sock",
			".orbstack/run/docker.sock", ".colima/default/docker.sock", ".rd/docker.sock",
		} {
			sockets = append(sockets, filepath.Join(home, s))
		}
	}
	return sockets
}
