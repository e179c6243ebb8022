package main

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"google.golang.org/grpc"

	"cartwheel/store"
	"cartwheel/store/node"
	"cartwheel/store/rpc"
	"cartwheel/store/transport"
	"cartwheel/store/transport/callstream"
)

// connectionPool has one connection for each address of another node. A connection connects when it
// is first used. It is safe for concurrent use.
type connectionPool struct {
	log     *slog.Logger
	options []grpc.DialOption

	mu     sync.Mutex // held only briefly: creating a connection sends nothing
	open   map[string]*callstream.Client
	closed bool
}

func newConnectionPool(log *slog.Logger, options ...grpc.DialOption) *connectionPool {
	return &connectionPool{log: log, options: options, open: map[string]*callstream.Client{}}
}

// get returns the connection to host:port, and creates it if necessary.
func (c *connectionPool) get(address string) (*callstream.Client, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if conn := c.open[address]; conn != nil {
		return conn, nil
	}
	if c.closed {
		return nil, fmt.Errorf("connect to %s: %w", address, store.ErrClosed)
	}

	conn, err := rpc.Dial(address, c.options...)
	if err != nil {
		return nil, err
	}

	client := callstream.NewClient(callstream.ClientOptions{
		Conn: conn, Methods: transport.FrequentMethods,
		Logger: c.log,
	})
	c.open[address] = client
	return client, nil
}

// peerConnection returns the connection to a node, or nil if its address is invalid.
func (c *connectionPool) peerConnection(m store.Member) node.Connection {
	conn, err := c.get(m.Address)
	if err != nil {
		c.log.Warn("no connection to a node", "peer", m.ID, "address", m.Address, "err", err)
		return nil // not a nil *callstream.Client, which would not equal nil
	}
	return conn
}

// closeAllExcept closes all connections except those to seeds and members. Calls under way on the
// others fail. A closed connection is created again if it is needed.
func (c *connectionPool) closeAllExcept(seeds, members []string) {
	addresses := slices.Concat(seeds, members)

	// Close waits for goroutines, so call it without the lock
	former := map[string]*callstream.Client{}
	c.mu.Lock()
	for address, client := range c.open {
		if !slices.Contains(addresses, address) {
			former[address] = client
			delete(c.open, address)
		}
	}
	c.mu.Unlock()

	for _, address := range slices.Sorted(maps.Keys(former)) {
		err := former[address].Close()
		c.log.Info("closed the connection to a former address", "address", address, "err", err)
	}
}

// Close closes all connections. No new ones can be created.
func (c *connectionPool) Close() (err error) {
	c.mu.Lock()
	open := c.open
	c.open, c.closed = nil, true
	c.mu.Unlock()
	for _, address := range slices.Sorted(maps.Keys(open)) {
		err = errors.Join(err, open[address].Close())
	}
	return err
}
