package nemesis

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/schedule"
)

// Compose runs several nemeses at the same time. Each plans independently, so their faults overlap.
// The plans are then adjusted so that every fault can be verified (see overlap.go). Drawing again
// would not do: even partitions and pauses alone conflict in 99 of 100 plans of 30 s.
//
// The parts must be nemeses of this package. A fault goes to the first part that has its kind.
func Compose(parts ...harness.Nemesis) harness.Nemesis {
	if len(parts) == 1 {
		return parts[0]
	}
	return compose(parts)
}

func compose(parts []harness.Nemesis) *composedNemesis {
	c := &composedNemesis{parts: slices.Clone(parts), reg: new(faultRegistry)}
	for i, n := range c.parts {
		if fs, ok := n.(Funcs); ok {
			c.parts[i] = &funcsWithRegistry{Funcs: fs}
		}
		if u, ok := c.parts[i].(registryUser); ok {
			u.useRegistry(c.reg)
		}
	}
	return c
}

// ComposeSupported composes those of the nemeses that the cluster supports. Check determines which
// these are; until then it includes all of them. Its name lists the remaining ones.
func ComposeSupported(parts ...harness.Nemesis) harness.Nemesis {
	return &supportedNemeses{Nemesis: Compose(parts...), parts: parts}
}

type supportedNemeses struct {
	harness.Nemesis
	parts   []harness.Nemesis
	skipped []harness.Skip
	turns   *Turns
	target  harness.Target
}

// Check succeeds if the cluster supports at least one of the nemeses, and drops the others.
func (s *supportedNemeses) Check(cl harness.Cluster) error {
	var errs []error
	var able []harness.Nemesis
	s.skipped = nil
	for _, n := range s.parts {
		if err := checkImplicitNemesis(n, cl, s.target); err != nil {
			errs = append(errs, err)
			s.skipped = append(s.skipped, harness.Skip{Kind: n.Name(), Why: oneLine(err)})
			continue
		}
		able = append(able, n)
	}

	if len(able) == 0 {
		return errors.Join(errs...)
	}

	s.Nemesis = Compose(able...)
	if s.turns != nil {
		s.Nemesis = s.turns.Of(s.Nemesis)
	}
	if c, ok := s.Nemesis.(*composedNemesis); ok {
		c.layout = harness.LayoutOf(cl)
	}
	return nil
}

// An optInCluster says why a kind, or a fault KIND=NAME, is injected only if the user names it.
type optInCluster interface{ OnlyByName(kind string) error }

// checkImplicitNemesis checks a nemesis that the user did not name explicitly. A cluster or a store
// may allow some kinds only by name.
func checkImplicitNemesis(n harness.Nemesis, cl harness.Cluster, t harness.Target) error {
	if err := OnlyByNameForStore(t, n.Name()); err != nil {
		return err
	}
	if c, ok := cl.(optInCluster); ok {
		if refusalErr := c.OnlyByName(n.Name()); refusalErr != nil {
			return refusalErr
		}
	}
	return n.Check(cl)
}

// SetTarget passes the target to all nemeses, because Check has not selected any yet.
func (s *supportedNemeses) SetTarget(t harness.Target) {
	s.target = t
	(&composedNemesis{parts: s.parts}).SetTarget(t)
}

// Skipped lists the unsupported nemeses, and the faults that the remaining ones skip.
func (s *supportedNemeses) Skipped() []harness.Skip {
	return append(slices.Clone(s.skipped), skippedBy(s.Nemesis)...)
}

func (s *supportedNemeses) kinds() []string { return kindsOf(s.Nemesis) }

func oneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }

// kindsOf returns the kinds of fault that a nemesis of this package injects.
func kindsOf(n harness.Nemesis) []string {
	if lister, ok := n.(interface{ kinds() []string }); ok {
		return lister.kinds()
	}
	return nil
}

type composedNemesis struct {
	parts  []harness.Nemesis
	reg    *faultRegistry
	turns  *Turns         // nil: the parts overlap at random
	layout harness.Layout // set by Check
}

