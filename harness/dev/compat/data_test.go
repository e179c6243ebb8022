package compat

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"

	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/clock"
	"cartwheel/store/node"
	"cartwheel/store/ring"
	"cartwheel/store/storage"
)

// values lists what testdata/record/data.go has written, by key.
type values struct {
	Partitions                int
	Members                   map[string]string // addresses, as stored in the layout
	Plain, Revived, Sets      map[string][]string
	Deleted, Expired          []string
	Carts                     map[string]map[string]int
	Counters                  map[string]int64
	Registers, Late, Expiring map[string]string
	Backup, Archive, Archived string
	Partition                 ring.Partition
}

// A cluster runs today's nodes on an earlier release's data directories, in this process and
// without a network.
type cluster struct {
	name  string
	t     *testing.T
	links map[string]*grpc.ClientConn // by address
	ends  map[string]*bufconn.Listener
	admin map[string]*client.Admin // for the running nodes
	c     *client.Client
	clock clock.Clock // for nodes that are started from now on
}

func newCluster(t *testing.T, v values) *cluster {
	c := &cluster{
		t:     t,
		clock: clock.System,
		links: map[string]*grpc.ClientConn{},
		ends:  map[string]*bufconn.Listener{},
		admin: map[string]*client.Admin{},
	}
	for _, address := range v.Members {
		end := bufconn.Listen(1 << 20)
		link, err := grpc.NewClient(
			"passthrough:///"+address,
			grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
				return end.DialContext(ctx)
			}),
		)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { link.Close() })
		c.ends[address], c.links[address] = end, link
	}
	c.c = client.New(c.links[v.Members["n1"]], client.Options{Timeout: 10 * time.Second})
	return c
}

// start opens a node on its directory. Anti-entropy is off, so only hints can deliver missing
// writes.
func (c *cluster) start(v values, id, dir string) {
	c.t.Helper()
	began, shown := time.Now(), slog.HandlerOptions{Level: slog.LevelWarn}
	n, err := node.Open(node.Config{
		ID: store.NodeID(id), Members: members(v), Partitions: v.Partitions, N: 2, Dir: dir,
		Now: func() time.Duration { return time.Since(began) }, Rand: randFor(dir),
		ClusterName: c.name, Clock: c.clock, RepairInterval: -1,
		HintInterval: 50 * time.Millisecond, ProbeInterval: 50 * time.Millisecond,
		ReplicaTimeout: 5 * time.Second, FallbackAfter: 500 * time.Millisecond,
		Peers:  func(m store.Member) node.Connection { return c.links[m.Address] },
		Logger: slog.New(slog.NewTextHandler(c.t.Output(), &shown)),
	})
	if err != nil {
		c.t.Fatalf("%s does not open its data: %v", id, err)
	}
	server := grpc.NewServer()
	n.Register(server)
	served := make(chan error, 1)
	go func() { served <- server.Serve(c.ends[v.Members[id]]) }()
	c.t.Cleanup(func() {
		server.Stop()
		if err := errors.Join(<-served, n.Close()); err != nil {
			c.t.Errorf("%s ended: %v", id, err)
		}
	})
	c.admin[id] = client.NewAdmin(c.links[v.Members[id]])
}

// randFor returns random numbers that are seeded by the directory, so that they differ between
// nodes.
func randFor(dir string) store.Rand {
	return func(names ...uint64) uint64 {
		h := fnv.New64a()
		fmt.Fprint(h, dir, names)
		return h.Sum64()
	}
}

func members(v values) (out []store.Member) {
	for _, id := range slices.Sorted(maps.Keys(v.Members)) {
		out = append(out, store.Member{ID: store.NodeID(id), Address: v.Members[id]})
	}
	return out
}

