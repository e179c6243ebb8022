package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/rpc"
	"cartwheel/store/storage"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

// A Detector knows which peers are up, and learns it from the results of calls.
type Detector interface {
	Up(n store.NodeID) bool
	Succeeded(n store.NodeID) // the peer answered, even with an error
	Failed(n store.NodeID)    // the peer did not answer
}

// A readOnlyDetector is a [Detector] that knows which of the peers that are down still answer
// reads, because only their disks have failed.
type readOnlyDetector interface {
	ReadOnly(n store.NodeID) // the peer answered that it accepts no writes
	Readable(n store.NodeID) bool
}

// A callKind says what a call needs of its receiver's disk.
type callKind bool

const (
	mayWrite  callKind = false
	onlyReads callKind = true
)

// A Dialer returns the connection to a node, always the same one for a node, or nil if there is no
// such node. It does not block: a connection connects when it is first used.
type Dialer func(store.NodeID) grpc.ClientConnInterface

// A Placement knows the layouts of the cluster.
type Placement interface{ Now() transition.History }

// A Joiner is a Placement that counts running operations, so that changes of the layout can wait
// for them.
type Joiner interface {
	Placement
	// Join begins to store data from another node. Call end when that is done or has failed.
	Join() (h transition.History, end func())
	// Write begins a write. Call end when all its work is done.
	Write() (h transition.History, end func())
}

// PeersOptions are the options of [Peers].
type PeersOptions struct {
	Self      store.NodeID
	Placement Placement
	Dial      Dialer
	Detector  Detector
	Disks     DiskComparer     // default none
	Silence   *UnansweredCalls // counts calls without an answer; default none
	// called when an answer shows that the other node knows a newer layout; must not block;
	// default none
	Behind  func(peer store.NodeID)
	Timeout time.Duration // limit for each call except Forward; default 1s
	// limit for Forward, in which the other node asks replicas; default 2s
	ForwardTimeout time.Duration
}

// FrequentMethods lists the methods that nodes call for every client request. Their calls are small
// and numerous.
var FrequentMethods = []string{
	storepb.Peer_ReplicaGet_FullMethodName,
	storepb.Peer_ReplicaMerge_FullMethodName, storepb.Peer_Forward_FullMethodName,
}

// Peers sends requests to other nodes. It sends none to nodes that are down or were removed; the
// error then wraps store.ErrDown. Reads also go to nodes that only accept no writes. Peers ignores
// the answer of a node that was removed meanwhile.
type Peers struct {
	opts PeersOptions
}

// NewPeers returns the client of one node for its peers.
func NewPeers(o PeersOptions) *Peers {
	o.Timeout = cmp.Or(o.Timeout, time.Second)
	o.ForwardTimeout = cmp.Or(o.ForwardTimeout, 2*time.Second)
	o.Disks = cmp.Or[DiskComparer](o.Disks, unknownDisks{})
	if o.Behind == nil {
		o.Behind = func(store.NodeID) {}
	}
	return &Peers{opts: o}
}

// Get returns what a node knows about a key, including the hints that it holds. If the node is
// refilling the key's partition, the error is a *storage.RefillError.
func (p *Peers) Get(ctx context.Context, at transition.Stamp, to store.NodeID, key store.Key) (version.Set, error) {
	return p.get(ctx, at, to, &storepb.ReplicaGetRequest{Key: []byte(key)})
}

// Recall is like Get, with the entries that were pruned from the vector.
func (p *Peers) Recall(ctx context.Context, at transition.Stamp, to store.NodeID, key store.Key) (version.Set, error) {
	return p.get(ctx, at, to, &storepb.ReplicaGetRequest{Key: []byte(key), Recall: true})
}

