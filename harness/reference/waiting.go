package reference

import (
	"context"
	"errors"
	"slices"

	"cartwheel/harness"
	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/ring"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
	"cartwheel/store/transport"
)

// checkJoinUsesLatestAddress gossips to the first node twice as a new node, with a different
// address each time. A plan that joins the new node must use the later address. With credentials,
// the gossip must be denied, because the harness is not a node.
func (t *Target) checkJoinUsesLatestAddress(ctx context.Context, c harness.Cluster, n harness.NodeID) (err error) {
	if n != c.Nodes()[0] {
		return nil
	}

	conn, closer, err := dial(c, harnessClientNumber, n)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closer()) }()

	const id, last = "moved", "moved:2"
	peer := storepb.NewPeerClient(transport.WithProtocolHeaders(conn, transport.CurrentProtocol, "", 0))
	for _, address := range []string{"moved:1", last} {
		_, err := peer.Gossip(ctx, &storepb.GossipRequest{From: &storepb.Member{Id: id, Address: address}})
		if err = rpc.Decode(err); asRotator(c) != nil {
			t.expectContract(n, errors.Is(err, store.ErrDenied), "it lets an operator gossip: %v", err)
			return nil
		} else if err != nil {
			return err
		}
	}

	a := client.NewAdmin(conn)
	if _, err := a.Abort(ctx, 0); err != nil && !isUnexpectedError(err) { // a plan may be left over
		return err
	}

	plan, err := a.Stage(ctx, client.Wish{Kind: client.WishJoin, Node: id})
	t.expectContract(n, slices.ContainsFunc(plan.Shares, func(s ring.Share) bool {
		return s.ID == id && s.Address == last
	}), "it does not join a node at the address that it gave last: %+v, %v", plan.Shares, err)
	if err != nil {
		return nil // expectContract has recorded the error
	}
	_, err = a.Abort(ctx, 0)
	return err
}
