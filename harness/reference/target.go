package reference

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/ring"
	"cartwheel/store/rpc"
)

var _ optional.TraitReporter = (*Target)(nil)

// Replicas is the default number of owners of each key (N). A cluster needs at least as many nodes.
const Replicas = ring.DefaultReplicas

// Limits beyond which the store refuses a request.
const (
	KeyBytesMax    = store.KeySizeBytesMax
	ValueBytesMax  = store.ValueSizeBytesMax
	ObjectBytesMax = store.ObjectSizeBytesMax // of all siblings of a key
	SiblingsMax    = store.SiblingsMax
)

// callTimeout limits calls of the harness itself, not those of clients.
const callTimeout = 3 * time.Second

// A Connector is a cluster with its own connections. It makes a separate one for each client and
// closes them itself. Clients are numbered in the order in which they were opened.
type Connector interface {
	Conn(client int, n harness.NodeID) (grpc.ClientConnInterface, error)
}

// An AdminAddresser is a cluster with separate addresses for the harness's admin calls, so the
// harness can still reach a node that is partitioned from its clients.
type AdminAddresser interface {
	// AdminAddress is where to reach the node's admin service, as host:port; empty: at the
	// address for clients.
	AdminAddress(n harness.NodeID) string
}

// A Target reaches the nodes of our store on a cluster.
type Target struct {
	writeIDs            store.Rand    // generates write ids; nil: random ids
	tombstoneGCInterval time.Duration // how often nodes search for tombstones; 0: never
	clients             atomic.Int64  // clients opened so far; the number of the next one
	backups             atomic.Int64  // number of backups so far
	routing             client.Routing
	hedgeDelay          time.Duration // when reads ask a second node; 0: never
	sessions            bool          // clients use sessions of the client library
	batchesRequests     bool          // clients send requests for several keys in one call
	settings            harness.StoreOptions
	monitorFlaws        func() []harness.Flaw   // nil: there is none
	growthKeys          keysWrittenDuringGrowth // of a growing cluster; only Prepare changes them
	vacated             sync.Map                // has the machines whose nodes have left, or have been replaced

	mu            sync.Mutex // guards the fields below
	departed      map[store.NodeID]bool
	tombstoneWait tombstoneWait
	lastBackups   map[harness.NodeID]archiveSet // each node's latest backup
	violations    []harness.Flaw                // contract violations for the next audit
}

// NewTarget returns a target whose clients use random write ids.
func NewTarget() *Target { return &Target{} }

// NewSeededTarget returns a target whose clients derive their write ids from r, so that simulation
// is deterministic. The ids depend on the order in which clients are opened.
func NewSeededTarget(r store.Rand) *Target { return &Target{writeIDs: r} }

// WithClientRouting makes clients send requests directly to the nodes of a key's preference list,
// and to the next one if a node cannot be reached (section 6.4 of the paper). They learn the layout
// from the node for which they were opened. It returns t.
func (t *Target) WithClientRouting() *Target {
	t.routing = client.ClientDriven
	return t
}

// WithOptions tells the target how nodes and clients are set up. Call it before the target is used.
// It returns t.
func (t *Target) WithOptions(o harness.StoreOptions) *Target {
	t.tombstoneGCInterval, t.settings = o.TombstoneInterval, o
	t.sessions, t.batchesRequests = o.Sessions, o.BatchesRequests
	if o.Routed {
		t.WithClientRouting()
	}
	if o.Hedged {
		t.hedgeDelay = client.HedgeP95
	}
	return t
}

// SetMonitor makes each audit include the violations that a monitor has seen since the previous
// one. Call it before the target is used.
func (t *Target) SetMonitor(flaws func() []harness.Flaw) { t.monitorFlaws = flaws }

// Name returns the name of the store.
func (t *Target) Name() string { return harness.ReferenceStoreName }