func (c *composedNemesis) Name() string {
	if len(c.parts) == 0 {
		return None{}.Name()
	}
	names := make([]string, len(c.parts))
	for i, n := range c.parts {
		names[i] = n.Name()
	}
	return strings.Join(names, ",")
}

func (c *composedNemesis) kinds() []string {
	var all []string
	for _, n := range c.parts {
		all = append(all, kindsOf(n)...)
	}
	return all
}

func (c *composedNemesis) SetTarget(t harness.Target) {
	for _, n := range c.parts {
		if a, ok := n.(harness.TargetAware); ok {
			a.SetTarget(t)
		}
	}
}

func (c *composedNemesis) Skipped() (all []harness.Skip) {
	for _, n := range c.parts {
		all = append(all, skippedBy(n)...)
	}
	return all
}

func skippedBy(n harness.Nemesis) []harness.Skip {
	if s, ok := n.(harness.Skipper); ok {
		return s.Skipped()
	}
	return nil
}

func (c *composedNemesis) Check(cl harness.Cluster) error {
	c.layout = harness.LayoutOf(cl)
	errs := []error{checkInterventionsAlone(c.parts)}
	for _, n := range c.parts {
		errs = append(errs, n.Check(cl))
	}
	return errors.Join(errs...)
}

// planStartDelayMax is the maximum delay of a nemesis's plan relative to the first nemesis.
const planStartDelayMax = 4 * time.Second

func (c *composedNemesis) Plan(r *rand.Rand, nodes []harness.NodeID, span time.Duration) []harness.Fault {
	if c.turns != nil {
		return c.turns.plan(r, c.parts, nodes, c.layout, span)
	}

	plans := make([][]harness.Fault, len(c.parts))
	for i, n := range c.parts {
		own := rand.New(rand.NewPCG(r.Uint64(), r.Uint64()))
		late := time.Duration(0) // staggers the first faults of the nemeses
		if i > 0 {
			late = time.Duration(own.Int64N(max(1, int64(min(planStartDelayMax, span/8)))))
		}
		plans[i] = n.Plan(own, nodes, span-late)
		for j := range plans[i] {
			plans[i][j].Start += late
			plans[i][j].Stop += late
		}
	}

	plan := schedule.Merge(plans...)
	plan = movePartitionsBeforeChanges(r, plan)
	plan = rescheduleLateChanges(plan)
	plan = extendPartitionsOverChanges(plan)
	plan = schedule.Merge(plan)
	plan = clearFaultsAfterChanges(plan)
	plan = dropDamageBeforeChanges(plan)
	plan = keepNodesUpInPartitions(r, plan)
	plan = clearFaultsAfterDisasters(plan)
	plan = avoidDeadNodes(plan, nodes, c.layout)
	for _, n := range c.parts {
		if d, ok := n.(*Disk); ok {
			plan = d.avoidPossiblyExitedNodes(plan, nodes)
		}
	}

	plan = moveDamageIntoPromotion(plan, c.layout)
	plan = moveStallsToFreeNodes(plan, nodes, c.layout)
	plan = givePacketFaultsOpenLink(plan, nodes)
	return schedule.Merge(plan)
}

// nemesisFor returns the part that injects and heals a fault.
func (c *composedNemesis) nemesisFor(f harness.Fault) (harness.Nemesis, error) {
	for _, n := range c.parts {
		if slices.Contains(kindsOf(n), f.Kind) {
			return n, nil
		}
	}
	return nil, unknownKindError(f)
}

func (c *composedNemesis) Inject(
	ctx context.Context, cl harness.Cluster, f harness.Fault, now func() time.Duration,
) (harness.Evidence, error) {
	n, err := c.nemesisFor(f)
	if err != nil {
		return harness.Evidence{}, err
	}
	return n.Inject(ctx, cl, f, now)
}

func (c *composedNemesis) Heal(
	ctx context.Context, cl harness.Cluster, f harness.Fault, e *harness.Evidence, now func() time.Duration,
) error {
	n, err := c.nemesisFor(f)
	if err != nil {
		return err
	}
	return n.Heal(ctx, cl, f, e, now)
}
