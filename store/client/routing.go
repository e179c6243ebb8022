package client

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"

	"cartwheel/store"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
	"cartwheel/store/transport/callstream"
	"cartwheel/store/version"
)

// A Routing selects whether the client or the server finds the nodes for a key (Dynamo paper,
// sections 4.5 and 6.4).
type Routing uint8

// Routings of a client.
const (
	// ServerDriven sends requests to any address, and the node there forwards them. Use it with a
	// load balancer, or if clients cannot reach all nodes.
	ServerDriven Routing = iota
	// ClientDriven fetches the layout from the cluster and sends requests directly to the nodes of
	// the key's preference list, which saves a hop. The client must be able to reach all nodes.
	ClientDriven
)

// Stats are counts since the client was created.
type Stats struct {
	Direct uint64 // requests sent to a node of the key's preference list
	// requests sent to a second or later node because the one before did not serve them
	Redirects uint64
	Refreshes uint64 // fetched layouts
	Hedged    uint64 // reads for which a second node was asked, too
	HedgeWins uint64 // those of them that the second node answered first
}

// Stats returns the counts.
func (c *Client) Stats() Stats {
	s := Stats{
		Direct: c.direct.Load(), Redirects: c.redirects.Load(), Hedged: c.hedges.Load(),
		HedgeWins: c.hedgeWins.Load(),
	}
	if c.router != nil {
		s.Refreshes = c.router.refreshes.Load()
	}
	return s
}

// An endpoint is a node to which a request can be sent.
type endpoint struct {
	id   store.NodeID // empty: the node at one of the client's addresses
	name string
	conn grpc.ClientConnInterface
}

// A routingInfo is what routing needs to know about a request.
type routingInfo struct {
	key  store.Key
	read bool
	// for writes: the replica that answered the preceding read fastest (paper, section 5)
	hint store.NodeID
}

// writeRoutingInfo reads from the context which node should coordinate the write.
func writeRoutingInfo(w writeRequest) routingInfo {
	token, err := version.DecodeToken(w.Key, w.Context)
	if err != nil { // the server reports the error
		return routingInfo{key: w.Key}
	}
	return routingInfo{key: w.Key, hint: token.Hint}
}

// route returns the nodes to try for a request, in order.
func (c *Client) route(r routingInfo) (endpoints []endpoint) {
	if c.router != nil && r.key != "" {
		endpoints = c.router.route(r)
	}
	if len(endpoints) > 0 {
		return endpoints
	}

	first := 0
	if !c.opts.InOrder {
		first = int((c.roundRobin.Add(1) - 1) % uint64(len(c.conns)))
	}

	for i := range c.conns {
		at := (first + i) % len(c.conns)
		e := endpoint{conn: c.conns[at]}
		if len(c.opts.Addresses) > 0 {
			e.name = c.opts.Addresses[at]
		}
		endpoints = append(endpoints, e)
	}

	slices.SortStableFunc(endpoints,
		func(a, b endpoint) int { return connFailureRank(a.conn) - connFailureRank(b.conn) })
	return endpoints
}

// randomizeFirstAddress picks a random address for the first request, so that short-lived programs
// do not all use the same node.
func (c *Client) randomizeFirstAddress() error {
	id, err := c.newWriteID()
	c.roundRobin.Store(uint64(binary.BigEndian.Uint32(id[:])))
	return err
}

// connFailureRank returns 1 if a connection could not be made, or 0. gRPC goes on trying in the
// background.
func connFailureRank(conn grpc.ClientConnInterface) int {
	if c, ok := conn.(interface{ GetState() connectivity.State }); ok && c.GetState() == connectivity.TransientFailure {
		return 1
	}
	return 0
}

// tryEndpoints tries the nodes in order. It moves to the next only if that cannot make a write take
// effect twice. If a node reports that the layout has changed, tryEndpoints first fetches the new
// one.
//
// A node that reaches no quorum may be partitioned from the others, so tryEndpoints tries one more
// node. It does not try a third, because the cause may be that too few nodes are up.
func (c *Client) tryEndpoints(
	ctx context.Context, r routingInfo, endpoints []endpoint, f func(context.Context, grpc.ClientConnInterface) error,
) error {
	var refusals error
	var tried []store.NodeID
	missedQuorums := 0
	for len(endpoints) > 0 {
		e := endpoints[0]
		endpoints = endpoints[1:]
		if e.id != "" {
			c.direct.Add(1)
		}
		if refusals != nil {
			c.redirects.Add(1)
		}

		err := rpc.Decode(f(ctx, rpc.WithHeaders(e.conn)))
		again := c.recordAndShouldTryNext(e, r, err)
		if isDefiniteQuorumFailure(r, err) {
			missedQuorums++
			again = missedQuorums == 1 && len(endpoints) > 0
		}
		if !again {
			return err
		}
		if e.name != "" {
			err = fmt.Errorf("%s: %w", e.name, err)
		}

		refusals = errors.Join(refusals, err)
		if ctx.Err() != nil {
			break
		}
		if tried = append(tried, e.id); e.id != "" && isStaleLayoutError(err) && c.router.refreshLayout(ctx) {
			endpoints = slices.DeleteFunc(c.route(r), func(e endpoint) bool {
				return slices.Contains(tried, e.id)
			})
		}
	}
	return refusals
}

