package main

import (
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/workloads/spec/mark"
)

// A selection has the user's choice of specs, and of where they run.
type selection struct {
	focus, cluster string // FOCUS and CLUSTER
	hasDocker      func() bool
}

// split returns the specs of a suite that are simulated first, and those that then run on the chosen
// cluster. A suite is simulated first if it has specs only for that, and CLUSTER is not set.
func (sel selection) split(all []spec) (first, then []spec) {
	specs := sel.focused(all)
	onlySimulated := func(s spec) bool { return s.onlySimulated }
	switch {
	case !slices.ContainsFunc(all, onlySimulated), harness.Simulated(sel.cluster),
		sel.cluster != "" && sel.focus != "":
		return nil, specs
	case sel.cluster == "" && !sel.hasDocker():
		return nil, specs // they fall back on the simulation, with a warning
	case sel.cluster == "":
		for _, s := range specs {
			s.cluster = "sim"
			first = append(first, s)
		}
	}
	return first, slices.DeleteFunc(specs, onlySimulated)
}

// focused returns the specs that FOCUS lists by name, or else those whose title contains it.
func (sel selection) focused(all []spec) (specs []spec) {
	for _, name := range sel.focusedNames() {
		i := slices.IndexFunc(all, func(s spec) bool { return s.name == name })
		if i < 0 {
			return slices.DeleteFunc(slices.Clone(all), func(s spec) bool {
				return !strings.Contains(s.title, sel.focus)
			})
		}
		specs = append(specs, all[i])
	}
	return specs
}

func (sel selection) focusedNames() (names []string) {
	for name := range strings.SplitSeq(sel.focus, ",") {
		names = append(names, strings.TrimPrefix(strings.TrimSpace(name), mark.SimulatedPrefix))
	}
	return names
}

// unmatchedFocusError explains why FOCUS selects none of the specs with these names.
func (sel selection) unmatchedFocusError(names []string) error {
	err := fmt.Errorf("FOCUS=%q selects none of these specs: %s", sel.focus, strings.Join(names, ", "))
	for _, name := range sel.focusedNames() {
		if !slices.Contains(names, name) {
			return fmt.Errorf("no spec is named %q, so %w", name, err)
		}
	}
	return err
}