func (p *Peers) get(
	ctx context.Context, at transition.Stamp, to store.NodeID, r *storepb.ReplicaGetRequest,
) (set version.Set, err error) {
	var reply *storepb.ReplicaGetReply
	r.Stamp, r.AcceptsRefill = p.stampToProto(at), true
	_, r.FirstDisk = p.opts.Disks.DiskNumbers(to)
	ownDisk, refilledDisk := p.opts.Disks.DiskNumbers(p.opts.Self)
	err = p.read(ctx, to, func(ctx context.Context, c storepb.PeerClient) (err error) {
		if reply, err = c.ReplicaGet(ctx, r); err == nil {
			set, err = version.DecodeSet(reply.GetState())
		}
		return err
	})

	if d, ok := p.opts.Detector.(readOnlyDetector); ok && reply.GetReadOnly() {
		d.ReadOnly(to)
	}

	firstOwn := reply.GetFirstDisk()
	p.opts.Disks.CompareDisks(ctx, to, 0, firstOwn)

	switch refill := reply.GetRefill(); {
	case err != nil:
		return set, err
	case refill == nil && firstOwn != 0 && firstOwn != ownDisk && refilledDisk != ownDisk:
		// The read may have counted this node's new disk already, and must not complete a quorum
		// with it.
		part := p.opts.Placement.Now().Newest().Layout.Partition(store.Key(r.GetKey()))
		return version.Set{}, fmt.Errorf("%s: %w", p.opts.Self, &storage.RefillError{Partition: part, Set: set})
	case refill == nil:
		return set, nil
	case !refill.GetStale(): // only release 36a2983 answers while it is fenced
		return version.Set{}, fmt.Errorf("%s has fenced data: %w", to, store.ErrReadOnly)
	default:
		return version.Set{}, fmt.Errorf("%s: %w", to,
			&storage.RefillError{Partition: ring.Partition(refill.GetPartition()), Set: set})
	}
}

// Merge merges a set into a node's own record, or into the hint that the node holds for hintFor.
// When Merge returns, the result is on disk there.
func (p *Peers) Merge(
	ctx context.Context, at transition.Stamp, to store.NodeID, key store.Key, hintFor store.NodeID, s version.Set,
) error {
	return p.merge(ctx, at, to, &storepb.ReplicaMergeRequest{
		Key:   []byte(key),
		State: stateToProto(s), HintFor: string(hintFor),
	})
}

// Buffer is like Merge, but the result may not be on disk yet when it returns.
func (p *Peers) Buffer(
	ctx context.Context, at transition.Stamp, to store.NodeID, key store.Key, hintFor store.NodeID, s version.Set,
) error {
	return p.merge(ctx, at, to, &storepb.ReplicaMergeRequest{
		Key:   []byte(key),
		State: stateToProto(s), HintFor: string(hintFor), Buffered: true,
	})
}

func (p *Peers) merge(ctx context.Context, at transition.Stamp, to store.NodeID, r *storepb.ReplicaMergeRequest) error {
	r.Stamp = p.stampToProto(at)
	return p.call(ctx, to, p.opts.Timeout, func(ctx context.Context, c storepb.PeerClient) error {
		_, err := c.ReplicaMerge(ctx, r)
		return err
	})
}

// Forward asks another node to coordinate a write.
func (p *Peers) Forward(ctx context.Context, to store.NodeID, w store.Write) (res store.WriteResult, err error) {
	// If the client's own short deadline ends, the peer is not to blame. So turn the deadline into
	// a cancellation, which the detector does not count.
	fctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()

	written := false
	err = p.call(fctx, to, p.opts.ForwardTimeout, func(ctx context.Context, c storepb.PeerClient) error {
		r := &storepb.ForwardRequest{Stamp: p.stampToProto(p.opts.Placement.Now().Stamp())}
		if w.Tombstone {
			r.Write = &storepb.ForwardRequest_Delete{Delete: rpc.DeleteRequest(w)}
		} else {
			r.Write = &storepb.ForwardRequest_Put{Put: rpc.PutRequest(w)}
		}
		reply, err := c.Forward(ctx, r)
		if err != nil {
			return err
		}
		written = true
		res, err = rpc.WriteResult(reply, w.Value)
		return err
	})

	if err != nil && written {
		// The reply is damaged, or its sender has been removed. The error is not wrapped, because
		// it would pass for a refusal, see [store.Definite].
		return store.WriteResult{}, fmt.Errorf("reply: %v", err)
	}
	return res, err
}

