package docker

import (
	"context"
	"fmt"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/client"
)

// storeOpenFiles is the limit of open files that stores such as Riak ask for.
const storeOpenFiles = 65536

// openFilesMax is the highest limit that stores get. Some hosts give containers a billion, and old
// versions of Erlang allocate memory for each possible file (moby/moby#38814).
const openFilesMax = 1 << 20

// openFilesLimit returns the limit of open files for stores, or nil if the default suits them.
// Containers inherit containerd's limit, which is 1024 since version 2.1.5 (moby/moby#51485).
func openFilesLimit(ctx context.Context, cli *client.Client, hostImage string) ([]*container.Ulimit, error) {
	key := []string{"open files", cli.DaemonHost()}
	limits, err := buildImageOnce(ctx, key, func(string) (limits string, err error) {
		err = withTemporaryRun(ctx, cli, hostImage, "limits", func(p *podFactory) error {
			id, err := p.startIdleHost(ctx)
			if err == nil {
				limits, err = execInContainer(ctx, cli, id, "", "sh", "-c", "ulimit -Sn; ulimit -Hn")
			}
			return err
		})
		return limits, err
	})
	if err != nil {
		return nil, err
	}
	return openFilesUlimitsFor(limits)
}

// openFilesUlimitsFor takes a soft and a hard limit. It never raises the hard limit, because a
// rootless engine cannot do that.
func openFilesUlimitsFor(limits string) ([]*container.Ulimit, error) {
	var soft, hard int64
	if _, err := fmt.Sscan(limits, &soft, &hard); err != nil {
		return nil, fmt.Errorf("limits %q: %w", limits, err)
	}
	if soft > openFilesMax {
		return []*container.Ulimit{{Name: "nofile", Soft: openFilesMax, Hard: openFilesMax}}, nil
	}
	if soft >= storeOpenFiles {
		return nil, nil
	}
	return []*container.Ulimit{{Name: "nofile", Soft: min(storeOpenFiles, hard), Hard: hard}}, nil
}
