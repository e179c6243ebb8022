package docker

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/inject"
)

// Other backends supply only an inject.Opener for each node. Here plain containers are their sites.
func TestNetworkNeedsOnlyAnOpener(t *testing.T) {
	needEngine(t)
	ctx := t.Context()
	image, err := ToolsImage(ctx, logger(t))
	mustSucceed(t, err)
	cli, err := connectEngine(ctx)
	mustSucceed(t, err)
	defer func() { _ = cli.Close() }()

	mustSucceed(t, withTemporaryRun(ctx, cli, image, "sites", func(p *podFactory) (err error) {
		p.network, p.subnet, err = createNetwork(ctx, cli, p.opts.Run, "", p.labels, netip.Prefix{})
		mustSucceed(t, err)
		var sites []inject.Site
		for i, n := range []harness.NodeID{"a", "b", "c"} {
			self := peer{n, hostAddress(p.subnet, i)}
			id, err := p.startSidecar(ctx, n, "host", p.hostSpec(self))
			mustSucceed(t, err)
			shell := inject.NewShell(containerOpener(cli, id), nil)
			sites = append(sites, inject.Site{Address: self.address, Shell: shell})
		}
		w, err := inject.NewNetwork(ctx, inject.NetworkOptions{
			Sites: sites[:2], Port: chatterPort, Clients: p.gateway(), Logger: logger(t),
		})
		mustSucceed(t, err)
		defer w.Close()
		there, back := harness.Link{From: "n1", To: "n2"}, harness.Link{From: "n2", To: "n1"}
		send := func(from, to inject.Site) {
			_, err := from.Shell.Script(ctx, `echo x >"/dev/udp/$1/7000"`, to.Address.String())
			mustSucceed(t, err)
		}
		expect := func(when string, open bool) {
			got, err := w.Probe(ctx, []harness.Link{there, back})
			if err != nil || got[there] != open || !got[back] {
				t.Errorf("%s: got %v, %v; want n1->n2 open: %t", when, got, err, open)
			}
		}
		mustSucceed(t, w.Cut(ctx, "f1", []harness.Link{there}))
		delays := slices.Contains(w.Shapes(), harness.ShapeDelay)
		if delays {
			mustSucceed(t, w.Shape(ctx, "f2", []harness.Link{there}, harness.Shape{Delay: time.Millisecond}))
		}
		send(sites[0], sites[1])
		expect("partitioned", false)

		mustSucceed(t, w.Move(ctx, "n2", sites[2]))
		send(sites[0], sites[2])
		expect("moved", false)
		if got, err := w.Dropped(ctx, "f1"); err != nil || got[there] != 2 {
			t.Errorf("dropped: got %v, %v; want one packet at each site", got, err)
		}

		mustSucceed(t, w.Mend(ctx, "f1"))
		expect("healed", true)
		if delays {
			eventually(t, "the new site has a shaper", func() (bool, string) {
				send(sites[0], sites[2])
				got, err := w.Shaped(ctx, "f2")
				return got[there] > 0, fmt.Sprint(got, err)
			})
		}
		rules, err := sites[2].Shell.Script(ctx,
			inject.RemoveRulesScript()+"\niptables-nft-save || iptables-legacy-save")
		if err != nil || strings.Contains(rules, "CARTWHEEL") {
			t.Errorf("after the rules were removed: got %q, %v; want no CARTWHEEL chain", rules, err)
		}
		return nil
	}))
}