// Traits reports whether replicas change even in a quiescent cluster: the collection of tombstones
// goes on for ever. No link is idle, because nodes probe each other.
func (t *Target) Traits() optional.Traits {
	return optional.Traits{WritesWhenQuiescent: t.tombstoneGCInterval > 0}
}

// Open returns a client of one node. It does not wait for a connection.
func (t *Target) Open(_ context.Context, c harness.Cluster, n harness.NodeID) (harness.Client, error) {
	number := int(t.clients.Add(1)) - 1
	conn, closer, err := dial(c, number, n)
	if err != nil {
		return nil, err
	}

	links := &memberConnections{cluster: c, client: number, close: []func() error{closer}}
	kv := client.New(conn, client.Options{
		Rand: t.writeIDSource(number), Routing: t.routing, HedgeAfter: t.hedgeDelay,
		Connect: links.dial,
	})

	s := &clientSession{kv: kv, requests: kv, close: func() error {
		defer func() { t.checkClientStats(n, kv.Stats()) }()
		return errors.Join(kv.Close(), links.closeAll())
	}}
	if t.sessions {
		s.requests = librarySession{kv.Session()}
	}
	if t.batchesRequests {
		s.requests = &decoyBatchingClient{kv: kv}
	}

	s.requests = contractCheckingClient{s.requests, t, n}
	return s, nil
}

// memberConnections holds the connections of a client that routes its requests itself.
type memberConnections struct {
	cluster harness.Cluster
	client  int

	mu    sync.Mutex // guards close; never held while waiting
	close []func() error
}

// dial returns a new connection to a member.
func (c *memberConnections) dial(m store.Member) (grpc.ClientConnInterface, error) {
	conn, closer, err := dial(c.cluster, c.client, machineOfNode(m.ID))
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.close = append(c.close, closer)
	return conn, nil
}

func (c *memberConnections) closeAll() (err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, closer := range c.close {
		err = errors.Join(err, closer())
	}
	return err
}

// writeIDSource returns the source of write ids for one client.
func (t *Target) writeIDSource(number int) store.Rand {
	if t.writeIDs == nil {
		return nil
	}
	return func(names ...uint64) uint64 {
		return t.writeIDs(append([]uint64{uint64(number)}, names...)...)
	}
}

// dial returns a connection and a function that closes it.
func dial(c harness.Cluster, number int, n harness.NodeID) (grpc.ClientConnInterface, func() error, error) {
	if own, ok := c.(Connector); ok {
		conn, err := own.Conn(number, n)
		if err != nil {
			return nil, nil, fmt.Errorf("connect to %s: %w", n, err)
		}
		return conn, func() error { return nil }, nil
	}

	address := c.Address(n)
	if attended, ok := c.(AdminAddresser); ok && number == harnessClientNumber {
		address = cmp.Or(attended.AdminAddress(n), address)
	}
	if address == "" {
		return nil, nil, fmt.Errorf("connect to %s: it has no address", n)
	}

	conn, err := rpc.Dial(address)
	if err != nil {
		return nil, nil, fmt.Errorf("connect to %s: %w", n, err)
	}
	return conn, conn.Close, nil
}

// keyValueAPI is the get, put and delete API of a client or of a client session.
type keyValueAPI interface {
	Get(ctx context.Context, key store.Key, o store.ReadOptions) (store.ReadResult, error)
	Put(
		ctx context.Context, key store.Key, value []byte, c store.Context, o store.WriteOptions,
	) (store.WriteResult, error)
	Delete(ctx context.Context, key store.Key, c store.Context, o store.WriteOptions) (store.WriteResult, error)
}

// librarySession adapts a session of the client library. It ignores the context argument, because
// the session tracks contexts itself.
type librarySession struct{ *client.Session }

func (k librarySession) Put(
	ctx context.Context, key store.Key, value []byte, _ store.Context, o store.WriteOptions,
) (store.WriteResult, error) {
	return k.Session.Put(ctx, key, value, o)
}

