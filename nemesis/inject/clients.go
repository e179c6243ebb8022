package inject

import (
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"cartwheel/harness"
)

// toClientsMarkName is the name that rule marks use for packets to clients. It cannot collide with
// a node, because node names have no slash.
const toClientsMarkName = harness.Clients + "/out"

// A ClientPath is how clients reach a node. Both directions are blocked in the node's own rules, by
// address and port, so the clients' machine is not touched.
type ClientPath struct {
	SourceAddrs []netip.Addr // the clients' source addresses, as the node sees them
	Port        int
	AdminPort   int // for the harness's own requests, which are never blocked; 0: none
}

// renderClientRules writes the rules for packets from and to clients; in and out are the faults
// that block each direction. The rules follow those of [renderInputRules]. An inbound probe is a
// TCP SYN, the only packet that the harness can send through a published port, so SYNs do not count
// as dropped. An outbound probe is a datagram to the gateway, which is counted before and after the
// blocking rule and then dropped. Replies from the admin port leave before the blocking rule.
func renderClientRules(c ClientPath, in, out []string) string {
	var b strings.Builder
	for i, g := range c.SourceAddrs {
		c.render(&b, g.String()+"/32",
			nameWithAddressIndex(harness.Clients, i), nameWithAddressIndex(toClientsMarkName, i), in, out)
	}
	return b.String()
}

// render writes the rules for one gateway. who and whoOut name its inbound and outbound traffic in
// rule marks.
func (c ClientPath) render(b *strings.Builder, gateway string, who, whoOut harness.NodeID, in, out []string) {
	rule := func(chain, mark, match, target string) {
		fmt.Fprintf(b, "-A %s %s -m comment --comment %s%s\n", chain, match, mark, target)
	}
	from := fmt.Sprintf("-s %s -p tcp -m tcp --dport %d", gateway, c.Port)
	attempt, others := from+" --tcp-flags FIN,SYN,RST,ACK SYN", from+" ! --tcp-flags FIN,SYN,RST,ACK SYN"
	rule(chainIn, probeSeenMark(who), attempt, "")
	for _, f := range in {
		rule(chainIn, cutMark(who, f, cutRuleSuffixes[0]), others, "")
	}
	if len(in) > 0 {
		rule(chainIn, dropMark(who), from, " -j DROP")
	}
	rule(chainIn, arrivedMark(who), attempt, "")

	probe := fmt.Sprintf("-d %s -p udp -m udp --dport %d", gateway, probePort)
	rule(chainOut, probeSeenMark(whoOut), probe, "")
	for _, f := range out {
		rule(chainOut, cutMark(whoOut, f, cutRuleSuffixes[0]),
			fmt.Sprintf("-d %s -p tcp -m tcp --sport %d", gateway, c.Port), "")
	}
	if len(out) > 0 && c.AdminPort != 0 {
		rule(chainOut, adminMark, fmt.Sprintf("-d %s -p tcp -m tcp --sport %d", gateway, c.AdminPort), " -j RETURN")
	}
	if len(out) > 0 {
		rule(chainOut, dropMark(whoOut), "-d "+gateway, " -j DROP")
	}
	rule(chainOut, arrivedMark(whoOut), probe, " -j DROP")
}

// filteringNode is the node whose rules apply to a link: the receiver, unless clients receive.
func filteringNode(l harness.Link) harness.NodeID {
	if l.To == harness.Clients {
		return l.From
	}
	return l.To
}

// filteringNodes lists the nodes whose rules apply to the links, sorted and each once.
func filteringNodes(links iter.Seq[harness.Link]) []harness.NodeID {
	set := map[harness.NodeID]bool{}
	for l := range links {
		set[filteringNode(l)] = true
	}
	return slices.Sorted(maps.Keys(set))
}

// remoteEnd returns the name that the rules of [filteringNode] use for the link's other end.
func remoteEnd(l harness.Link) harness.NodeID {
	if l.To == harness.Clients {
		return toClientsMarkName
	}
	return l.From
}
