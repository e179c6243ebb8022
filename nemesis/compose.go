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
// The plans are then adjusted so that every fault can be verified (see overlap.go).
//
// A fault of a built-in kind goes to the first nemesis of this package that has the kind. Any other
// fault goes to the nemesis that plans faults with its kind and name. Check refuses nemeses that
// cannot be told apart in this way.
func Compose(parts ...harness.Nemesis) harness.Nemesis {
	if len(parts) == 1 {
		return parts[0]
	}
	return compose(parts)
}

func compose(parts []harness.Nemesis) *composed {
	c := &composed{parts: slices.Clone(parts), owners: map[faultName][]int{}, reg: new(registry)}
	for i, n := range c.parts {
		if fs, ok := n.(Funcs); ok {
			c.parts[i] = &registeredFuncs{Funcs: fs}
		}
		if s, ok := c.parts[i].(sharer); ok {
			s.share(c.reg)
		}
	}
	return c
}

// Possible composes those of the nemeses that the cluster supports. Check determines which these
// are; until then it includes all of them. Its name lists the remaining ones.
func Possible(parts ...harness.Nemesis) harness.Nemesis {
	return &possible{Nemesis: Compose(parts...), parts: parts}
}

type possible struct {
	harness.Nemesis
	parts []harness.Nemesis
	left  []harness.Skip
	turns *Turns
}

// Check succeeds if the cluster supports at least one of the nemeses, and drops the others.
func (p *possible) Check(cl harness.Cluster) error {
	var errs []error
	var able []harness.Nemesis
	p.left = nil
	for _, n := range p.parts {
		if err := checkUnnamed(n, cl); err != nil {
			errs = append(errs, err)
			p.left = append(p.left, harness.Skip{Kind: n.Name(), Why: oneLine(err)})
			continue
		}
		able = append(able, n)
	}
	if len(able) == 0 {
		return errors.Join(errs...)
	}
	p.Nemesis = Compose(able...)
	if p.turns != nil {
		p.Nemesis = p.turns.Of(p.Nemesis)
	}
	if c, ok := p.Nemesis.(*composed); ok {
		c.layout = harness.LayoutOf(cl)
	}
	return nil
}

// checkUnnamed checks a nemesis that the user did not name explicitly. A cluster may allow some
// kinds only by name.
func checkUnnamed(n harness.Nemesis, cl harness.Cluster) error {
	if c, ok := cl.(interface{ OnlyByName(kind string) error }); ok {
		if why := c.OnlyByName(n.Name()); why != nil {
			return why
		}
	}
	return n.Check(cl)
}

// Meet passes the target to all nemeses, because Check has not selected any yet.
func (p *possible) Meet(t harness.Target) { (&composed{parts: p.parts}).Meet(t) }

// Skipped lists the unsupported nemeses, and the faults that the remaining ones skip.
func (p *possible) Skipped() []harness.Skip {
	return append(slices.Clone(p.left), skippedBy(p.Nemesis)...)
}

func oneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }

// A kindLister lists the kinds of fault that it injects. All nemeses of this package are one.
type kindLister interface{ kinds() []string }

type composed struct {
	parts []harness.Nemesis
	// for each fault name, the indexes of the parts that plan it; read-only once faults are
	// injected
	owners map[faultName][]int
	reg    *registry
	turns  *Turns         // nil: the parts overlap at random
	layout harness.Layout // set by Check
}

func (c *composed) Name() string {
	if len(c.parts) == 0 {
		return None{}.Name()
	}
	names := make([]string, len(c.parts))
	for i, n := range c.parts {
		names[i] = n.Name()
	}
	return strings.Join(names, ",")
}

func (c *composed) kinds() []string {
	var all []string
	for _, n := range c.parts {
		all = append(all, kindsOf(n)...)
	}
	return all
}

func (c *composed) Meet(t harness.Target) {
	for _, n := range c.parts {
		if a, ok := n.(harness.Acquainted); ok {
			a.Meet(t)
		}
	}
}

func (c *composed) Skipped() (all []harness.Skip) {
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

func (c *composed) Check(cl harness.Cluster) error {
	c.layout = harness.LayoutOf(cl)
	var errs []error
	for _, n := range c.parts {
		errs = append(errs, n.Check(cl))
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return c.checkOwners(cl.Nodes())
}

// lateMax is the maximum delay of a nemesis's plan relative to the first nemesis.
const lateMax = 4 * time.Second

func (c *composed) Plan(r *rand.Rand, nodes []harness.NodeID, span time.Duration) []harness.Fault {
	if c.turns != nil {
		return c.turns.plan(r, c.parts, nodes, c.layout, span)
	}
	plans := make([][]harness.Fault, len(c.parts))
	for i, n := range c.parts {
		own := rand.New(rand.NewPCG(r.Uint64(), r.Uint64()))
		late := time.Duration(0) // staggers the first faults of the nemeses
		if i > 0 {
			late = time.Duration(own.Int64N(max(1, int64(min(lateMax, span/8)))))
		}
		plans[i] = n.Plan(own, nodes, span-late)
		c.noteOwner(i, plans[i])
		for j := range plans[i] {
			plans[i][j].Start += late
			plans[i][j].Stop += late
		}
	}
	plan := schedule.Merge(plans...)
	plan = cutBeforeChanges(r, plan)
	plan = startLateChanges(plan)
	plan = cutDuringChanges(plan)
	plan = schedule.Merge(plan)
	plan = quietAfterChanges(plan)
	plan = damageAfterChanges(plan)
	plan = keepNodesUpInPartitions(r, plan)
	plan = avoidDeadNodes(plan, nodes, c.layout)
	for _, n := range c.parts {
		if d, ok := n.(*Disk); ok {
			plan = d.avoidFragileNodes(plan, nodes)
		}
	}
	plan = damageBeforePromotion(plan, c.layout)
	plan = stallFreeNodes(plan, nodes, c.layout)
	plan = keepLinksOpen(plan, nodes)
	return schedule.Merge(plan)
}

func (c *composed) Inject(ctx context.Context, cl harness.Cluster, f harness.Fault,
	now func() time.Duration,
) (harness.Evidence, error) {
	n, err := c.owner(f)
	if err != nil {
		return harness.Evidence{}, err
	}
	return n.Inject(ctx, cl, f, now)
}

func (c *composed) Heal(ctx context.Context, cl harness.Cluster, f harness.Fault,
	e *harness.Evidence, now func() time.Duration,
) error {
	n, err := c.owner(f)
	if err != nil {
		return err
	}
	return n.Heal(ctx, cl, f, e, now)
}