func (k librarySession) Delete(
	ctx context.Context, key store.Key, _ store.Context, o store.WriteOptions,
) (store.WriteResult, error) {
	return k.Session.Delete(ctx, key, o)
}

// A clientSession is the connection of one client.
type clientSession struct {
	kv       *client.Client
	requests keyValueAPI
	close    func() error
}

func (s *clientSession) Get(ctx context.Context, key string, o harness.ReadOptions) (harness.Reading, error) {
	if kind := keyType(key); kind != "" {
		return s.readTypedValue(ctx, key, kind)
	}
	opts, err := readOptions(o)
	if err != nil {
		return harness.Reading{}, err
	}
	r, err := s.requests.Get(ctx, store.Key(key), opts)
	if err != nil {
		return readingFromError(err)
	}
	return toReading(r.Siblings, r.Context, r.Meta), nil
}

func (s *clientSession) Put(
	ctx context.Context, key, value string, token []byte, o harness.WriteOptions,
) (harness.Reading, error) {
	if keyType(key) == RegisterKeys {
		return harness.Reading{}, s.kv.Register(store.Key(key)).Set(ctx, []byte(value))
	}
	if o.Attempts > 1 {
		return s.putAgain(ctx, key, value, token, o)
	}

	opts, err := writeOptions(o)
	if err != nil {
		return harness.Reading{}, err
	}

	r, err := s.requests.Put(ctx, store.Key(key), []byte(value), token, opts)
	if err != nil {
		return readingFromError(err)
	}
	return toReading(r.Siblings, r.Context, r.Meta), nil
}

func (s *clientSession) putAgain(
	ctx context.Context, key, value string, token []byte, o harness.WriteOptions,
) (harness.Reading, error) {
	opts, err := writeOptions(o)
	if err != nil {
		return harness.Reading{}, err
	}
	r, sent, err := s.kv.PutAgain(ctx, store.Key(key), []byte(value), token, o.Attempts, opts)
	if err != nil {
		return readingFromError(err)
	}
	out := toReading(r.Siblings, r.Context, r.Meta)
	if out.Meta != nil {
		out.Meta.Attempts = sent
	}
	return out, nil
}

func (s *clientSession) Delete(
	ctx context.Context, key string, token []byte, o harness.WriteOptions,
) (harness.Reading, error) {
	opts, err := writeOptions(o)
	if err != nil {
		return harness.Reading{}, err
	}
	r, err := s.requests.Delete(ctx, store.Key(key), token, opts)
	if err != nil {
		return readingFromError(err)
	}
	out := toReading(r.Siblings, r.Context, r.Meta)
	out.Write = formatWriteID(r.WriteID)
	return out, nil
}

func (s *clientSession) Close() error { return s.close() }

// IsRejection reports whether an error says that the request or the stored data is invalid. "Too
// large" and "too many siblings" do not count, because other clients' writes can cause them.
func (s *clientSession) IsRejection(err error) bool { return isUnexpectedError(err) }

func isUnexpectedError(err error) bool {
	return slices.ContainsFunc([]error{
		store.ErrInvalid, store.ErrBadContext, store.ErrDenied, store.ErrProtocol, store.ErrCorrupt,
	}, func(sentinel error) bool { return errors.Is(err, sentinel) })
}

// readingFromError returns err together with the metadata and the write id that it carries. The
// error itself reports whether it is definite.
func readingFromError(err error) (harness.Reading, error) {
	var r harness.Reading
	if missed, ok := errors.AsType[*store.QuorumError](err); ok {
		r.Meta = toHarnessMeta(missed.Meta)
	}

	call, isClientError := errors.AsType[*client.Error](err)
	if isClientError && call.Op == "delete" {
		r.Write = formatWriteID(call.WriteID)
	}

	if behind, ok := errors.AsType[*store.SessionError](err); ok {
		r.Meta = toHarnessMeta(behind.Meta)
	}
	return r, err
}