func TestReleasedDataIsReadable(t *testing.T) {
	eachRelease(t, "data.tar.gz", func(t *testing.T, path string) {
		t.Parallel() // most of its time is spent waiting for the node that is down
		dir := unpack(t, path)
		var v values
		text, err := os.ReadFile(filepath.Join(dir, "values.json"))
		if err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal(text, &v); err != nil {
			t.Fatal(err)
		}
		restored := t.TempDir()
		for id := range v.Members { // before any node has changed its directory
			backups, to := filepath.Join(dir, id, "backups"), filepath.Join(restored, id)
			backup := filepath.Join(backups, v.Backup)
			err := storage.RestoreIntoNewCluster(vfs.Default, backup, to, "restored", store.NodeID(id), members(v))
			if err != nil {
				t.Fatalf("restore the backup of %s: %v", id, err)
			}
			archive := filepath.Join(backups, v.Archive)
			if _, err := os.Stat(archive); err != nil {
				continue // no owner
			}
			to = filepath.Join(to, "backups", v.Archive)
			if err := os.CopyFS(to, os.DirFS(archive)); err != nil {
				t.Fatal(err)
			}
		}
		t.Run("data", func(t *testing.T) { testData(t, v, dir) })
		t.Run("backup", func(t *testing.T) { testBackup(t, v, restored) })
		if len(v.Expiring) > 0 {
			t.Run("expiry", func(t *testing.T) { testExpiry(t, v, unpack(t, path)) })
		}
	})
}

// testData reads while n3 is down, starts n3 so that it receives its hints, and then writes.
func testData(t *testing.T, v values, dir string) {
	c := newCluster(t, v)
	c.start(v, "n1", filepath.Join(dir, "n1"))
	c.start(v, "n2", filepath.Join(dir, "n2"))
	if c.audit(); t.Failed() {
		return // the nodes have logged the damaged records, and all reads would fail too
	}
	c.read(v)
	c.readLate(v, 1)
	if c.hints() == 0 {
		t.Error("no hint is left of those for n3: nothing can be delivered")
	}
	c.start(v, "n3", filepath.Join(dir, "n3"))
	for end := time.Now().Add(30 * time.Second); c.hints() > 0; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%d hints for n3 are not delivered", c.hints())
		}
	}
	for key := range v.Late {
		if held, err := c.admin["n3"].ReadReplica(t.Context(), store.Key(key)); err != nil ||
			held.Owner && len(held.Siblings) != 1 {
			t.Errorf(
				"%s on n3, which was down when it was written: %d siblings, %v; want 1",
				key,
				len(held.Siblings),
				err,
			)
		}
	}
	c.read(v)
	c.readLate(v, 1)
	c.audit()
	c.write(v)
	c.audit()
}

// decadesLater is a clock by which all expiring values have expired.
type decadesLater struct{}

func (decadesLater) Now() time.Time { return time.Now().AddDate(51, 0, 0) }

// testExpiry checks that values have kept their time to live, and that others have none.
func testExpiry(t *testing.T, v values, dir string) {
	c := newCluster(t, v)
	c.clock = decadesLater{}
	for id := range v.Members {
		c.start(v, id, filepath.Join(dir, id))
	}
	v.Expired, v.Expiring = slices.AppendSeq(v.Expired, maps.Keys(v.Expiring)), nil
	c.read(v)
}

// testBackup starts nodes from a backup, and restores a partition that was archived later.
func testBackup(t *testing.T, v values, dir string) {
	c := newCluster(t, v)
	c.name = "restored"
	for id := range v.Members {
		c.start(v, id, filepath.Join(dir, id))
	}
	if c.audit(); t.Failed() {
		return
	}
	c.read(v)
	c.readLate(v, 0)
	keys := 0
	for id := range v.Members {
		if _, err := os.Stat(filepath.Join(dir, id, "backups", v.Archive)); err != nil {
			continue
		}
		n, _, err := c.admin[id].Restore(t.Context(), v.Archive, v.Partition)
		if err != nil {
			t.Errorf("%s does not restore a partition: %v", id, err)
		}
		keys += n
	}
	if keys == 0 {
		t.Error("no archive of a partition was restored")
	}
	c.wantValues(v.Archived, v.Late[v.Archived])
	c.audit()
	c.write(v)
}

