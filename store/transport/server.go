package transport

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/internal/option"
	"cartwheel/store/internal/trust"
	"cartwheel/store/ring"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

// A Coordinator serves requests of clients, and those that other nodes forward.
type Coordinator interface {
	Get(ctx context.Context, key store.Key, o store.ReadOptions) (store.ReadResult, error)
	Write(ctx context.Context, w store.Write) (store.WriteResult, error)
	Forwarded(ctx context.Context, w store.Write) (store.WriteResult, error)
}

// Local is the part of this node's storage that other nodes may use.
type Local interface {
	Get(ctx context.Context, p ring.Partition, key store.Key) (version.Set, error)
	// Recall is like Get, with the entries that were pruned from the vector.
	Recall(ctx context.Context, p ring.Partition, key store.Key) (version.Set, error)
	Merge(
		ctx context.Context, p ring.Partition, key store.Key, hintFor store.NodeID, s version.Set,
	) (changed bool, err error)
	// Buffer is like Merge, but may return before the result is on disk.
	Buffer(
		ctx context.Context, p ring.Partition, key store.Key, hintFor store.NodeID, s version.Set,
	) (changed bool, err error)
	Trees
	Bulk
}

// An Inspector answers operators' questions about this node.
type Inspector interface {
	Copy(ctx context.Context, key store.Key) (admin.Copy, error)
	Hints(ctx context.Context) ([]admin.HintStat, error)
	Status(ctx context.Context) (admin.Status, error)
	// Trees describes the hash trees. With check it first compares them with the records.
	Trees(ctx context.Context, check bool) (admin.TreeReport, error)
	// Drain makes the node refuse new requests of clients, or ends that, and returns the progress.
	Drain(ctx context.Context, draining bool) (admin.Drain, error)
}

// Services are the parts of a node that a server needs. All fields down to Reaper are required.
type Services struct {
	Self    store.NodeID
	Process uint64 // random for each start, sent in replies to Ping; 0: unknown
	// the wall clock, which other nodes compare with theirs; default none: it is not reported
	Wall        func() time.Time
	Placement   Joiner
	Coordinator Coordinator
	Local       Local
	Inspector   Inspector
	Gossip      Gossiper
	Membership  Membership
	Reaper      Reaper
	Disks       DiskComparer // default none
	// DescribeDisk returns what replies to Ping say about the disk; default nothing.
	DescribeDisk func() trust.PeerDisk
	// CheckServes returns the error with which the node refuses a call, or nil. It may wait, but
	// not beyond the end of ctx. Default: the node serves all calls.
	CheckServes func(ctx context.Context, purpose Purpose) error
	Behind      func(peer store.NodeID) // see PeersOptions

	// Arrived waits until sizeBytes bytes from another node can be stored without slowing down
	// clients, or returns the error of ctx. It is called only for data that no client waits for;
	// default: no wait.
	Arrived func(ctx context.Context, sizeBytes int) error

	BatchBytes int // size at which a reply to Fetch is full; default 1 MiB

	Protocol Protocol // versions that other nodes may speak; default Current
	// monotonic time, to find slow calls; default: slow calls are not logged
	Now       func() time.Duration
	SlowAfter time.Duration // calls that take longer are logged; default 500ms
	Logger    *slog.Logger  // default discards
}

func (s Services) withDefaults() Services {
	if s.BatchBytes <= 0 {
		s.BatchBytes = fetchSizeBytesMax
	}
	s.Arrived = option.Admit(s.Arrived)
	s.Disks = cmp.Or[DiskComparer](s.Disks, unknownDisks{})
	if s.CheckServes == nil {
		s.CheckServes = func(context.Context, Purpose) error { return nil }
	}
	if s.DescribeDisk == nil {
		s.DescribeDisk = func() trust.PeerDisk { return trust.PeerDisk{} }
	}
	if s.Now == nil {
		s.Now = func() time.Duration { return 0 }
	}

	s.Protocol = cmp.Or(s.Protocol, CurrentProtocol)
	s.SlowAfter = cmp.Or(s.SlowAfter, 500*time.Millisecond)
	s.Logger = option.Logger(s.Logger)
	return s
}

// A Server implements the gRPC services of one node.
type Server struct {
	Services

	mu       sync.Mutex // guards closed, and handlers while they are 0; never held during a wait
	closed   bool
	handlers sync.WaitGroup

	draining          atomic.Bool
	drainableCalls    atomic.Int64  // calls that would be refused while draining
	generatedIDs      atomic.Uint64 // number of ids given to requests without one
	incompatibleCalls atomic.Uint64 // calls refused because of their protocol version
	logLimit          logLimiter
}

// NewServer returns a server. It serves nothing until Register.
func NewServer(s Services) *Server { return &Server{Services: s.withDefaults()} }

// Register adds all services to r.
func (s *Server) Register(r grpc.ServiceRegistrar) {
	s.RegisterServing(r)
	storepb.RegisterAdminServer(r, adminServer{s: s})
}

// RegisterServing adds the services for clients and other nodes to r: KV, Keys, Peer and PeerKeys.
func (s *Server) RegisterServing(r grpc.ServiceRegistrar) {
	s.registerClientServices(r)
	storepb.RegisterPeerServer(r, peerServer{s: s})
	storepb.RegisterPeerKeysServer(r, peerKeyListingServer{s: s})
}

