package docker

import (
	"context"
	"fmt"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/client"
)

// storeOpenFiles is the limit of open files that stores such as Riak ask for.
const storeOpenFiles = 65536

// openFiles returns the limit of open files for stores, or nil if containers get enough anyway.
// They inherit containerd's limit, which is 1024 from its package 2.1.5 on (moby/moby#51485).
func openFiles(ctx context.Context, cli *client.Client, hostImage string,
) ([]*container.Ulimit, error) {
	key := []string{"open files", cli.DaemonHost()}
	limits, err := oncePerProcess(ctx, key, func(string) (limits string, err error) {
		err = scratch(ctx, cli, hostImage, "limits", func(p *plan) error {
			id, err := p.startIdle(ctx)
			if err == nil {
				limits, err = execute(ctx, cli, id, "", "sh", "-c", "ulimit -Sn; ulimit -Hn")
			}
			return err
		})
		return limits, err
	})
	if err != nil {
		return nil, err
	}
	return raiseOpenFiles(limits)
}

// raiseOpenFiles takes a soft and a hard limit. It keeps the hard one, which a rootless engine
// cannot raise.
func raiseOpenFiles(limits string) ([]*container.Ulimit, error) {
	var soft, hard int64
	if _, err := fmt.Sscan(limits, &soft, &hard); err != nil {
		return nil, fmt.Errorf("limits %q: %w", limits, err)
	}
	if soft >= storeOpenFiles {
		return nil, nil
	}
	return []*container.Ulimit{{Name: "nofile", Soft: min(storeOpenFiles, hard), Hard: hard}}, nil
}
