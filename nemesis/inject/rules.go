package inject

import (
	"bufio"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"cartwheel/harness"
	"cartwheel/nemesis/inject/shaper"
)

const (
	chainIn    = "CARTWHEEL-IN"
	chainOut   = "CARTWHEEL-OUT"
	chainQueue = "CARTWHEEL-QUEUE" // rules.sh says where each chain is hooked in
	probePort  = 9                 // the discard port; our rules drop probes after counting them

	markPrefix = "cartwheel/"
	adminMark  = "cartwheel/admin"
	jumpMark   = "cartwheel/jump" // of the rule that enters chainIn, see rules.sh
)

//go:embed rules.sh
var rulesScript string

// RemoveRulesScript returns a bash script that removes our rules from its network namespace. The
// script fails if any are left.
func RemoveRulesScript() string { return "set -- remove\n" + rulesScript }

func rulesCommand(args ...string) []string { return bashCommand(rulesScript, "rules.sh", args...) }

// installRules creates our chains with rules in them, and returns the iptables backend that works.
func installRules(ctx context.Context, run RunFunc, rules string) (backend string, err error) {
	out, err := run(ctx, rules, rulesCommand("install")...)
	return strings.TrimSpace(out), err
}

// A peer is another node as packet filter rules see it, at one of its addresses.
type peer struct {
	node    harness.NodeID
	address netip.Addr
	index   int // index of the address among the node's addresses
}

// mark names the peer in marks of rules.
func (p peer) mark() harness.NodeID { return nameWithAddressIndex(p.node, p.index) }

// prefix matches the peer's address. rules.sh tells the address family from its length.
func (p peer) prefix() netip.Prefix { return netip.PrefixFrom(p.address, p.address.BitLen()) }

// nameWithAddressIndex returns the name that marks use for a node's i-th address. The first address
// has no suffix.
func nameWithAddressIndex(name harness.NodeID, i int) harness.NodeID {
	if i == 0 {
		return name
	}
	return harness.NodeID(fmt.Sprintf("%s@%d", name, i+1))
}

// withoutAddressIndex undoes nameWithAddressIndex in a mark, so that the counters of a node's
// addresses add up.
func withoutAddressIndex(mark string) string {
	name, rest, numbered := strings.Cut(mark, "@")
	if !numbered {
		return mark
	}
	return name + strings.TrimLeft(rest, "0123456789")
}

// A rule is identified by its mark: a comment that names what it counts. Names of nodes and faults
// contain neither "/" nor "@" (see CheckName), so marks are unique.
func probeSentMark(to harness.NodeID) string   { return "cartwheel/sent/" + string(to) }
func probeSeenMark(from harness.NodeID) string { return "cartwheel/seen/" + string(from) }
func arrivedMark(from harness.NodeID) string   { return "cartwheel/arrived/" + string(from) }
func dropMark(from harness.NodeID) string      { return "cartwheel/drop/" + string(from) }
func loopMark(from harness.NodeID) string      { return "cartwheel/loop/" + string(from) }
func queueMark(from harness.NodeID) string     { return "cartwheel/queue/" + string(from) }
func lossMark(from harness.NodeID, fault string) string {
	return "cartwheel/loss/" + string(from) + "/" + fault
}

func cutMark(from harness.NodeID, fault, part string) string {
	return "cartwheel/cut/" + string(from) + "/" + fault + "/" + part
}

// cutRuleSuffixes name the two rules that count a partition's packets on a link. One rule cannot
// match "everything except UDP to the probe port", because iptables negates the protocol and the
// port separately.
var cutRuleSuffixes = []string{"rest", "udp"}

// A lossRule is a fault that drops some packets of a link.
type lossRule struct {
	fault string
	match string // iptables options that select the packets, see lossMatches
}

// linkFaults are the faults on the link from one peer.
type linkFaults struct {
	cuts   []string // faults that drop everything
	losses []lossRule
	queued bool // the remaining packets go to the shaper
}

// renderNodeRules writes all rules of a node. Faults are keyed by [remoteEnd].
func renderNodeRules(peers []peer, clients ClientPath, faults map[harness.NodeID]linkFaults) string {
	return renderInputRules(peers, faults) + renderSentProbeRules(peers) +
		renderClientRules(clients, faults[harness.Clients].cuts, faults[toClientsMarkName].cuts)
}