// registerClientServices adds the services for clients to r.
func (s *Server) registerClientServices(r grpc.ServiceRegistrar) {
	storepb.RegisterKVServer(r, kvServer{s: s})
	storepb.RegisterKeysServer(r, keyListingServer{s: s})
}

// RegisterAdmin adds Admin to r, and also the services for clients, so that operators need only one
// address.
func (s *Server) RegisterAdmin(r grpc.ServiceRegistrar) {
	s.registerClientServices(r)
	storepb.RegisterAdminServer(r, adminServer{s: s})
}

// Close refuses further calls and waits until all handlers have ended. Close the coordinator
// before or at the same time, because handlers wait for it.
func (s *Server) Close() error {
	s.Refuse()
	s.handlers.Wait()
	return nil
}

// Refuse refuses further calls. It does not wait for running ones.
func (s *Server) Refuse() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
}

func (s *Server) beginCall() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return fmt.Errorf("node %s: %w", s.Self, store.ErrClosed)
	}
	s.handlers.Add(1)
	return nil
}

// runHandler runs a handler and encodes its error.
func runHandler[Reply any](s *Server, f func() (*Reply, error)) (*Reply, error) {
	if err := s.beginCall(); err != nil {
		return nil, rpc.Encode(err, "")
	}
	defer s.handlers.Done()

	reply, err := f()
	if err != nil {
		return nil, rpc.Encode(err, "")
	}
	return reply, nil
}

// kvServer implements the service for clients.
type kvServer struct {
	storepb.UnimplementedKVServer
	s *Server
}

func (k kvServer) Get(ctx context.Context, r *storepb.GetRequest) (*storepb.GetReply, error) {
	return handleCoordinatorCall(ctx, k.s, "get", func(ctx context.Context) (*storepb.GetReply, error) {
		res, err := k.s.Coordinator.Get(ctx, store.Key(r.GetKey()), rpc.ReadOptionsOf(r.GetOptions()))
		if err != nil {
			return nil, err
		}
		return rpc.GetReply(res), nil
	})
}

func (k kvServer) Put(ctx context.Context, r *storepb.PutRequest) (*storepb.PutReply, error) {
	return withOutcomeTrailer(ctx)(
		handleCoordinatorCall(ctx, k.s, "put", func(ctx context.Context) (*storepb.PutReply, error) {
			w, err := rpc.PutOf(r)
			return serveWrite(ctx, w, err, k.s.Coordinator.Write)
		}))
}

func (k kvServer) Delete(ctx context.Context, r *storepb.DeleteRequest) (*storepb.PutReply, error) {
	return withOutcomeTrailer(ctx)(
		handleCoordinatorCall(ctx, k.s, "delete", func(ctx context.Context) (*storepb.PutReply, error) {
			w, err := rpc.DeleteOf(r)
			return serveWrite(ctx, w, err, k.s.Coordinator.Write)
		}))
}

// withOutcomeTrailer adds the outcome of a failed write as a gRPC trailer. Calls that do not come
// through a gRPC server get no trailer.
func withOutcomeTrailer(ctx context.Context) func(*storepb.PutReply, error) (*storepb.PutReply, error) {
	return func(reply *storepb.PutReply, err error) (*storepb.PutReply, error) {
		if err != nil {
			outcome := store.OutcomeUnknown
			if store.Definite(rpc.Decode(err)) {
				outcome = store.OutcomeNotWritten
			}
			_ = grpc.SetTrailer(ctx, metadata.Pairs(rpc.TrailerOutcome, outcome.String()))
		}
		return reply, err
	}
}

// serveWrite serves a write, or returns decodeErr, the error from decoding its request.
func serveWrite(
	ctx context.Context,
	w store.Write,
	decodeErr error,
	serve func(context.Context, store.Write) (store.WriteResult, error),
) (*storepb.PutReply, error) {
	if decodeErr != nil {
		return nil, decodeErr
	}
	res, err := serve(ctx, w)
	if err != nil {
		return nil, err
	}
	return rpc.PutReply(res, w), nil
}

func (k kvServer) Ring(context.Context, *storepb.RingRequest) (*storepb.RingReply, error) {
	return runHandler(k.s, func() (*storepb.RingReply, error) {
		h := k.s.Placement.Now()
		if !h.Joined() {
			return nil, fmt.Errorf("%s has not joined a cluster: %w", k.s.Self, store.ErrNotMember)
		}

		l := h.Newest().Layout
		reply := &storepb.RingReply{Replicas: uint32(l.Replicas()), Digest: l.Digest(), Cluster: h.Cluster()}
		for _, m := range l.Members() {
			reply.Members = append(reply.Members, rpc.MemberToProto(m))
		}
		for _, m := range h.Members() {
			if !h.Stays(m.ID) {
				reply.Leaving = append(reply.Leaving, rpc.MemberToProto(m))
			}
		}

		for p := range l.Partitions() {
			reply.Partitions = append(reply.Partitions, &storepb.PreferenceList{
				Nodes: rpc.NamesToProto(l.PreferenceList(ring.Partition(p))),
			})
		}
		return reply, nil
	})
}
