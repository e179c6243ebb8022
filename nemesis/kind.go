package nemesis

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/schedule"
)

// A Kind describes a kind of fault. Command lines, plans, error messages and the table in
// docs/reference/FAULTS.md are derived from it.
type Kind struct {
	Name string // on command lines, in schedules and in reports: "clock"
	// Faults are its named faults. Seeds select them by position, so a new one must come last and
	// be opt-in. Anything else changes the plans of stored seeds.
	Faults []schedule.Maker
	// New returns the nemesis that injects, verifies and heals the named faults; without names, all
	// that are not opt-in.
	New func(names []string, t schedule.Timing) harness.Nemesis

	// How the fault is injected in containers and in simulation, and how it is verified, in a few
	// words.
	Containers, Simulated, Verification string

	// IsSupportedBy reports whether a cluster has the capability that the kind requires. The
	// cluster may still refuse the kind, see [harness.Refuser].
	IsSupportedBy func(harness.Cluster) bool

	capability     string // the capability, in words that follow "cannot"
	whyUnsupported string // why a cluster may lack the capability
}

// allKinds lists all kinds in the order in which "--nemesis all" plans them. Stored seeds depend on
// this order.
var allKinds = []Kind{
	partitionFaults, pauseFaults, killFaults, packetFaults, clockFaults, diskFaults, membershipFaults, operatorFaults,
	powerFaults, crashFaults, stallFaults,
}

// Kinds lists all kinds of fault.
func Kinds() []Kind { return slices.Clone(allKinds) }

// SimulatedKinds lists the kinds of fault that the simulation supports. Searches select from them
// by position, so faults that need containers are omitted.
func SimulatedKinds() []Kind {
	simulated := slices.DeleteFunc(Kinds(), func(k Kind) bool {
		return harness.Fault{Kind: k.Name}.Does(harness.NeedsRealNodes)
	})
	for i, k := range simulated {
		if k.Name == KillKind || k.Name == PartitionKind || k.Name == PacketKind {
			faults := slices.Clone(k.Faults)
			simulated[i].Faults = slices.DeleteFunc(faults, func(m schedule.Maker) bool {
				return m.Name == recoverySequenceName || m.Name == resetName || m.Name == zoneFaultName ||
					IsSequence(k.Name, m.Name)
			})
		}
		if k.Name == DiskKind || k.Name == OperatorKind { // the later ones would change what stored seeds select
			end := slices.IndexFunc(k.Faults, func(m schedule.Maker) bool {
				return m.Name == harness.DiskRollback || m.Name == harness.TaskIntervention
			})
			simulated[i].Faults = slices.Clone(k.Faults[:end])
		}
	}
	return simulated
}

func hasCapability[Capability any](c harness.Cluster) bool {
	_, ok := c.(Capability)
	return ok
}

// stopsNodes reports whether the fault stops its nodes while it is active. An upgrade does not
// count: it is short, and plan adjustments must not drop it for any node.
func stopsNodes(f harness.Fault) bool {
	return !f.Upgrade && f.Does(harness.FreezesNodes|harness.KillsNodes)
}

func (k Kind) withFaults(faults []schedule.Maker) Kind {
	k.Faults = slices.Concat(k.Faults, faults)
	return k
}

// flagValue formats the kind and the selected fault names as on a command line.
func (k Kind) flagValue(names []string) string {
	if len(names) == 0 {
		return k.Name
	}
	return k.Name + "=" + strings.Join(names, "+")
}

// planFaults plans the named faults, one at a time. Without names it plans all that are not opt-in.
func (k Kind) planFaults(
	r *rand.Rand, nodes []harness.NodeID, span time.Duration, t schedule.Timing, names []string,
) []harness.Fault {
	return schedule.Draw(r, nodes, span, t, k.selectMakers(names))
}

func (k Kind) selectMakers(names []string) (chosen []schedule.Maker) {
	for _, m := range k.Faults {
		if len(names) == 0 && !m.OptIn || slices.Contains(names, m.Name) {
			m.Kind = k.Name
			chosen = append(chosen, m)
		}
	}
	return chosen
}

// Fits reports whether any of the named faults is possible with the given number of nodes. An empty
// list has the same meaning as for New.
func (k Kind) Fits(names []string, nodes int) bool {
	return slices.ContainsFunc(k.selectMakers(names), func(m schedule.Maker) bool { return m.Nodes <= nodes })
}

