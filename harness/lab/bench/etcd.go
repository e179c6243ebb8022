package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"

	"cartwheel/internal/ctxtime"
	"cartwheel/store/rpc"
)

const (
	etcdStartTimeout = 30 * time.Second // limit until a new cluster accepts its first write
	etcdTimeout      = 5 * time.Second  // of a request, as in our own client
	// size limit of etcd's database, which also keeps old values; etcd's default is 2 GiB
	etcdQuota    = 8 << 30
	logTailBytes = 2048 // bytes of each member's log in an error
)

// Etcd is a cluster of etcd on this machine, to compare our store with.
type Etcd struct {
	members Cluster
	kill    context.CancelFunc
}

// StartEtcd starts members of etcd with data and logs below dir. It returns when each has accepted
// a write, or after etcdStartTimeout with an error that has the end of their logs. The caller must
// close the cluster.
func StartEtcd(ctx context.Context, binary, dir string, nodes int) (*Etcd, error) {
	ctx, kill := context.WithCancel(ctx)
	e := &Etcd{
		members: Cluster{daemons: make([]*exec.Cmd, nodes), env: etcdEnvironment()},
		kill:    kill,
	}

	var peers, cluster []string
	for i := range nodes {
		own, err := freeAddress()
		if err != nil {
			return nil, errors.Join(err, e.Close())
		}
		peer, err := freeAddress()
		if err != nil {
			return nil, errors.Join(err, e.Close())
		}
		e.members.Addresses = append(e.members.Addresses, own)
		peers = append(peers, "http://"+peer)
		cluster = append(cluster, fmt.Sprintf("e%d=http://%s", i+1, peer))
	}

	for i, address := range e.members.Addresses {
		name := fmt.Sprintf("e%d", i+1)
		own := filepath.Join(dir, name)
		e.members.dirs = append(e.members.dirs, own)
		e.members.args = append(e.members.args, []string{
			binary, "--name", name, "--data-dir", filepath.Join(own, "data"),
			"--listen-client-urls", "http://" + address, "--advertise-client-urls",
			"http://" + address,
			"--listen-peer-urls", peers[i], "--initial-advertise-peer-urls", peers[i],
			"--initial-cluster", strings.Join(cluster, ","), "--initial-cluster-state", "new",
			"--logger", "zap", "--log-level", "warn", "--quota-backend-bytes",
			fmt.Sprint(etcdQuota),
		})
		if err := e.members.startNode(ctx, i); err != nil {
			return nil, errors.Join(err, e.Close())
		}
	}

	if err := e.waitUntilReady(ctx); err != nil {
		return nil, errors.Join(err, e.Close(), e.logTailsError())
	}
	return e, nil
}

// etcdEnvironment returns this process's environment without settings for etcd, because etcd
// rejects them in combination with flags. On some processors, such as ARM, etcd starts only with
// ETCD_UNSUPPORTED_ARCH.
func etcdEnvironment() []string {
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "ETCD_") })
	return append(env, "ETCD_UNSUPPORTED_ARCH="+runtime.GOARCH)
}

// waitUntilReady waits until a write through each member succeeds. The member has then joined and
// knows the leader.
func (e *Etcd) waitUntilReady(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, etcdStartTimeout)
	defer cancel()

	r, err := DialEtcd(e, 1, 1)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()

	for i, address := range e.members.Addresses {
		for {
			err := r.put(ctx, 0, i, "ready", []byte("x"))
			if err == nil {
				break
			}
			if !ctxtime.Sleep(ctx, 50*time.Millisecond) {
				return fmt.Errorf("etcd on %s takes no write within %v: %w", address, etcdStartTimeout, err)
			}
		}
	}
	return nil
}

// logTailsError returns an error with the end of each member's log.
func (e *Etcd) logTailsError() (err error) {
	for _, dir := range e.members.dirs {
		name := filepath.Join(dir, "log")
		text, readErr := os.ReadFile(name)
		if readErr != nil {
			err = errors.Join(err, readErr)
			continue
		}
		text = bytes.TrimSpace(text[max(0, len(text)-logTailBytes):])
		err = errors.Join(err, fmt.Errorf("%s ends:\n%s", name, text))
	}
	return err
}

// CPU returns the CPU time that all members have used.
func (e *Etcd) CPU() (time.Duration, error) { return e.members.CPU() }

// Close kills the members instead of stopping them gracefully, so that a hung member cannot delay
// it. Their data is not needed.
func (e *Etcd) Close() (err error) {
	e.kill()
	for i, d := range e.members.daemons {
		if d == nil {
			continue
		}
		e.members.daemons[i] = nil
		// Ignore exit errors: the member was just killed, or exited earlier and logged the reason.
		var exit *exec.ExitError
		if waitErr := d.Wait(); waitErr != nil && !errors.As(waitErr, &exit) && !errors.Is(waitErr, context.Canceled) {
			err = errors.Join(err, waitErr)
		}
	}
	return err
}

// EtcdRequests sends the same requests to etcd as Requests to our store. The clients share one
// connection to each member, with the same options. They use the members round-robin, as etcd's
// own client does. Followers forward puts to the leader.
type EtcdRequests struct {
	clients int
	conns   []*grpc.ClientConn // to each member
	value   []byte
}

// DialEtcd opens the connections.
func DialEtcd(e *Etcd, clients, valueSizeBytes int) (*EtcdRequests, error) {
	r := &EtcdRequests{clients: clients, value: make([]byte, valueSizeBytes)}
	for _, address := range e.members.Addresses {
		conn, err := rpc.Dial(address,
			grpc.WithDefaultCallOptions(grpc.ForceCodecV2(rawCodec{})),
			// Send no pings on an idle connection, or etcd closes it (see its
			// server/embed/etcd.go).
			grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second}))
		if err != nil {
			return nil, errors.Join(err, r.Close())
		}
		r.conns = append(r.conns, conn)
	}
	return r, nil
}

// Put writes one of the client's own keys.
func (r *EtcdRequests) Put(ctx context.Context, client, n int) error {
	return r.put(ctx, client, n, benchKey(len(r.value), client, n), r.value)
}

func (r *EtcdRequests) put(ctx context.Context, client, n int, key string, value []byte) error {
	_, err := r.call(ctx, client, n, "/etcdserverpb.KV/Put", encodeEtcdPut(key, value))
	return err
}

// Get reads a key that some client has written, with a linearizable read. A missing value is an
// error.
func (r *EtcdRequests) Get(ctx context.Context, client, n int) error {
	key := benchKey(len(r.value), (client+n)%r.clients, n)
	reply, err := r.call(ctx, client, n, "/etcdserverpb.KV/Range", encodeEtcdRange(key))
	if err != nil {
		return err
	}
	values, err := decodeEtcdValues(reply)
	if err != nil {
		return fmt.Errorf("%s: %w", key, err)
	}
	if len(values) != 1 || len(values[0]) != len(r.value) {
		return fmt.Errorf("%s: got %d values, want one of %d bytes", key, len(values), len(r.value))
	}
	return nil
}

// call sends the n-th request of a client.
func (r *EtcdRequests) call(
	ctx context.Context, client, n int, method string, request []byte,
) (reply []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	err = r.conns[(client+n)%len(r.conns)].Invoke(ctx, method, request, &reply)
	return reply, err
}

// Fill writes every key once.
func (r *EtcdRequests) Fill(ctx context.Context) error { return writeAllKeys(ctx, r.clients, r.Put) }

// Close closes the connections.
func (r *EtcdRequests) Close() (err error) {
	for _, c := range r.conns {
		err = errors.Join(err, c.Close())
	}
	return err
}
