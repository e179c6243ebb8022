package machine

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"time"
)

// hostLookupTimeout is the timeout for resolving one member's host name.
const hostLookupTimeout = time.Second

// A Share limits this process to its share of the CPUs when several cluster members run on one
// machine. Otherwise their idle threads spin on CPUs that the other nodes need.
type Share struct {
	addressUpdates chan []string // the newest addresses that Keep has not seen
}

// NewShare returns a share that does nothing until [Share.Keep] runs.
func NewShare() *Share { return &Share{addressUpdates: make(chan []string, 1)} }

// SetMembers sets the addresses of all members, as host:port. It does not block.
func (s *Share) SetMembers(addresses []string) {
	for {
		select {
		case s.addressUpdates <- addresses:
			return
		case <-s.addressUpdates: // discard the previous list
		}
	}
}

// Keep sets GOMAXPROCS whenever the number of members on this machine changes, until ctx ends.
func (s *Share) Keep(ctx context.Context, log *slog.Logger) {
	var known []string
	for nodes := 1; ; {
		select {
		case <-ctx.Done():
			return
		case addresses := <-s.addressUpdates:
			if slices.Equal(addresses, known) {
				continue
			}
			known = addresses
		}
		if now := max(1, countLocalAddresses(ctx, known)); now != nodes && ctx.Err() == nil {
			nodes = now
			applyCPUShare(nodes, log)
		}
	}
}

// applyCPUShare sets GOMAXPROCS and the scheduling policy for a machine that runs this many nodes.
func applyCPUShare(nodes int, log *slog.Logger) {
	runtime.SetDefaultGOMAXPROCS() // the default respects a container's CPU quota
	if nodes > 1 {
		runtime.GOMAXPROCS(processorsPerNode(runtime.NumCPU(), runtime.GOMAXPROCS(0), nodes))
	}
	log.Info("shared the processors", "nodes_on_machine", nodes, "processors", runtime.GOMAXPROCS(0))
	if err := setBatchScheduling(nodes > runtime.NumCPU()); err != nil {
		log.Debug("kept the scheduling policy", "err", err)
	}
}

// processorsPerNode returns how many of a machine's processors one of its nodes uses.
func processorsPerNode(processors, quota, nodes int) int {
	return min(quota, (processors+nodes-1)/nodes)
}

// countLocalAddresses counts the addresses that resolve to this machine. It skips names that do not
// resolve.
func countLocalAddresses(ctx context.Context, addresses []string) (n int) {
	own := map[netip.Addr]bool{}
	interfaces, _ := net.InterfaceAddrs() // without them, loopback still counts
	for _, a := range interfaces {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			own[p.Addr()] = true
		}
	}

	for _, address := range addresses {
		host, _, _ := net.SplitHostPort(address)
		lookup, cancel := context.WithTimeout(ctx, hostLookupTimeout)
		ips, _ := net.DefaultResolver.LookupNetIP(lookup, "ip", host)
		cancel()
		if slices.ContainsFunc(ips, func(ip netip.Addr) bool {
			return ip.IsLoopback() || own[ip.Unmap().WithZone("")]
		}) {
			n++
		}
	}
	return n
}