// read checks everything that was written while all nodes were up.
func (c *cluster) read(v values) {
	c.t.Helper()
	ctx := c.t.Context()
	for _, all := range []map[string][]string{v.Plain, v.Revived} {
		for key, want := range all {
			c.wantValues(key, want...)
		}
	}
	for _, key := range slices.Concat(v.Deleted, v.Expired) {
		c.wantValues(key)
	}
	for key, want := range v.Expiring {
		c.wantValues(key, want)
	}
	for key, want := range v.Carts {
		got, err := c.c.Cart(store.Key(key)).Items(ctx)
		c.compare(key, got, want, err)
	}
	for key, want := range v.Sets {
		got, err := c.c.Set(store.Key(key)).Elements(ctx)
		c.compare(key, got, want, err)
	}
	for key, want := range v.Counters {
		got, err := c.c.Counter(store.Key(key)).Value(ctx)
		c.compare(key, got, want, err)
	}
	for key, want := range v.Registers {
		got, _, err := c.c.Register(store.Key(key)).Get(ctx)
		c.compare(key, string(got), want, err)
	}
}

// readLate checks the keys that were written while n3 was down. The backup is older and lacks
// them.
func (c *cluster) readLate(v values, siblings int) {
	c.t.Helper()
	for key, want := range v.Late {
		c.wantValues(key, []string{want}[:siblings]...)
	}
}

// wantValues checks that a read of a key returns these values, ignoring tombstones.
func (c *cluster) wantValues(key string, want ...string) {
	c.t.Helper()
	r, err := c.c.Get(c.t.Context(), store.Key(key), store.ReadOptions{})
	got := []string{}
	for _, s := range client.Live(r.Siblings) {
		got = append(got, string(s.Value))
	}
	slices.Sort(got)
	c.compare(key, got, slices.Sorted(slices.Values(want)), err)
}

func (c *cluster) compare(key string, got, want any, err error) {
	c.t.Helper()
	if err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
		c.t.Errorf("%s is %v, %v; the release has stored %v", key, got, err, want)
	}
}

func (c *cluster) hints() (n uint64) {
	c.t.Helper()
	for id, a := range c.admin {
		stats, err := a.HintStats(c.t.Context())
		if err != nil {
			c.t.Fatalf("hints of %s: %v", id, err)
		}
		for _, s := range stats {
			n += s.Hints
		}
	}
	return n
}

// audit has every node compare all its records with their hash trees.
func (c *cluster) audit() {
	c.t.Helper()
	for id, a := range c.admin {
		r, err := a.Trees(c.t.Context(), true)
		if err != nil || r.Check == nil {
			c.t.Errorf("%s does not check its records: %v", id, err)
		} else if r.Check.Damaged > 0 || r.Check.Drift() > 0 {
			c.t.Errorf("%s found damage among its records: %+v", id, *r.Check)
		}
	}
}

// write supersedes, extends and deletes what the release has stored.
func (c *cluster) write(v values) {
	c.t.Helper()
	ctx := c.t.Context()
	for key := range v.Plain {
		r, err := c.c.Get(ctx, store.Key(key), store.ReadOptions{})
		if err == nil {
			_, err = c.c.Put(ctx, store.Key(key), []byte("today"), r.Context, store.WriteOptions{})
		}
		if err != nil {
			c.t.Errorf("write %s: %v", key, err)
		}
		c.wantValues(key, "today")
	}
	for key, had := range v.Carts {
		if err := c.c.Cart(store.Key(key)).Add(ctx, "bread", 1); err != nil {
			c.t.Errorf("add to %s: %v", key, err)
		}
		got, err := c.c.Cart(store.Key(key)).Items(ctx)
		want := maps.Clone(had)
		want["bread"] = 1
		c.compare(key, got, want, err)
	}
	for key, had := range v.Counters {
		if err := c.c.Counter(store.Key(key)).Add(ctx, 1); err != nil {
			c.t.Errorf("add to %s: %v", key, err)
		}
		got, err := c.c.Counter(store.Key(key)).Value(ctx)
		c.compare(key, got, had+1, err)
	}
}
