package transport

import (
	"context"
	"fmt"
	"hash/crc32"
	"strconv"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"cartwheel/store"
	"cartwheel/store/rpc"
)

// Headers of calls.
const (
	// between nodes: protocol versions of the caller, for example "1-2"
	headerProtocol = "cartwheel-protocol"
	// between nodes: id of the node that the call is for; another node may have its address by now
	headerCalled = "cartwheel-node-bin"
	// between nodes: id of the caller's cluster, in hexadecimal
	headerCluster = "cartwheel-cluster"
)

// A Protocol is a range of versions of the protocol between nodes. Each release speaks its own
// version and the one before, so that the nodes of a cluster can be upgraded one at a time.
type Protocol struct{ Min, Max int }

// CurrentProtocol has the versions that this release speaks.
var CurrentProtocol = Protocol{Min: 1, Max: 1}

// firstProtocol is the protocol of nodes that send no version header.
var firstProtocol = Protocol{Min: 1, Max: 1}

// Overlaps reports whether p and q have a common version.
func (p Protocol) Overlaps(q Protocol) bool { return p.Min <= q.Max && q.Min <= p.Max }

// String returns the versions as "1-2".
func (p Protocol) String() string { return strconv.Itoa(p.Min) + "-" + strconv.Itoa(p.Max) }

// parseProtocol parses the result of String.
func parseProtocol(text string) (p Protocol, err error) {
	if _, err = fmt.Sscanf(text, "%d-%d", &p.Min, &p.Max); err != nil || p.Min < 1 ||
		p.Max < p.Min || p.String() != text {
		return Protocol{}, fmt.Errorf("versions %q of the protocol between nodes, want a range such as 1-2: %w",
			text, store.ErrProtocol)
	}
	return p, nil
}

// checkCompatible returns an error if this node and the caller have no protocol version in common.
func (p Protocol) checkCompatible(ctx context.Context, self store.NodeID) error {
	theirs := firstProtocol
	if header := metadata.ValueFromIncomingContext(ctx, headerProtocol); len(header) == 1 &&
		header[0] != theirs.String() {
		var err error
		if theirs, err = parseProtocol(header[0]); err != nil {
			return err
		}
	}
	if p.Overlaps(theirs) {
		return nil
	}

	older := "the caller"
	if p.Max < theirs.Min {
		older = string(self)
	}

	return fmt.Errorf(
		"%s speaks versions %v of the protocol between nodes, the caller %v: upgrade %s, one release at a time: %w",
		self, p, theirs, older, store.ErrProtocol)
}

// checkTarget returns an error if a call is meant for another node, or comes from another cluster.
// A member that has lost its disk restarts with a new id at the same address. If it answered for
// the old member, writes that the old member had acknowledged would seem to be missing.
func checkTarget(ctx context.Context, self store.NodeID, cluster uint64) error {
	if called := metadata.ValueFromIncomingContext(ctx, headerCalled); len(called) == 1 && called[0] != string(self) {
		return fmt.Errorf("a call for %s has reached %s, check the addresses: %w", called[0], self, store.ErrElsewhere)
	}

	theirs := metadata.ValueFromIncomingContext(ctx, headerCluster)
	if len(theirs) == 1 && cluster != 0 && theirs[0] != strconv.FormatUint(cluster, 16) {
		return fmt.Errorf("%s belongs to another cluster than the caller: %w", self, store.ErrElsewhere)
	}
	return nil
}

// WithProtocolHeaders returns a connection that adds headers to its calls: the caller's protocol
// versions, the id of the request, and the node and the cluster that they are for (empty and 0:
// any). If conn is nil it returns nil.
func WithProtocolHeaders(
	conn grpc.ClientConnInterface, p Protocol, to store.NodeID, cluster uint64,
) grpc.ClientConnInterface {
	if conn == nil {
		return nil
	}
	headers := []string{headerProtocol, p.String()}
	if to != "" {
		headers = append(headers, headerCalled, string(to))
	}
	if cluster != 0 {
		headers = append(headers, headerCluster, strconv.FormatUint(cluster, 16))
	}
	return rpc.WithHeaders(conn, headers...)
}

// incomingRequestID returns the request id of a call, or "" if it has none or an invalid one.
func incomingRequestID(ctx context.Context) string {
	if id := store.RequestOf(ctx); id != "" { // set by package callstream
		return id
	}
	if ids := metadata.ValueFromIncomingContext(ctx, rpc.HeaderRequest); len(ids) == 1 && store.IsRequestID(ids[0]) {
		return ids[0]
	}
	return ""
}

// generateRequestID returns an id for the n-th request that arrived at a node without one. If the
// node's id has characters that request ids may not have, it uses a hash.
func generateRequestID(node store.NodeID, n uint64) string {
	if id := fmt.Sprintf("%s-%d", node, n); store.IsRequestID(id) {
		return id
	}
	return fmt.Sprintf("%08x-%d", crc32.ChecksumIEEE([]byte(node)), n)
}
