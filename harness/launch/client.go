package launch

import (
	"context"
	"errors"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/engine"
	"cartwheel/harness/target/rules"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/harness/verdict/failure"
)

var errInspected = errors.New("the run only checked its client")

// WithClient starts the store of a test, and stops it again after a call of try in place of the
// load. try gets what package rules needs to check the store's client at the first node.
func WithClient(
	ctx context.Context, j Job,
	try func(context.Context, bridge.Options, bridge.Hello, rules.Claims) error,
) error {
	j.Nemesis = engine.NoNemesis
	p, err := j.resolveAfterTrialStart(ctx)
	if err != nil {
		return err
	}
	if p.store.Protocol == nil {
		return engine.Invalidf(`%s has no client that these rules apply to, so go on with "cartwheel test"`,
			p.store.Name)
	}

	var known failure.Known
	if p.store.Known != nil {
		if known, err = p.store.Known(p.Options.Workload.Terms.Settings); err != nil {
			return engine.Invalidf("%s: known: %w", p.store.Name, err)
		}
	}

	var clientErr error
	p.Session.ChecksClient = true
	p.Options.Inspect = func(ctx context.Context, c harness.Cluster) error {
		first := c.Nodes()[0]
		hello := bridge.Hello{Node: first, Address: c.Address(first), Nodes: map[harness.NodeID]string{}}
		for _, n := range harness.LayoutOf(c).ClientNodes(c.Nodes()) {
			hello.Nodes[n] = c.Address(n)
		}
		claims := rules.Claims{
			Listings: p.Session.Terms.Listings, TTLGranularity: p.Session.Terms.TTLGranularity,
			Cluster: c, Known: &known, Settle: p.Session.Terms.TimeLimits.Settle,
		}
		options := bridge.Options{Mask: p.Session.Mask}
		if thirdparty.IsProgram(p.store.Protocol) {
			options = thirdparty.ProgramOptions(p.store.Protocol, p.Session)
		} else {
			claims.BuiltIn = &rules.BuiltIn{Abilities: p.Session.Terms.Abilities, Open: p.openBuiltInClient}
			if described, ok := p.store.Protocol.(thirdparty.DescribedProtocol); ok {
				claims.BuiltIn.Described, claims.BuiltIn.Warnings = true, described.Warnings()
			}
			claims.DiscardsSiblings = p.Session.Terms.Model.Base() != harness.SiblingsKept
		}
		clientErr = try(ctx, options, hello, claims)
		return errInspected
	}

	if _, err := p.execute(ctx); !errors.Is(err, errInspected) {
		return err
	}
	return clientErr
}

func (p preparedJob) openBuiltInClient(ctx context.Context, h bridge.Hello) (harness.Client, error) {
	return p.store.Protocol.Open(ctx, thirdparty.Hello{
		Node: h.Node, Address: h.Address, Nodes: h.Nodes, Workload: h.Workload, Settings: p.Session.Terms.Settings,
	})
}
