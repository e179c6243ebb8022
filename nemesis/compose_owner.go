package nemesis

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
)

// A faultName identifies the faults that one nemesis injects.
type faultName struct{ kind, name string }

// sampleSpan is the length of the sample plan that is used to discover a nemesis's faults.
const sampleSpan = 30 * time.Minute

// discoverFaultOwners finds out which faults the user's nemeses plan, because a replay gets its
// schedule without calling Plan. It returns an error if two of them plan the same fault.
func (c *composedNemesis) discoverFaultOwners(nodes []harness.NodeID) error {
	var custom []int
	for i, n := range c.parts {
		if _, nested := n.(*composedNemesis); nested || !slices.ContainsFunc(kindsOf(n), isBuiltin) {
			custom = append(custom, i)
		}
	}
	if len(custom) < 2 {
		return nil
	}

	var errs []error
	for _, i := range custom {
		sample := c.parts[i].Plan(rand.New(rand.NewPCG(0, 0)), slices.Clone(nodes), sampleSpan)
		c.recordPartForFaults(i, sample)
		for _, f := range sample {
			if _, err := c.nemesisFor(f); err != nil {
				errs = append(errs, err)
				break
			}
		}
	}
	return errors.Join(errs...)
}

func (c *composedNemesis) recordPartForFaults(part int, plan []harness.Fault) {
	for _, f := range plan {
		if key := (faultName{f.Kind, f.Name}); !slices.Contains(c.partsByFaultName[key], part) {
			c.partsByFaultName[key] = append(c.partsByFaultName[key], part)
		}
	}
}

// nemesisFor returns the nemesis that injects and heals a fault.
func (c *composedNemesis) nemesisFor(f harness.Fault) (harness.Nemesis, error) {
	declares := slices.IndexFunc(c.parts, func(n harness.Nemesis) bool {
		return slices.Contains(kindsOf(n), f.Kind)
	})
	owners := c.partsByFaultName[faultName{f.Kind, f.Name}]
	if declares >= 0 && (isBuiltin(f.Kind) || len(owners) == 0) {
		return c.parts[declares], nil
	}
	if len(owners) == 0 { // a hand-edited schedule
		owners = c.partsForKind(f.Kind)
	}

	switch len(owners) {
	case 0:
		return nil, unknownKindError(f)
	case 1:
		return c.parts[owners[0]], nil
	}

	var names []string
	for _, i := range owners {
		names = append(names, c.parts[i].Name())
	}
	return nil, fmt.Errorf("the fault %s=%s could belong to the nemeses %s: give their faults "+
		"different kinds or names", f.Kind, f.Name, strings.Join(names, " and "))
}

// partsForKind returns the parts that have planned faults of a kind. If none has, it returns those
// that may have faults which this package does not know.
func (c *composedNemesis) partsForKind(kind string) (parts []int) {
	for key, owners := range c.partsByFaultName {
		if key.kind == kind {
			parts = append(parts, owners...)
		}
	}
	if len(parts) > 0 {
		return slices.Compact(slices.Sorted(slices.Values(parts)))
	}

	for i, n := range c.parts {
		_, nested := n.(*composedNemesis)
		if _, none := n.(None); nested || !none && kindsOf(n) == nil {
			parts = append(parts, i)
		}
	}
	return parts
}

// kindsOf returns the kinds of a nemesis of this package, and nil for any other.
func kindsOf(n harness.Nemesis) []string {
	if k, ok := n.(kindLister); ok {
		return k.kinds()
	}
	return nil
}

func isBuiltin(kind string) bool {
	return slices.ContainsFunc(allKinds, func(k Kind) bool { return k.Name == kind })
}
