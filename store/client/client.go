package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"cartwheel/store"
	"cartwheel/store/clock"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

// Options of a client.
type Options struct {
	// Addresses are host:port of some nodes; only for Dial. Requests are distributed round-robin
	// over the reachable ones.
	Addresses []string
	InOrder   bool // requests go to the first address that can be reached
	// limit for a call, unless its context ends earlier; default 5s
	Timeout time.Duration
	// Rand generates write ids. If two clients get the same numbers, the store treats their writes
	// as retries of one. Default: random numbers from the operating system.
	Rand store.Rand
	// Clock gives the timestamps of Register values. Default: the system clock.
	Clock clock.Clock
	// AuthorsDir is a directory in which clients keep their idle authors of counters, sets and
	// carts. Without it, each run of a program adds up to 50 bytes to each value that it changes.
	// Processes may share the directory. It may be deleted at any time, but must not be restored
	// from a copy. Default: authors are kept in memory.
	AuthorsDir string
	// DialOptions are added to those that the store needs. Interceptors in them do not see the
	// gets, puts and deletes of a ClientDriven client, which use streams (package callstream).
	// Like other clients of gRPC this one connects through the proxy that HTTPS_PROXY names, except
	// to addresses in NO_PROXY and on this machine: grpc.WithNoProxy() makes it ignore both.
	DialOptions []grpc.DialOption

	Routing Routing // whether the client or the server routes requests; default ServerDriven
	// how often a ClientDriven client fetches the layout; default 10s (paper, section 6.4)
	RefreshInterval time.Duration
	// Connect returns the connection of a ClientDriven client to a member. The caller closes it.
	// Connect must not block. Default: dial the member's address.
	Connect func(store.Member) (grpc.ClientConnInterface, error)

	// HedgeAfter is how long a read may take before the client asks a second node, too, or
	// HedgeP95. At most one read in ten is hedged. Default: never.
	HedgeAfter time.Duration
}

// A Client reads and writes keys. It is safe for concurrent use.
type Client struct {
	opts           Options
	conns          []grpc.ClientConnInterface
	close          func() error
	writeIDCount   atomic.Uint64 // number of write ids drawn from Options.Rand
	requestIDCount atomic.Uint64 // number of request ids drawn from Options.Rand
	roundRobin     atomic.Uint64 // round-robin counter that selects the first connection to try
	router         *router       // nil: ServerDriven
	hedger         hedger
	authors        authorPool
	work           sync.WaitGroup // running calls, including reads that were slower than their hedge

	direct, redirects, hedges, hedgeWins atomic.Uint64

	mu     sync.Mutex // guards closed; never held during a wait
	closed bool
}

// Dial returns a client of the cluster that the addresses belong to. It does not wait for a
// connection.
func Dial(o Options) (*Client, error) {
	if len(o.Addresses) == 0 {
		return nil, fmt.Errorf("client: no addresses: %w", store.ErrInvalid)
	}

	var conns []*grpc.ClientConn
	closeAll := func() (err error) {
		for _, c := range conns {
			err = errors.Join(err, c.Close())
		}
		return err
	}

	c := &Client{opts: o.withDefaults(), authors: newAuthorPool(o.AuthorsDir), close: closeAll}
	for _, address := range o.Addresses {
		conn, err := rpc.DialFromOutside(address, o.DialOptions...)
		if err != nil {
			return nil, errors.Join(err, closeAll())
		}
		conns = append(conns, conn)
		c.conns = append(c.conns, conn)
	}

	if err := c.randomizeFirstAddress(); err != nil {
		return nil, errors.Join(err, closeAll())
	}
	return c.startRouting(), nil
}

// New returns a client that uses an existing connection. The caller closes it.
func New(conn grpc.ClientConnInterface, o Options) *Client {
	c := &Client{
		opts:    o.withDefaults(),
		conns:   []grpc.ClientConnInterface{conn},
		authors: newAuthorPool(o.AuthorsDir),
		close:   func() error { return nil },
	}
	return c.startRouting()
}

func (c *Client) startRouting() *Client {
	if c.opts.Routing == ClientDriven {
		c.router = startRouter(c.opts, c.conns)
	}
	return c
}

func (o Options) withDefaults() Options {
	o.Timeout = cmp.Or(o.Timeout, 5*time.Second)
	o.Clock = cmp.Or[clock.Clock](o.Clock, clock.System)
	if o.RefreshInterval <= 0 {
		o.RefreshInterval = 10 * time.Second
	}
	return o
}

// Close closes the connections that the client has opened, and waits until all calls have ended.
// Calls in flight fail, unless they use a connection that the caller owns.
func (c *Client) Close() error {
	c.mu.Lock()
	first := !c.closed
	c.closed = true
	c.mu.Unlock()
	var err error
	if first {
		if c.router != nil {
			err = c.router.Close()
		}
		err = errors.Join(err, c.close())
	}
	c.work.Wait()
	return err
}