const chooseAnother = "choose another nemesis, or \"all\" for every fault that this store supports"

// unsupportedAdvice explains why a cluster lacks the kind's capability, and what to use instead.
func (k Kind) unsupportedAdvice(c harness.Cluster) string {
	if c.World() == "elsewhere" {
		return "the harness only connects to its nodes and does not control them; " +
			"use --attach or --ssh in place of --nodes-at, or the nemesis \"none\""
	}
	return cmp.Or(k.whyUnsupported, "its cluster does not implement this fault") + "; " + chooseAnother
}

// checkSupported returns an error if the cluster does not support the named faults.
func (k Kind) checkSupported(c harness.Cluster, names []string) error {
	var errs []error
	reportProblem := func(format string, args ...any) {
		errs = append(errs, fmt.Errorf("nemesis %s: %w", k.Name, fmt.Errorf(format, args...)))
	}
	if !k.IsSupportedBy(c) {
		reportProblem("cannot %s for this store (cluster: %s): %s", k.capability, c.World(), k.unsupportedAdvice(c))
	}
	if r, ok := c.(harness.Refuser); ok {
		if err := r.Refuses(k.Name); err != nil {
			reportProblem("%w", err)
		}
	}

	known := make([]string, len(k.Faults))
	for i, m := range k.Faults {
		known[i] = m.Name
	}

	for _, name := range names {
		if !slices.Contains(known, name) {
			reportProblem("there is no %q, only %s", name, strings.Join(known, ", "))
		}
	}

	if len(errs) == 0 && !k.Fits(names, len(c.Nodes())) {
		reportProblem("%s needs more nodes than the cluster's %d", k.flagValue(names), len(c.Nodes()))
	}
	if len(errs) == 0 && !k.forLayout(harness.LayoutOf(c)).Fits(names, len(c.Nodes())) {
		reportProblem("no role that supports %s has enough nodes for it", k.flagValue(names))
	}
	return errors.Join(errs...)
}

// A faultSupport lists which faults of a kind a cluster supports, and which it does not.
type faultSupport struct {
	supported []string
	skipped   []harness.Skip
}

// Skipped lists the faults that the cluster does not support.
func (s *faultSupport) Skipped() []harness.Skip { return s.skipped }

// requestedOrSupported returns the requested fault names, or all supported ones if there are none.
func (s *faultSupport) requestedOrSupported(asked []string) []string {
	if len(asked) > 0 {
		return asked
	}
	return s.supported
}

// supportOn determines which faults a cluster supports. effectsOf lists the effects that a fault
// needs, and supportedEffects those that the cluster has. It returns an error if a named fault is
// unsupported, or if all are.
func (k Kind) supportOn(
	c harness.Cluster, names, supportedEffects []string, effectsOf func(harness.Fault) []string,
) (f faultSupport, err error) {
	var errs []error
	for _, m := range k.Faults {
		if m.Nodes > len(c.Nodes()) || m.OptIn && !slices.Contains(names, m.Name) {
			continue
		}
		lacks := slices.DeleteFunc(effectsOf(m.Make(rand.New(rand.NewPCG(0, 0)), c.Nodes())),
			func(s string) bool { return slices.Contains(supportedEffects, s) })
		switch {
		case len(lacks) == 0:
			f.supported = append(f.supported, m.Name)
		case slices.Contains(names, m.Name):
			errs = append(errs, fmt.Errorf("nemesis %s: cannot inject %q: this store's %s cluster lacks %s; %s",
				k.Name, m.Name, c.World(), strings.Join(lacks, ", "), chooseAnother))
		case len(names) == 0:
			f.skipped = append(f.skipped, harness.Skip{
				Kind: k.Name, Name: m.Name,
				Why: fmt.Sprintf("a %s cluster lacks %s", c.World(), strings.Join(lacks, ", ")),
			})
		}
	}

	if len(f.supported) == 0 {
		errs = append(errs, fmt.Errorf("nemesis %s: this store's %s cluster supports none of its faults; %s",
			k.Name, c.World(), chooseAnother))
	}
	return f, errors.Join(errs...)
}

// A faultName is the kind of a fault, and its name within that kind.
type faultName struct{ kind, name string }