// recordAndShouldTryNext records how a node has answered, and reports whether to try the next.
func (c *Client) recordAndShouldTryNext(e endpoint, r routingInfo, err error) (again bool) {
	if e.id == "" {
		return isRefusalOfOneNode(err)
	}

	silent := rpc.Unanswered(err)
	if !errors.Is(err, context.Canceled) { // a canceled call tells nothing about the node
		c.router.recordReachability(e.id, !silent)
	}
	return isRefusalOfOneNode(err) || r.read && silent // reads change nothing
}

// isDefiniteQuorumFailure reports whether the request reached no quorum and certainly had no
// effect.
func isDefiniteQuorumFailure(r routingInfo, err error) bool {
	return errors.Is(err, store.ErrNoQuorum) && (r.read || store.Definite(err))
}

// isRefusalOfOneNode reports whether a request had no effect, for a reason that need not apply to
// other nodes.
func isRefusalOfOneNode(err error) bool {
	return isStaleLayoutError(err) || store.Definite(err) && slices.ContainsFunc(
		[]error{store.ErrDown, store.ErrDraining, store.ErrClosed, store.ErrOverloaded, store.ErrReadOnly},
		func(refusal error) bool { return errors.Is(err, refusal) })
}

// isStaleLayoutError reports whether a node refused the request because the client's layout is
// outdated.
func isStaleLayoutError(err error) bool {
	return store.Definite(err) &&
		(errors.Is(err, store.ErrNotOwner) || errors.Is(err, store.ErrWrongRing) || errors.Is(err, store.ErrNotMember))
}

// callAnyNode makes one attempt at a request that has no key.
func (c *Client) callAnyNode(ctx context.Context, f func(context.Context, grpc.ClientConnInterface) error) error {
	return c.runWithTimeout(ctx, func(ctx context.Context) error {
		return c.tryEndpoints(ctx, routingInfo{}, c.route(routingInfo{}), f)
	})
}

// runWithTimeout runs a call with the client's timeout. Close waits for it.
func (c *Client) runWithTimeout(ctx context.Context, f func(context.Context) error) error {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return fmt.Errorf("client: %w", store.ErrClosed)
	}
	c.work.Add(1)
	c.mu.Unlock()
	defer c.work.Done()
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	return f(ctx)
}

// Layout maps keys to the nodes that serve them.
type Layout struct {
	Members    []store.Member
	Leaving    []store.Member   // nodes that a pending change removes; they may still have data
	Replicas   int              // N: the first N nodes of each preference list are owners
	Partitions [][]store.NodeID // preference lists, by partition
	Cluster    uint64           // the id of the cluster; 0 if the node does not tell
	Digest     uint64           // layouts with equal digests place every key alike
}

// Layout returns the current layout of the cluster.
func (c *Client) Layout(ctx context.Context) (l Layout, err error) {
	err = c.callAnyNode(ctx, func(ctx context.Context, conn grpc.ClientConnInterface) error {
		l, err = requestLayout(ctx, storepb.NewKVClient(conn))
		return err
	})
	if err != nil {
		return Layout{}, &Error{Op: "ring", Err: err, definite: true}
	}
	return l, nil
}

func requestLayout(ctx context.Context, kv storepb.KVClient) (Layout, error) {
	reply, err := kv.Ring(ctx, &storepb.RingRequest{})
	if err != nil {
		return Layout{}, err
	}
	return layoutFromProto(reply), nil
}

func layoutFromProto(r *storepb.RingReply) Layout {
	l := Layout{Replicas: int(r.GetReplicas()), Digest: r.GetDigest()}
	for _, m := range r.GetMembers() {
		l.Members = append(l.Members, rpc.MemberOf(m))
	}
	l.Cluster = r.GetCluster()
	for _, m := range r.GetLeaving() {
		l.Leaving = append(l.Leaving, rpc.MemberOf(m))
	}

	for _, p := range r.GetPartitions() {
		var list []store.NodeID
		for _, n := range p.GetNodes() {
			list = append(list, store.NodeID(n))
		}
		l.Partitions = append(l.Partitions, list)
	}
	return l
}

// connect returns the connection to a member, and a function that closes it.
func (o Options) connect(m store.Member) (grpc.ClientConnInterface, func() error, error) {
	if o.Connect != nil {
		conn, err := o.Connect(m)
		return conn, func() error { return nil }, err
	}
	conn, err := rpc.DialFromOutside(m.Address, o.DialOptions...)
	if err != nil {
		return nil, nil, err
	}
	calls := callstream.NewClient(callstream.ClientOptions{Conn: conn, Methods: []string{
		storepb.KV_Get_FullMethodName, storepb.KV_Put_FullMethodName,
		storepb.KV_Delete_FullMethodName,
	}})
	return calls, calls.Close, nil
}

const (
	// refreshTimeout limits how long a request waits for a new layout.
	refreshTimeout = time.Second
	// suspectProbeInterval is how often nodes that did not answer are probed.
	suspectProbeInterval = time.Second
	// refreshDelayAfterFailure is the time between a missing answer and the fetch of a new layout.
	refreshDelayAfterFailure = time.Millisecond
)
