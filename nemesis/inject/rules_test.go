package inject

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
	"pgregory.net/rapid"

	"cartwheel/harness"
)

var somePeers = []peer{
	{node: "n1", address: netip.MustParseAddr("10.213.0.11")},
	{node: "n2", address: netip.MustParseAddr("10.213.0.12")},
	{node: "n3", address: netip.MustParseAddr("10.213.0.13")},
}

// A packet has the fields that the rules match on.
type packet struct {
	from  netip.Addr
	udp   bool
	dport int

	loop    bool // it arrives through the loopback interface
	unlucky bool // every random rule matches it
}

// fakeIptables is a minimal model of iptables. It applies rendered rules to one packet at a time,
// and supports only the options that they use.
type fakeIptables struct {
	queued bool // the last packet was queued
	rules  []string
	counts map[string]uint64
}

func newFakeIptables(text string) *fakeIptables {
	return &fakeIptables{rules: strings.Split(strings.TrimSpace(text), "\n"), counts: map[string]uint64{}}
}

// accepts reports whether the packet gets through.
func (f *fakeIptables) accepts(p packet) bool {
	f.queued = false
	for _, rule := range f.rules {
		words, matches, mark, target := strings.Fields(rule), true, "", ""
		for i := 0; i < len(words); i++ {
			not := words[i] == "!"
			if not {
				i++
			}

			i++ // every word here takes an argument
			switch words[i-1] {
			case "-A", "-m", "--mode", "--queue-num":
			case "--queue-bypass":
				i--
			case "-i":
				matches = matches && p.loop != not
			case "--probability":
				matches = matches && p.unlucky
			case "-s":
				matches = matches && netip.MustParsePrefix(words[i]).Contains(p.from)
			case "-p":
				matches = matches && p.udp == (words[i] == "udp") != not
			case "--dport":
				matches = matches && (fmt.Sprint(p.dport) == words[i]) != not
			case "--comment":
				mark = words[i]
			case "-j":
				target = words[i]
			default:
				panic("unsupported iptables option: " + words[i-1])
			}
		}

		if matches {
			f.counts[mark]++
			switch target {
			case "DROP":
				return false
			case "RETURN":
				return true
			case "NFQUEUE":
				f.queued = true
				return true
			}
		}
	}
	return true
}

func TestScriptRules(t *testing.T) {
	datadriven.RunTest(t, "testdata/rules.txt", func(t *testing.T, d *datadriven.TestData) string {
		links := map[harness.NodeID]linkFaults{}
		for _, a := range d.CmdArgs {
			for _, v := range a.Vals {
				from := harness.NodeID(v)
				l := links[from]
				if fault, lossy := strings.CutSuffix(a.Key, "-loses"); lossy {
					l.losses = append(l.losses, lossRule{fault, lossMatches(harness.Shape{Loss: 0.25})[0]})
				} else if a.Key == "queue" {
					l.queued = true
				} else {
					l.cuts = append(l.cuts, a.Key)
				}
				links[from] = l
			}
		}

		if d.Cmd == "clients" {
			admin := 0
			d.MaybeScanArgs(t, "admin", &admin)
			return renderClientRules(ClientPath{[]netip.Addr{netip.MustParseAddr("10.213.0.1")}, 7000, admin},
				links["requests"].cuts, links["answers"].cuts)
		}

		text := renderInputRules(somePeers, links)
		if d.Cmd == "rules" {
			return text
		}

		f := newFakeIptables(text)
		var out strings.Builder
		for line := range strings.Lines(d.Input) {
			words := strings.Fields(line)
			from, kind := words[0], words[1]
			i := slices.IndexFunc(somePeers, func(p peer) bool { return string(p.node) == from })
			p := packet{
				from: netip.MustParseAddr("10.213.0.1"),
				loop: slices.Contains(words, "copy"), unlucky: slices.Contains(words, "unlucky"),
			}
			if i >= 0 {
				p.from = somePeers[i].address
			}

			switch kind {
			case "probe":
				p.udp, p.dport = true, probePort
			case "udp":
				p.udp, p.dport = true, 53
			}

			clear(f.counts)
			verdict := "is discarded"
			if f.accepts(p) {
				verdict = map[bool]string{true: "is queued", false: "passes"}[f.queued]
			}

			fmt.Fprintf(&out, "%-6s %-5s %s", from, strings.Join(words[1:], " "), verdict)
			for i, m := range slices.Sorted(maps.Keys(f.counts)) {
				fmt.Fprintf(&out, "%s %s",
					map[bool]string{true: ":", false: ","}[i == 0], strings.TrimPrefix(m, "cartwheel/"))
			}
			out.WriteByte('\n')
		}
		return out.String()
	})
}