func (p *Peers) stampToProto(at transition.Stamp) *storepb.Stamp {
	h := p.opts.Placement.Now()
	s := &storepb.Stamp{From: string(p.opts.Self), Version: at.Number, Id: at.ID, Swept: h.Swept()}
	if h.Joined() {
		s.Settled = h.Oldest().Number
	}
	return s
}

// call makes one call of the service Peer.
func (p *Peers) call(
	ctx context.Context, to store.NodeID, timeout time.Duration, f func(context.Context, storepb.PeerClient) error,
) error {
	return p.callAndNotifyDetector(ctx, to, mayWrite, timeout, withPeerClient(f))
}

// read is call for a method that only reads.
func (p *Peers) read(ctx context.Context, to store.NodeID, f func(context.Context, storepb.PeerClient) error) error {
	return p.callAndNotifyDetector(ctx, to, onlyReads, p.opts.Timeout, withPeerClient(f))
}

func withPeerClient(
	f func(context.Context, storepb.PeerClient) error,
) func(context.Context, grpc.ClientConnInterface) error {
	return func(ctx context.Context, conn grpc.ClientConnInterface) error {
		return f(ctx, storepb.NewPeerClient(conn))
	}
}

// callAndNotifyDetector makes one call and reports its result to the detector.
func (p *Peers) callAndNotifyDetector(
	ctx context.Context,
	to store.NodeID,
	kind callKind,
	timeout time.Duration,
	f func(context.Context, grpc.ClientConnInterface) error,
) error {
	conn, up := p.opts.Dial(to), p.opts.Detector.Up(to)
	disks, knowsDisks := p.opts.Detector.(readOnlyDetector)
	usable := up || kind == onlyReads && knowsDisks && disks.Readable(to)
	if conn == nil || p.opts.Placement.Now().Fenced(to) || !usable {
		return fmt.Errorf("%s: %w", to, store.ErrDown)
	}

	// most callers have set a deadline already
	if deadline, ok := ctx.Deadline(); !ok || time.Until(deadline) > timeout {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}

	if up {
		p.opts.Silence.beginCall(to)
	}

	err := f(ctx, conn)
	switch {
	case rpc.Canceled(err): // canceled by this side before the peer could answer
	case rpc.Unanswered(err), isUnusableReplicaError(err):
		if knowsDisks && errors.Is(rpc.Decode(err), store.ErrReadOnly) {
			disks.ReadOnly(to)
		} else {
			p.opts.Detector.Failed(to)
		}
		p.opts.Silence.Ended(to, false)
	case up: // a read does not show that a peer accepts writes again
		p.opts.Detector.Succeeded(to)
		p.opts.Silence.Ended(to, true)
	}

	if err == nil && p.opts.Placement.Now().Fenced(to) {
		return fmt.Errorf("%s was removed while it answered: %w", to, store.ErrWrongRing)
	}
	if err != nil {
		err = rpc.Decode(err)
		if errors.Is(err, store.ErrWrongRing) {
			p.opts.Behind(to)
		}
		return fmt.Errorf("%s: %w", to, err)
	}
	return nil
}

// isUnusableReplicaError reports whether the error says that the node cannot serve as a replica:
// its disk accepts no writes, it speaks another protocol version, or it is another node.
func isUnusableReplicaError(err error) bool {
	err = rpc.Decode(err)
	return (errors.Is(err, store.ErrReadOnly) || errors.Is(err, store.ErrProtocol) ||
		errors.Is(err, store.ErrElsewhere)) && !errors.Is(err, store.ErrNoQuorum)
}