// renderInputRules writes the rules for incoming packets. For every peer, in this order:
//
//   - seen counts probes that reached the node, blocked or not;
//   - each fault that blocks the link counts what it discards, probes left out. The
//     counting rules have no target, so where faults overlap each has its own count;
//   - drop discards, if there was any fault;
//   - arrived counts probes that passed, and discards them, so that the later rules
//     cannot make a shaped link look like a blocked one;
//   - loop accepts the duplicates that the shaper injects through the loopback interface;
//   - each fault that loses packets counts those and discards them;
//   - queue, in a later chain, passes the packets that the node's firewall has accepted to the
//     shaper. If no shaper runs, it accepts them.
//
// So a probe is dropped by the same rule as the store's packets.
func renderInputRules(peers []peer, links map[harness.NodeID]linkFaults) string {
	var b strings.Builder
	for _, p := range peers {
		from := p.prefix()
		rule := func(format string, args ...any) {
			fmt.Fprintf(&b, "-A %s -s %s %s\n", chainIn, from, fmt.Sprintf(format, args...))
		}
		rule("-p udp -m udp --dport %d -m comment --comment %s", probePort, probeSeenMark(p.mark()))
		faults := slices.Sorted(slices.Values(links[p.node].cuts))
		for _, f := range faults {
			rule("! -p udp -m comment --comment %s", cutMark(p.mark(), f, cutRuleSuffixes[0]))
			rule("-p udp -m udp ! --dport %d -m comment --comment %s", probePort,
				cutMark(p.mark(), f, cutRuleSuffixes[1]))
		}

		if len(faults) > 0 {
			rule("-m comment --comment %s -j DROP", dropMark(p.mark()))
		}

		rule("-p udp -m udp --dport %d -m comment --comment %s -j DROP", probePort, arrivedMark(p.mark()))
		if links[p.node].queued {
			rule("-i lo -m comment --comment %s -j RETURN", loopMark(p.mark()))
		}

		for _, l := range links[p.node].losses {
			rule("%s -m comment --comment %s -j DROP", l.match, lossMark(p.mark(), l.fault))
		}
		if links[p.node].queued {
			fmt.Fprintf(&b, "-A %s -s %s ! -i lo -m comment --comment %s -j NFQUEUE "+
				"--queue-num %d --queue-bypass\n", chainQueue, from, queueMark(p.mark()), shaper.Queue)
		}
	}
	return b.String()
}

// renderExemptPorts writes rules that exempt TCP packets from and to the given ports from all
// faults.
func renderExemptPorts(ports []int) string {
	var b strings.Builder
	for _, port := range ports {
		for _, c := range []string{chainIn, chainOut, chainQueue} {
			for _, end := range []string{"sport", "dport"} {
				fmt.Fprintf(&b, "-A %s -p tcp -m tcp --%s %d -m comment "+
					"--comment cartwheel/spared/%[1]s/%s/%d -j RETURN\n", c, end, port)
			}
		}
	}
	return b.String()
}

// renderSentProbeRules writes the rules that count the probes which a node sends: a missing probe
// is evidence only if it was sent.
func renderSentProbeRules(peers []peer) string {
	var b strings.Builder
	for _, p := range peers {
		fmt.Fprintf(&b, "-A %s -d %s -p udp -m udp --dport %d -m comment --comment %s\n",
			chainOut, p.prefix(), probePort, probeSentMark(p.mark()))
	}
	return b.String()
}

// ErrRulesGone means that a node no longer has the rules it was given.
var ErrRulesGone = errors.New("the packet filter rules are gone")

// parseCounters reads the packet counts of our rules from the output of "iptables-save -c", keyed
// by mark. Counts for several addresses of one node are summed. It returns [ErrRulesGone] if the
// table of an address family lacks the jump to our chain, since our rules then have no effect.
func parseCounters(saved string) (map[string]uint64, error) {
	counts := map[string]uint64{}
	lines := bufio.NewScanner(strings.NewReader(saved))
	for lines.Scan() {
		fields := strings.Fields(lines.Text())
		i := slices.Index(fields, "--comment")
		if len(fields) == 0 || i < 0 || i+1 == len(fields) || !strings.HasPrefix(fields[0], "[") {
			continue
		}
		mark := strings.Trim(fields[i+1], `"`)
		if !strings.HasPrefix(mark, markPrefix) {
			continue
		}
		packets, _, ok := strings.Cut(strings.Trim(fields[0], "[]"), ":")
		n, err := strconv.ParseUint(packets, 10, 64)
		if !ok || err != nil {
			return nil, fmt.Errorf("counter of rule %s: %q", mark, fields[0])
		}
		counts[withoutAddressIndex(mark)] += n
	}

	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("saved rules: %w", err)
	}
	if strings.Count(saved, "-j "+chainIn) < max(1, strings.Count(saved, "*mangle")) {
		return nil, ErrRulesGone
	}
	return counts, nil
}

// CheckName returns an error unless a name is valid in a rule's comment and in a container's name.
func CheckName(what, name string) error {
	if name == "" || len(name) > 48 {
		return fmt.Errorf("%s %q: must have 1 to 48 characters", what, name)
	}
	for _, r := range name {
		if !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '-' || r == '_' || r == '.') {
			return fmt.Errorf("%s %q: only letters, digits, '-', '_' and '.'", what, name)
		}
	}
	if name[0] == '-' || name[0] == '_' || name[0] == '.' {
		return fmt.Errorf("%s %q: must begin with a letter or a digit", what, name)
	}
	return nil
}
