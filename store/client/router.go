package client

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc"

	"cartwheel/internal/ctxtime"
	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

// A router knows the current layout and which nodes answer. It fetches the layout at intervals,
// and at once when a request shows that it is outdated. Until it has a layout, the client leaves
// routing to the servers.
type router struct {
	opts      Options
	seeds     []grpc.ClientConnInterface
	refreshes atomic.Uint64
	work      sync.WaitGroup
	cancel    context.CancelFunc
	fetching  *semaphore.Weighted // held during a fetch
	wake      chan struct{}

	mu       sync.Mutex // guards the fields below; never held during a wait
	layout   Layout
	fetches  uint64 // number of layouts fetched
	members  map[store.NodeID]*memberConn
	suspects []store.NodeID // sorted; nodes that did not answer, which are asked last
	// connections to former members; closed at the end, because calls may still use them
	retired []func() error
}

// A memberConn is the connection to a member.
type memberConn struct {
	store.Member
	conn  grpc.ClientConnInterface
	close func() error
}

func startRouter(o Options, seeds []grpc.ClientConnInterface) *router {
	r := &router{
		opts: o, seeds: seeds, fetching: semaphore.NewWeighted(1), wake: make(chan struct{}, 1),
		members: map[store.NodeID]*memberConn{},
	}
	var ctx context.Context
	ctx, r.cancel = context.WithCancel(context.Background())
	r.work.Go(func() { r.refreshLoop(ctx) })
	return r
}

// Close stops the background loop and closes the connections to members.
func (r *router) Close() (err error) {
	r.cancel()
	r.work.Wait()
	r.mu.Lock()
	closers := r.retired
	for _, id := range slices.Sorted(maps.Keys(r.members)) {
		closers = append(closers, r.members[id].close)
	}
	r.retired, r.members = nil, map[store.NodeID]*memberConn{}
	r.mu.Unlock()
	for _, c := range closers {
		err = errors.Join(err, c())
	}
	return err
}

// refreshLoop refreshes the layout periodically and, more often, probes the nodes that did not
// answer.
func (r *router) refreshLoop(ctx context.Context) {
	due := time.NewTimer(r.opts.RefreshInterval)
	defer due.Stop()

	for outdated := true; ctx.Err() == nil; {
		select {
		case <-due.C:
			outdated = true
		default:
		}

		if outdated {
			due.Reset(r.opts.RefreshInterval)
			outdated = !r.refreshLayout(ctx)
		}
		r.probeSuspects(ctx)

		// Use no ticker: after a slow probe, both a tick and a wake-up could be ready, and select
		// would choose at random.
		select {
		case <-ctx.Done():
			return
		case <-time.After(min(suspectProbeInterval, r.opts.RefreshInterval)):
		case <-r.wake:
			// Other requests may fail at the same time. Pause, so that one fetch serves them all
			// and none is sent if the client is being closed.
			if !ctxtime.Sleep(ctx, refreshDelayAfterFailure) {
				return
			}
			outdated = true
		}
	}
}

// probeSuspects asks the suspects whether they are up again.
func (r *router) probeSuspects(ctx context.Context) {
	r.mu.Lock()
	var asked []memberConn
	for _, id := range r.suspects {
		if m := r.members[id]; m != nil {
			asked = append(asked, *m)
		}
	}
	r.mu.Unlock()

	for _, m := range asked {
		if ctx.Err() != nil {
			return
		}
		if _, err := r.fetchLayout(ctx, m.conn); err == nil {
			r.recordReachability(m.ID, true)
		}
	}
}

func (r *router) fetchLayout(ctx context.Context, conn grpc.ClientConnInterface) (Layout, error) {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	// Send the request id, if there is one, so that a fetch for a request can be distinguished
	// from a probe.
	return requestLayout(ctx, storepb.NewKVClient(rpc.WithHeaders(conn)))
}

// refreshLayout fetches the layout from the first node that answers. It reports whether the layout
// was fetched after the call began.
func (r *router) refreshLayout(ctx context.Context) bool {
	r.mu.Lock()
	before := r.fetches
	r.mu.Unlock()

	if r.fetching.Acquire(ctx, 1) != nil {
		return false
	}
	defer r.fetching.Release(1)

	r.mu.Lock()
	// One completed fetch is not enough, because it may have been answered before this call.
	fresh := r.fetches > before+1
	conns := slices.Clone(r.seeds)
	for _, id := range slices.Sorted(maps.Keys(r.members)) {
		if !slices.Contains(r.suspects, id) {
			conns = append(conns, r.members[id].conn)
		}
	}
	r.mu.Unlock()

	if fresh {
		return true
	}

	for _, conn := range conns {
		l, err := r.fetchLayout(ctx, conn)
		if err == nil && len(l.Partitions) > 0 {
			r.setLayout(l)
			return true
		}
		if ctx.Err() != nil {
			break
		}
	}
	return false
}

func (r *router) setLayout(l Layout) {
	r.refreshes.Add(1)
	r.mu.Lock()
	defer r.mu.Unlock()

	r.fetches++
	r.layout = l
	was := r.members
	r.members = map[store.NodeID]*memberConn{}
	for _, m := range l.Members {
		if old := was[m.ID]; old != nil && old.Member == m {
			r.members[m.ID] = old
			delete(was, m.ID)
			continue
		}
		// does not block: a connection is opened when it is first used
		conn, close, err := r.opts.connect(m)
		if err != nil {
			continue // invalid address: other nodes pass requests on to this one
		}
		r.members[m.ID] = &memberConn{Member: m, conn: conn, close: close}
	}

	for _, id := range slices.Sorted(maps.Keys(was)) {
		r.retired = append(r.retired, was[id].close)
	}
	r.suspects = slices.DeleteFunc(r.suspects, func(id store.NodeID) bool { return r.members[id] == nil })
}

// recordReachability records whether a node has answered.
func (r *router) recordReachability(id store.NodeID, answered bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	at, suspect := slices.BinarySearch(r.suspects, id)
	switch {
	case answered && suspect:
		r.suspects = slices.Delete(r.suspects, at, at+1)
	case !answered && !suspect:
		r.suspects = slices.Insert(r.suspects, at, id)
		select {
		case r.wake <- struct{}{}: // the node may have left the cluster
		default:
		}
	}
}

// route returns the nodes of the key's preference list, or none if there is no layout yet.
func (r *router) route(ri routingInfo) (endpoints []endpoint) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.layout.Partitions) == 0 {
		return nil
	}
	list := r.layout.Partitions[ring.PartitionOf(ri.key, len(r.layout.Partitions))]
	for _, id := range orderCandidates(list, min(r.layout.Replicas, len(list)), ri.hint, r.suspects) {
		if m := r.members[id]; m != nil {
			endpoints = append(endpoints, endpoint{id: id, name: string(id), conn: m.conn})
		}
	}
	return endpoints
}

// orderCandidates sorts a preference list with n owners: the owner that was fastest comes first,
// and nodes that did not answer come last.
func orderCandidates(list []store.NodeID, n int, hint store.NodeID, suspects []store.NodeID) []store.NodeID {
	out := slices.Clone(list)
	rank := func(id store.NodeID) (place int) {
		if i := slices.Index(list[:n], id); i < 0 || id != hint {
			place = 1
		}
		if _, suspect := slices.BinarySearch(suspects, id); suspect {
			place += 2
		}
		return place
	}
	slices.SortStableFunc(out, func(a, b store.NodeID) int { return rank(a) - rank(b) })
	return out
}
