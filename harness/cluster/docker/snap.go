package docker

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/docker/docker/api/types/system"
	"github.com/docker/docker/client"
)

// The snap cannot execute programs with the option no-new-privileges, and has a private /tmp
// (canonical/docker-snap#58).
var errSnap = errors.New("the engine is Docker's snap, whose confinement keeps cartwheel's containers from starting")

const snapRemedy = "replace it with the package docker.io, or follow https://docs.docker.com/engine/install/ubuntu/"

func isSnap(engine system.Info) bool { return strings.HasPrefix(engine.DockerRootDir, "/var/snap/") }

func refuseSnap(ctx context.Context, cli *client.Client) error {
	engine, err := cli.Info(ctx)
	if isSnap(engine) {
		return fmt.Errorf("%w: %s", errSnap, snapRemedy)
	}
	return err
}