// Get reads a key. If the key does not exist the result has no siblings; that is not an error.
func (c *Client) Get(ctx context.Context, key store.Key, o store.ReadOptions) (res store.ReadResult, err error) {
	ctx = c.withRequestID(ctx)
	err = c.runWithTimeout(ctx, func(ctx context.Context) error {
		reply, err := c.hedgedRead(ctx, routingInfo{key: key, read: true}, rpc.GetRequest(key, o))
		if err != nil {
			return err
		}
		res, err = rpc.ReadResult(reply)
		return err
	})
	if err != nil {
		return store.ReadResult{}, &Error{
			Op: "get", Key: key, Err: err,
			Request: store.RequestOf(ctx), definite: true,
		}
	}
	return res, nil
}

// Put writes a value that supersedes all versions in the context past. An empty context supersedes
// nothing. The result has all siblings, the new value included. A key has 1 to
// store.KeySizeBytesMax bytes (1 KiB) and a value up to store.ValueSizeBytesMax (1 MiB).
func (c *Client) Put(
	ctx context.Context, key store.Key, value []byte, past store.Context, o store.WriteOptions,
) (store.WriteResult, error) {
	return c.write(ctx, store.Write{Key: key, Value: value, Context: past, Options: o})
}

// Delete deletes all versions in the context past, and no others. past must not be empty.
func (c *Client) Delete(
	ctx context.Context, key store.Key, past store.Context, o store.WriteOptions,
) (store.WriteResult, error) {
	return c.write(ctx, store.Write{Key: key, Tombstone: true, Context: past, Options: o})
}

// A writeRequest is a put or delete with its id.
type writeRequest = store.Write

func (c *Client) write(ctx context.Context, w writeRequest) (store.WriteResult, error) {
	w, err := c.prepareWrite(w)
	if err != nil {
		return store.WriteResult{}, err
	}
	return c.sendWrite(ctx, w)
}

// prepareWrite assigns an id to a write that has none, and rejects an oversized value.
func (c *Client) prepareWrite(w writeRequest) (writeRequest, error) {
	var err error
	if n := len(w.Value); n > store.ValueSizeBytesMax {
		return w, &Error{Op: operationName(w), Key: w.Key, Err: fmt.Errorf(
			"value of %d bytes, %d at most: %w", n, store.ValueSizeBytesMax, store.ErrTooLarge,
		), definite: true}
	}
	if !w.WriteID.IsZero() {
		return w, nil
	}
	if w.WriteID, err = c.newWriteID(); err != nil {
		return w, &Error{Op: operationName(w), Key: w.Key, Err: err, definite: true}
	}
	return w, nil
}

// operationName returns the name of a write in errors.
func operationName(w writeRequest) string {
	if w.Tombstone {
		return "delete"
	}
	return "put"
}

// sendWrite sends a write once.
func (c *Client) sendWrite(ctx context.Context, w writeRequest) (res store.WriteResult, err error) {
	ctx = c.withRequestID(ctx)
	r := writeRoutingInfo(w)
	attempt := func(ctx context.Context, conn grpc.ClientConnInterface) error {
		kv := storepb.NewKVClient(conn)
		var reply *storepb.PutReply
		var err error
		if w.Tombstone {
			reply, err = kv.Delete(ctx, rpc.DeleteRequest(w))
		} else {
			reply, err = kv.Put(ctx, rpc.PutRequest(w))
		}
		if err != nil {
			return err
		}
		if res, err = rpc.WriteResult(reply, w.Value); err != nil {
			// not wrapped: a damaged reply does not tell whether the write succeeded
			return fmt.Errorf("reply: %v", err)
		}
		return nil
	}

	err = c.runWithTimeout(ctx, func(ctx context.Context) error {
		return c.tryEndpoints(ctx, r, c.route(r), attempt)
	})
	res.WriteID = w.WriteID
	if err != nil {
		return store.WriteResult{}, &Error{
			Op: operationName(w), Key: w.Key, Err: err, WriteID: w.WriteID,
			Request: store.RequestOf(ctx), definite: store.Definite(err),
		}
	}
	return res, nil
}

// newWriteID returns a random id.
func (c *Client) newWriteID() (id store.WriteID, err error) {
	if c.opts.Rand == nil {
		_, err = rand.Read(id[:])
		return id, err
	}
	n := c.writeIDCount.Add(1)
	binary.BigEndian.PutUint64(id[:8], c.opts.Rand(n, 0))
	binary.BigEndian.PutUint64(id[8:], c.opts.Rand(n, 1))
	return id, nil
}
