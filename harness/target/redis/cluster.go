package redis

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/gomodule/redigo/redis"

	"cartwheel/harness"
)

// NewMember returns a client of one node of a Redis Cluster. If that node does not own a key, the
// client follows its MOVED redirection once. nodes maps the host names that nodes announce to
// their addresses.
func NewMember(n harness.NodeID, nodes map[harness.NodeID]string, workload string) harness.Client {
	return &member{
		node: n, nodes: nodes, workload: workload,
		open: map[harness.NodeID]harness.Client{n: New(nodes[n], workload)},
	}
}

type member struct {
	node     harness.NodeID
	nodes    map[harness.NodeID]string
	workload string
	open     map[harness.NodeID]harness.Client
}

func (m *member) Get(ctx context.Context, key string, o harness.ReadOptions) (harness.Reading,
	error,
) {
	return m.follow(func(c harness.Client) (harness.Reading, error) { return c.Get(ctx, key, o) })
}

func (m *member) Put(
	ctx context.Context,
	key, value string,
	token []byte,
	o harness.WriteOptions,
) (harness.Reading, error) {
	return m.follow(func(c harness.Client) (harness.Reading, error) {
		return c.Put(ctx, key, value, token, o)
	})
}

func (m *member) Delete(
	ctx context.Context,
	key string,
	token []byte,
	o harness.WriteOptions,
) (harness.Reading, error) {
	return m.follow(func(c harness.Client) (harness.Reading, error) {
		return c.Delete(ctx, key, token, o)
	})
}

func (m *member) Do(ctx context.Context, op harness.Op) (harness.Reading, error) {
	return m.follow(func(c harness.Client) (harness.Reading, error) {
		return c.(harness.Doer).Do(ctx, op)
	})
}

// follow calls the client's node, and follows at most one redirection.
func (m *member) follow(call func(harness.Client) (harness.Reading, error)) (harness.Reading,
	error,
) {
	got, err := call(m.open[m.node])
	owner, moved := movedTo(err)
	if !moved {
		return got, err
	}
	if m.open[owner] == nil {
		address, known := m.nodes[owner]
		if !known {
			return got, fmt.Errorf("no address of node %q is known: %w", owner, err)
		}
		m.open[owner] = New(address, m.workload)
	}
	return call(m.open[owner])
}

// movedTo returns the node that an error names as the owner of the key: "MOVED SLOT HOST:PORT".
func movedTo(err error) (harness.NodeID, bool) {
	var refused redis.Error
	if !errors.As(err, &refused) {
		return "", false
	}
	words := strings.Fields(refused.Error())
	if len(words) != 3 || words[0] != "MOVED" {
		return "", false
	}
	host, _, err := net.SplitHostPort(words[2])
	return harness.NodeID(host), err == nil
}

func (m *member) Close() error {
	var errs []error
	for _, c := range m.open {
		errs = append(errs, c.Close())
	}
	return errors.Join(errs...)
}
