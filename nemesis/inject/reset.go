package inject

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
)

// Connections are reset by "ss --kill", which prints only the sockets that it has closed (ss(8)).
// The socket's owner gets ECONNABORTED, and its peer an RST (tcp_abort in net/ipv4/tcp.c).

// CanResetConnections reports whether the kernel can close a process's socket, which needs
// CONFIG_INET_DIAG_DESTROY. It tries a UDP socket of its own, because bash cannot listen.
// The socket must then be gone: without sock_diag, ss lists /proc/net and closes nothing.
func CanResetConnections(ctx context.Context, run RunFunc) bool {
	const script = `exec 3<>/dev/udp/127.0.0.1/9 && ss -KHnu dst 127.0.0.1:9 &&
		[ -z "$(ss -Hnu dst 127.0.0.1:9)" ]`
	out, err := run(ctx, "", bashCommand(script, "reset")...)
	return err == nil && strings.Contains(out, "127.0.0.1:9")
}

// repeatResets repeats a fault's resets until ctx ends.
func (l *Links) repeatResets(ctx context.Context, sh packetFault) {
	for ctxtime.Sleep(ctx, sh.shape.Reset) {
		limited, cancel := context.WithTimeout(ctx, time.Minute)
		err := l.withLock(limited, func(s *nodeSet) error { return s.resetConnections(limited, sh) })
		cancel()
		if err != nil && ctx.Err() == nil {
			l.opts.Logger.Warn("connections were not reset", "err", err)
		}
	}
}

func (sh packetFault) stopResets() {
	if sh.stop != nil {
		sh.stop()
	}
}

// resetConnections closes the established TCP connections of each link at its receiver, and counts
// them. The caller holds the lock of Links.
func (s *nodeSet) resetConnections(ctx context.Context, sh packetFault) error {
	ids := sh.nodes()
	closed := make([][]harness.Link, len(ids))
	err := forEachNode(ids, func(i int, id harness.NodeID) (err error) {
		defer annotateError(&err, "reset connections of %s", id)

		var filter []string
		links := map[netip.Addr]harness.Link{}
		for link := range sh.links {
			if link.To != id || link.OfClients() || !s.hasBothEnds(link) {
				continue
			}
			for _, a := range s.locate(link.From).Addresses {
				if !a.IP.IsUnspecified() { // see [Node.markNamespaceLost]
					links[a.IP], filter = link, append(filter, "dst "+a.IP.String())
				}
			}
		}

		if len(filter) == 0 { // it would match every socket
			return nil
		}

		out, err := s.node(id).Shell.Run(ctx, "", "ss", "-KHnt", "state", "established",
			"( "+strings.Join(filter, " or ")+" )")
		for word := range strings.FieldsSeq(out) {
			end, _ := netip.ParseAddrPort(word) // other columns match no link
			if link, ok := links[end.Addr().Unmap()]; ok {
				closed[i] = append(closed[i], link)
			}
		}
		return err
	})

	for _, link := range slices.Concat(closed...) {
		sh.links[link]++
	}
	return err
}
