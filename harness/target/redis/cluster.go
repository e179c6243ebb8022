package redis

import (
	"context"
	"errors"
	"fmt"

	"cartwheel/harness"
	"cartwheel/internal/target/login"
)

// NewMember returns a client of one node of a Redis Cluster. If that node does not own a key, the
// client follows its MOVED redirection once. nodes has the addresses of all nodes; they need not be
// those that the nodes announce.
func NewMember(n harness.NodeID, nodes map[harness.NodeID]string, workload string) harness.Client {
	return OpenMember(n, nodes, workload, login.Login{})
}

// OpenMember is [NewMember] with a login.
func OpenMember(n harness.NodeID, nodes map[harness.NodeID]string, workload string, l login.Login,
) harness.Client {
	return &member{
		node: n, nodes: nodes, workload: workload, login: l,
		open: make(map[harness.NodeID]*client), ids: make(map[string]harness.NodeID),
	}
}

type member struct {
	node     harness.NodeID
	nodes    map[harness.NodeID]string
	workload string
	login    login.Login
	open     map[harness.NodeID]*client
	ids      map[string]harness.NodeID // by the IDs that Redis gives its nodes
}

func (m *member) client(n harness.NodeID) *client {
	if m.open[n] == nil {
		m.open[n] = Open(m.nodes[n], m.workload, m.login.For(n)).(*client)
	}
	return m.open[n]
}

func (m *member) Leads(ctx context.Context) (bool, error) { return m.client(m.node).Leads(ctx) }

func (m *member) Get(ctx context.Context, key string, o harness.ReadOptions) (harness.Reading,
	error,
) {
	return m.follow(ctx, func(c harness.Client) (harness.Reading, error) {
		return c.Get(ctx, key, o)
	})
}

func (m *member) Put(
	ctx context.Context,
	key, value string,
	token []byte,
	o harness.WriteOptions,
) (harness.Reading, error) {
	return m.follow(ctx, func(c harness.Client) (harness.Reading, error) {
		return c.Put(ctx, key, value, token, o)
	})
}

func (m *member) Delete(
	ctx context.Context,
	key string,
	token []byte,
	o harness.WriteOptions,
) (harness.Reading, error) {
	return m.follow(ctx, func(c harness.Client) (harness.Reading, error) {
		return c.Delete(ctx, key, token, o)
	})
}

func (m *member) Do(ctx context.Context, op harness.Op) (harness.Reading, error) {
	return m.follow(ctx, func(c harness.Client) (harness.Reading, error) {
		return c.(harness.Doer).Do(ctx, op)
	})
}

// follow calls the client's node, and follows at most one redirection.
func (m *member) follow(ctx context.Context, call func(harness.Client) (harness.Reading, error),
) (harness.Reading, error) {
	got, err := call(m.client(m.node))
	slot, host, moved := movedTo(err)
	if !moved {
		return got, err
	}
	owner, unknown := m.owner(ctx, slot, host)
	if unknown != nil {
		return got, fmt.Errorf("%w, and finding that node failed: %w", err, unknown)
	}
	return call(m.client(owner))
}

func (m *member) Close() error {
	var errs []error
	for _, c := range m.open {
		errs = append(errs, c.Close())
	}
	return errors.Join(errs...)
}
