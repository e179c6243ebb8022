package client

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

// Types of the Admin service.
type (
	// Copy is what one node stores for a key.
	Copy = admin.Copy
	// Status is the state of a node and its view of other nodes.
	Status = admin.Status
	// PeerStatus is a node's view of another node.
	PeerStatus = admin.PeerStatus
	// TreeReport describes the hash trees of a node.
	TreeReport = admin.TreeReport
	// Drain is the progress of draining a node.
	Drain = admin.Drain
	// HintStat counts the hints for one owner.
	HintStat = admin.HintStat
)

// An Admin asks one node about its own data and state. The node does not ask others.
type Admin struct {
	conn    grpc.ClientConnInterface
	timeout time.Duration
	close   func() error
}

// DialAdmin returns an Admin for the node at host:port. It does not wait for the connection.
func DialAdmin(address string, o Options) (*Admin, error) {
	conn, err := rpc.DialFromOutside(address, o.DialOptions...)
	if err != nil {
		return nil, err
	}
	return &Admin{conn: conn, timeout: o.withDefaults().Timeout, close: conn.Close}, nil
}

// NewAdmin returns an Admin that uses an existing connection.
func NewAdmin(conn grpc.ClientConnInterface) *Admin {
	return &Admin{conn: conn, timeout: Options{}.withDefaults().Timeout, close: func() error { return nil }}
}

// Close closes the connection if DialAdmin created it.
func (a *Admin) Close() error { return a.close() }

// ReadReplica returns the node's own record of a key, and the owners for which the node has hints
// of the key.
func (a *Admin) ReadReplica(ctx context.Context, key store.Key) (Copy, error) {
	r := &storepb.ReadReplicaRequest{Key: []byte(key)}
	reply, err := callAdmin(ctx, a, "read replica", storepb.AdminClient.ReadReplica, r)
	if e, failed := errors.AsType[*Error](err); failed {
		e.Key = key
		return Copy{}, e
	}
	return rpc.CopyOf(reply)
}

// HintStats returns the number of hints on the node, by owner.
func (a *Admin) HintStats(ctx context.Context) ([]HintStat, error) {
	reply, err := callAdmin(ctx, a, "hint stats", storepb.AdminClient.HintStats, &storepb.HintStatsRequest{})
	return rpc.HintStatsOf(reply), err
}

// Trees describes the node's hash trees. With check, the node first compares them with its
// records. That reads all its data, so use a long timeout.
func (a *Admin) Trees(ctx context.Context, check bool) (TreeReport, error) {
	reply, err := callAdmin(ctx, a, "trees", storepb.AdminClient.Trees, &storepb.TreesRequest{Check: check})
	if err != nil {
		return TreeReport{}, err
	}
	return rpc.TreeReportOf(reply)
}

// Status returns the state of the node.
func (a *Admin) Status(ctx context.Context) (Status, error) {
	reply, err := callAdmin(ctx, a, "status", storepb.AdminClient.Status, &storepb.StatusRequest{})
	if err != nil {
		return Status{}, err
	}
	return rpc.StatusOf(reply), nil
}

// Drain makes the node reject new client requests; it still serves as a replica. With undo it
// accepts them again. Drain does not wait for requests in flight; call it again to see how many
// are left.
func (a *Admin) Drain(ctx context.Context, undo bool) (Drain, error) {
	reply, err := callAdmin(ctx, a, "drain", storepb.AdminClient.Drain, &storepb.DrainRequest{Undo: undo})
	return rpc.DrainOf(reply), errorOfChange(err)
}

// Ring returns the layout that the node uses.
func (a *Admin) Ring(ctx context.Context) (Layout, error) {
	ctx, cancel := context.WithTimeout(ctx, a.timeout)
	defer cancel()
	reply, err := storepb.NewKVClient(a.conn).Ring(ctx, &storepb.RingRequest{})
	if err != nil {
		return Layout{}, &Error{Op: "ring", Err: rpc.Decode(err), definite: true}
	}
	return layoutFromProto(reply), nil
}

// callAdmin calls a method of the Admin service. Its error is a definite *Error for op.
func callAdmin[Request, Reply any](
	ctx context.Context,
	a *Admin,
	op string,
	method func(storepb.AdminClient, context.Context, Request, ...grpc.CallOption) (*Reply, error),
	request Request,
) (*Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, a.timeout)
	defer cancel()

	reply, err := method(storepb.NewAdminClient(a.conn), ctx, request)
	if err != nil {
		return nil, &Error{Op: op, Err: rpc.Decode(err), definite: true}
	}
	return reply, nil
}

// errorOfChange completes an error of callAdmin for a method that changes the node. That may have
// happened unless the node has refused.
func errorOfChange(err error) error {
	if e, failed := errors.AsType[*Error](err); failed {
		e.definite = store.Definite(e.Err)
	}
	return err
}

// IsUnreachable reports whether a call failed because no node answered, rather than with an error
// from a node.
func IsUnreachable(err error) bool {
	return errors.Is(err, store.ErrDown) || errors.Is(err, context.DeadlineExceeded)
}
