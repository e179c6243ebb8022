package reference

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"cartwheel/harness"
	"cartwheel/harness/reference/sim"
	"cartwheel/internal/testmark"
)

// A faultyRotationCluster has a seeded bug: it skips one step of credential rotation, or limits the
// size of clients' messages.
type faultyRotationCluster struct {
	*sim.Cluster
	skips    int // the number of the skipped step, counted from 1
	steps    int
	bytesMax int
}

func (c *faultyRotationCluster) Rotate(step harness.Rotation) error {
	if c.steps++; c.steps == c.skips {
		return nil
	}
	return c.Cluster.Rotate(step)
}

func (c *faultyRotationCluster) Conn(client int, n harness.NodeID) (grpc.ClientConnInterface, error) {
	conn, err := c.Cluster.Conn(client, n)
	if c.bytesMax > 0 {
		conn = sizeLimitedConn{conn, c.bytesMax}
	}
	return conn, err
}

type sizeLimitedConn struct {
	grpc.ClientConnInterface
	bytesMax int
}

func (l sizeLimitedConn) Invoke(ctx context.Context, method string, asks, answer any, o ...grpc.CallOption) error {
	o = append(slices.Clip(o), grpc.MaxCallRecvMsgSize(l.bytesMax))
	return l.ClientConnInterface.Invoke(ctx, method, asks, answer, o...)
}

func TestCredentialsAreReplacedAndLargeMessagesPassOverGRPC(t *testing.T) {
	testmark.Slow(t)
	for name, c := range map[string]struct {
		cluster faultyRotationCluster
		says    string // expected text of the first violation; "": none
	}{
		"sound":                   {},
		"the old authority stays": {faultyRotationCluster{skips: 3}, "the former authority is trusted: false"},
		"gRPC's default limit":    {faultyRotationCluster{bytesMax: 4 << 20}, "it shows 0 of 4 large siblings"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var err error
				ctx, cluster, target := t.Context(), &c.cluster, NewSeededTarget(sim.WriteIDSource(0))
				cluster.Cluster, err = sim.NewStore(sim.Options{Nodes: 3, GRPC: true, Secure: true}, nil)
				if err != nil {
					t.Fatal(err)
				}
				if err := cluster.Start(ctx); err != nil {
					t.Fatal(err)
				}

				time.Sleep(5 * time.Second) // let the nodes find each other
				if err := errors.Join(target.replaceCertAuthority(ctx, cluster, "n3"),
					target.checkLarge(ctx, cluster, "n3"), cluster.Stop(ctx)); err != nil {
					t.Fatal(err)
				}

				flaws := target.takeViolations()
				if (len(flaws) > 0) != (c.says != "") || c.says != "" && !strings.Contains(flaws[0].What, c.says) {
					t.Errorf("flaws: %v, want %q", flaws, c.says)
				}
			})
		})
	}
}