func TestRulesImplementTheFaults(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		links, faults := map[harness.NodeID]linkFaults{}, []string{"f1", "f2", "f3"}
		for _, p := range somePeers {
			d := linkFaults{queued: rapid.Bool().Draw(t, string(p.node)+" queued")}
			for _, f := range faults {
				if rapid.Bool().Draw(t, string(p.node)+" cut by "+f) {
					d.cuts = append(d.cuts, f)
				}
				if rapid.Bool().Draw(t, string(p.node)+" loses by "+f) {
					d.losses = append(d.losses, lossRule{f, lossMatches(harness.Shape{Loss: 0.5})[0]})
				}
			}
			links[p.node] = d
		}

		f := newFakeIptables(renderInputRules(somePeers, links))
		want := map[string]uint64{}
		for range rapid.IntRange(0, 30).Draw(t, "packets") {
			p := rapid.SampledFrom(somePeers).Draw(t, "from")
			sent := packet{
				from: p.address, udp: rapid.Bool().Draw(t, "udp"),
				dport: rapid.SampledFrom([]int{probePort, 7000}).Draw(t, "port"),
			}

			sent.loop, sent.unlucky = rapid.Bool().Draw(t, "copy"), rapid.Bool().Draw(t, "unlucky")
			l := links[p.node]
			probe, cut := sent.udp && sent.dport == probePort, len(l.cuts) > 0
			copied := l.queued && sent.loop
			lost := sent.unlucky && len(l.losses) > 0 && !copied
			if got, want := f.accepts(sent), !probe && !cut && !lost; got != want {
				t.Fatalf("%+v under %+v passes: got %v, want %v", sent, l, got, want)
			}

			if want := !probe && !cut && !lost && l.queued && !copied; f.queued != want {
				t.Fatalf("%+v under %+v is queued: got %v, want %v", sent, l, f.queued, want)
			}
			if !probe && !cut && lost {
				want[lossMark(p.node, l.losses[0].fault)]++
			}
			if probe {
				want[probeSeenMark(p.node)]++
			}

			if probe && !cut {
				want[arrivedMark(p.node)]++
			}
			if cut && !probe {
				for _, fault := range l.cuts {
					want[fault]++
				}
			}
		}

		got := map[string]uint64{}
		for mark, n := range f.counts {
			switch parts := strings.Split(mark, "/"); parts[1] {
			case "cut":
				got[parts[3]] += n
			case "seen", "arrived", "loss":
				got[mark] = n
			}
		}

		if !maps.Equal(got, want) {
			t.Fatalf("counts under %+v: got %v, want %v", links, got, want)
		}
	})
}

