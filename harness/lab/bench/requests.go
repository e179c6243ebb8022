package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health/grpc_health_v1"

	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/rpc"
)

// keysPerClient limits the keys of each client, so that most puts replace an older value.
const keysPerClient = 200

// Requests sends the requests of several clients to a cluster. Each client writes its own keys,
// with the context of its last write of the key.
type Requests struct {
	connected []*client.Client // shared round-robin among the clients
	contexts  [][keysPerClient]store.Context
	value     []byte
	size      int
}

// Dial returns clients that share one connection to each node, like the goroutines of one
// application.
func Dial(c *Cluster, clients, valueSizeBytes int) (*Requests, error) {
	return dial(c, clients, 1, valueSizeBytes)
}

// DialSeparately returns clients that each have their own connections, like separate applications.
func DialSeparately(c *Cluster, clients, valueSizeBytes int) (*Requests, error) {
	return dial(c, clients, clients, valueSizeBytes)
}

// dial returns clients that learn the layout and send requests directly to owners.
func dial(c *Cluster, clients, applications, valueSizeBytes int) (*Requests, error) {
	r := &Requests{
		contexts: make([][keysPerClient]store.Context, clients),
		value:    make([]byte, valueSizeBytes),
		size:     valueSizeBytes,
	}

	for range applications {
		conn, err := client.Dial(client.Options{
			Addresses: c.Addresses,
			Routing:   client.ClientDriven,
		})
		if err != nil {
			return nil, errors.Join(err, r.Close())
		}
		r.connected = append(r.connected, conn)
	}
	return r, nil
}

func (r *Requests) connectionFor(client int) *client.Client {
	return r.connected[client%len(r.connected)]
}

func (r *Requests) key(client, n int) store.Key {
	return store.Key(benchKey(r.size, client, n))
}

// benchKey returns the key for a client's n-th put. Each size of values has its own keys.
func benchKey(size, client, n int) string {
	return fmt.Sprintf("bench-%d-%d-%d", size, client, n%keysPerClient)
}

// Put replaces the client's last value of the key.
func (r *Requests) Put(ctx context.Context, c, n int) error {
	past := &r.contexts[c][n%keysPerClient]
	res, err := r.connectionFor(c).Put(ctx, r.key(c, n), r.value, *past, store.WriteOptions{})
	if err == nil {
		*past = res.Context
	}
	return err
}

// Add writes a new key.
func (r *Requests) Add(ctx context.Context, c, n int) error {
	_, err := r.connectionFor(c).Put(ctx, store.Key(fmt.Sprintf("more-%d-%d-%d", r.size, c, n)),
		r.value, nil, store.WriteOptions{})
	return err
}

// Get reads a key that some client has written. A missing value is an error.
func (r *Requests) Get(ctx context.Context, c, n int) error {
	return r.get(ctx, c, n, store.ReadOptions{})
}

// GetFromAll is [Requests.Get], but asks all owners of the key, whatever the cluster's default is.
func (r *Requests) GetFromAll(ctx context.Context, c, n int) error {
	return r.get(ctx, c, n, store.ReadOptions{Repair: store.RepairAsync})
}

func (r *Requests) get(ctx context.Context, c, n int, o store.ReadOptions) error {
	key := r.key((c+n)%len(r.contexts), n)
	res, err := r.connectionFor(c).Get(ctx, key, o)
	if err == nil && (len(res.Siblings) == 0 || len(res.Siblings[0].Value) != r.size) {
		return fmt.Errorf("%s: got %d siblings, want a value of %d bytes", key, len(res.Siblings), r.size)
	}
	return err
}

// Fill writes every key once.
func (r *Requests) Fill(ctx context.Context) error { return writeAllKeys(ctx, len(r.contexts), r.Put) }

// writeAllKeys lets each client write all of its keys.
func writeAllKeys(ctx context.Context, clients int, put Op) error {
	g, ctx := errgroup.WithContext(ctx)
	for c := range clients {
		g.Go(func() error {
			for n := range keysPerClient {
				if err := put(ctx, c, n); err != nil {
					return fmt.Errorf("fill: %w", err)
				}
			}
			return nil
		})
	}
	return g.Wait()
}

// Close closes the connections.
func (r *Requests) Close() (err error) {
	for _, c := range r.connected {
		err = errors.Join(err, c.Close())
	}
	return err
}

// EmptyCalls measures health checks, which cost the nodes almost nothing. It shows the speed of
// the network code alone.
func EmptyCalls(ctx context.Context, c *Cluster, clients int, d time.Duration) (Load, error) {
	return measureHealthChecks(ctx, c, clients, d, "")
}

// measureHealthChecks measures health checks of a service. Each client uses one node, and shares
// its connection with the other clients of this node.
func measureHealthChecks(
	ctx context.Context, c *Cluster, clients int, d time.Duration, service string,
) (_ Load, err error) {
	var conns []*grpc.ClientConn
	defer func() {
		for _, conn := range conns {
			err = errors.Join(err, conn.Close())
		}
	}()

	for _, address := range c.Addresses {
		conn, err := rpc.Dial(address)
		if err != nil {
			return Load{}, err
		}
		conns = append(conns, conn)
	}

	return Closed(ctx, clients, d, func(ctx context.Context, client, _ int) error {
		_, err := grpc_health_v1.NewHealthClient(conns[client%len(conns)]).Check(ctx,
			&grpc_health_v1.HealthCheckRequest{Service: service})
		return err
	}), nil
}

// SyncedCommits measures commits to a new Pebble database below dir. Each client waits until a
// commit is on disk before it begins the next one.
func SyncedCommits(ctx context.Context, dir string, clients, valueSizeBytes int, d time.Duration) (_ Load, err error) {
	db, err := pebble.Open(dir, &pebble.Options{})
	if err != nil {
		return Load{}, fmt.Errorf("open %s: %w", dir, err)
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	value := make([]byte, valueSizeBytes)
	return Closed(ctx, clients, d, func(_ context.Context, client, n int) error {
		return db.Set(fmt.Appendf(nil, "bench-%d-%d", client, n%keysPerClient), value, pebble.Sync)
	}), nil
}
