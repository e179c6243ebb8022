package redis

import (
	"context"
	"errors"
	"fmt"

	"cartwheel/harness"
	"cartwheel/harness/optional"
)

var _ optional.LeaderAwareClient = (*clusterClient)(nil)

// OpenMember returns a client of one node of a Redis Cluster. If that node does not own a key, the
// client follows its MOVED redirection once. nodes has the addresses of all nodes; they need not be
// those that the nodes announce.
func OpenMember(n harness.NodeID, nodes map[harness.NodeID]string, o Options) harness.Client {
	return &clusterClient{
		node: n, nodes: nodes, options: o,
		open: make(map[harness.NodeID]*client), ids: make(map[string]harness.NodeID),
	}
}

type clusterClient struct {
	node    harness.NodeID
	nodes   map[harness.NodeID]string
	options Options
	open    map[harness.NodeID]*client
	ids     map[string]harness.NodeID // by the IDs that Redis gives its nodes
}

func (cc *clusterClient) clientFor(n harness.NodeID) *client {
	if cc.open[n] == nil {
		o := cc.options
		o.Login = o.Login.For(n)
		cc.open[n] = Open(cc.nodes[n], o).(*client)
	}
	return cc.open[n]
}

func (cc *clusterClient) Leads(ctx context.Context) (bool, error) {
	return cc.clientFor(cc.node).Leads(ctx)
}

func (cc *clusterClient) Get(ctx context.Context, key string, o harness.ReadOptions) (harness.Reading, error) {
	return cc.callFollowingRedirect(ctx, func(c harness.Client) (harness.Reading, error) {
		return c.Get(ctx, key, o)
	})
}

func (cc *clusterClient) Put(
	ctx context.Context, key, value string, token []byte, o harness.WriteOptions,
) (harness.Reading, error) {
	return cc.callFollowingRedirect(ctx, func(c harness.Client) (harness.Reading, error) {
		return c.Put(ctx, key, value, token, o)
	})
}

func (cc *clusterClient) Delete(
	ctx context.Context, key string, token []byte, o harness.WriteOptions,
) (harness.Reading, error) {
	return cc.callFollowingRedirect(ctx, func(c harness.Client) (harness.Reading, error) {
		return c.Delete(ctx, key, token, o)
	})
}

func (cc *clusterClient) Do(ctx context.Context, op harness.Op) (harness.Reading, error) {
	return cc.callFollowingRedirect(ctx, func(c harness.Client) (harness.Reading, error) {
		return c.(harness.Doer).Do(ctx, op)
	})
}

// callFollowingRedirect calls the client's node, and follows at most one redirection.
func (cc *clusterClient) callFollowingRedirect(
	ctx context.Context, call func(harness.Client) (harness.Reading, error),
) (harness.Reading, error) {
	got, err := call(cc.clientFor(cc.node))
	slot, host, moved := parseMovedError(err)
	if !moved {
		return got, err
	}
	owner, ownerErr := cc.redirectTarget(ctx, slot, host)
	if ownerErr != nil {
		return got, fmt.Errorf("%w, and finding that node failed: %w", err, ownerErr)
	}
	return call(cc.clientFor(owner))
}

func (cc *clusterClient) Close() error {
	var errs []error
	for _, c := range cc.open {
		errs = append(errs, c.Close())
	}
	return errors.Join(errs...)
}