func TestParseCounters(t *testing.T) {
	const head = "# Generated by iptables-nft-save v1.8.9 (nf_tables)\n*mangle\n:INPUT ACCEPT [7:420]\n:CARTWHEEL-IN - [0:0]\n"
	const jump = "[7:420] -A INPUT -m comment --comment \"cartwheel/jump\" -j CARTWHEEL-IN\n"
	for _, test := range []struct {
		name, saved string
		want        map[string]uint64
		err         error
	}{
		{
			name: "quoted, as iptables prints it",
			saved: head + jump +
				"[3:90] -A CARTWHEEL-IN -s 10.213.0.11/32 -p udp -m udp --dport 9 -m comment --comment \"cartwheel/seen/n1\"\nCOMMIT\n",
			want: map[string]uint64{"cartwheel/jump": 7, "cartwheel/seen/n1": 3},
		},
		{
			name:  "bare",
			saved: "[1:2] -A INPUT -m comment --comment cartwheel/jump -j CARTWHEEL-IN\n",
			want:  map[string]uint64{"cartwheel/jump": 1},
		},
		{
			name:  "other people's rules",
			saved: head + jump + "[9:9] -A INPUT -m comment --comment \"theirs\" -j DROP\n[8:8] -A INPUT -j DROP\n",
			want:  map[string]uint64{"cartwheel/jump": 7},
		},
		{name: "chain not hooked in", saved: head + "COMMIT\n", err: ErrRulesGone},
		{name: "chain of IPv6 not hooked in", saved: head + jump + head, err: ErrRulesGone},
		{name: "nothing at all", saved: "", err: ErrRulesGone},
		{
			name:  "no counter",
			saved: "[x:0] -A INPUT -m comment --comment cartwheel/jump -j CARTWHEEL-IN\n",
			err:   errors.New("any"),
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			got, err := parseCounters(test.saved)
			if (err != nil) != (test.err != nil) || errors.Is(test.err, ErrRulesGone) && !errors.Is(err, ErrRulesGone) {
				t.Fatalf("got error %v, want %v", err, test.err)
			}
			if err == nil && !maps.Equal(got, test.want) {
				t.Errorf("got %v, want %v", got, test.want)
			}
		})
	}
}

func TestCheckName(t *testing.T) {
	for name, good := range map[string]bool{
		"f1": true, "partition-3.halves_x": true, "7": true,
		"": false, "a b": false, "a/b": false, `a"b`: false, "-f": false, ".f": false, "ä": false,
		strings.Repeat("x", 49): false,
	} {
		if err := CheckName("fault", name); (err == nil) != good {
			t.Errorf("%q: got %v, want good: %v", name, err, good)
		}
	}
}

// Some kernels and rootless engines support queues without listing them in /proc, so only binding
// one shows whether they work.
func TestQueueSupportIsDetectedByBinding(t *testing.T) {
	for _, binds := range []bool{true, false} {
		k, err := DetectKernelSupport(t.Context(), func(
			_ context.Context, _ string, command ...string,
		) (string, error) {
			if command[0] != "bash" { // AppArmor may confine tools by their path, tcpdump for one
				return "", &ExitError{Command: command[0], Status: 1}
			}
			return "nft\n", nil
		}, func() error {
			if !binds {
				return errors.New("operation not permitted")
			}
			return nil
		})
		if err != nil || k.Queue != binds || k.Backend != "nft" {
			t.Errorf("a queue can be bound: %t; got %+v, %v; want Queue to match, and the backend nft", binds, k, err)
		}
	}
}

// A node on two networks has rules for each address, but a single count.
func TestCountersOfSeveralAddressesAreSummed(t *testing.T) {
	on := func(network, ip string) Address { return Address{network, netip.MustParseAddr(ip)} }
	p := &Location{Addresses: []Address{on("a", "10.1.0.2"), on("b", "10.2.0.2")}}
	other := &Location{Addresses: []Address{on("b", "10.2.0.3"), on("c", "10.3.0.3")}}
	if got := fmt.Sprint(p.reachableAddresses(other), other.reachableAddresses(p)); got != "[10.2.0.3] [10.2.0.2]" {
		t.Errorf("they reach each other at %s, want [10.2.0.3] [10.2.0.2]", got)
	}

	text := renderInputRules(p.peers("n1"), map[harness.NodeID]linkFaults{"n1": {cuts: []string{"f1"}}})
	saved := "[1:1] -A INPUT -m comment --comment \"cartwheel/jump\" -j CARTWHEEL-IN\n"
	marks := map[string]int{}
	for line := range strings.Lines(text) {
		saved += "[5:100] " + line
		_, mark, _ := strings.Cut(strings.TrimSpace(line), "--comment ")
		marks[strings.Fields(mark)[0]]++
	}

	for mark, n := range marks {
		if n > 1 {
			t.Errorf("%d rules have the mark %s, want at most 1", n, mark)
		}
	}

	counts, err := parseCounters(saved)
	all := []string{probeSeenMark("n1"), cutMark("n1", "f1", "rest"), arrivedMark("n1"), dropMark("n1")}
	for _, mark := range all {
		if err != nil || counts[mark] != 10 {
			t.Errorf("%s: got %d, %v, want 10", mark, counts[mark], err)
		}
	}
}
