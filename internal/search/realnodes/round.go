package realnodes

import (
	"fmt"
	"net/url"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/suite"
	"cartwheel/internal/engine"
	"cartwheel/workloads/together"
)

// A round is one test of a hunt.
type round struct {
	suite.Knobs
	suite.Round
	outline outline // of a drawn round
	form    string  // of its data, such as largeValues
	follows string  // the name of the lead that it is the trial for
	control bool    // another run of its seed follows
}

// flagsOf returns the flags without a field of their own.
func flagsOf(k suite.Knobs) url.Values {
	flags, _ := url.ParseQuery(k.Flags) // the survey has checked them
	return flags
}

// set gives a flag a value, unless it has one. It reports whether it did.
func (r *round) set(flag string, value any) bool {
	flags := flagsOf(r.Knobs)
	if flags.Has(flag) {
		return false
	}
	flags.Set(flag, fmt.Sprint(value))
	r.Flags = flags.Encode()
	return true
}

// reset gives a flag the value that the user gave it, or none.
func (r *round) reset(flag string, user suite.Knobs) {
	flags := flagsOf(r.Knobs)
	flags[flag] = flagsOf(user)[flag]
	r.Flags = flags.Encode()
}

func (r round) valueBytes() int {
	size, _ := engine.ParseSize(flagsOf(r.Knobs).Get(harness.AdjustValueSize))
	return int(size)
}

// endsCluster reports whether no later round can use the same nodes.
func (r round) endsCluster() bool {
	return r.UpgradeFrom != "" || engine.Test{Nemesis: r.Nemesis}.Does(lasting)
}

// useSmallest moves the round to the smallest cluster. A claim of availability may count on more
// nodes.
func (r *round) useSmallest(o suite.Offer) {
	r.Nodes = o.Smallest
	r.set("availability", "none")
}

// heavy reports whether the load may saturate the store and the machine.
func (r round) heavy() bool { return r.Rate > heavyRate || r.Rate*float64(r.valueBytes()) > 1<<20 }

// allowShedding checks no availability under a heavy load.
func (r *round) allowShedding() {
	if r.heavy() {
		r.set("availability", "none")
	}
}

// load describes how the load differs from the default, or is empty.
func (r round) load() string {
	var parts []string
	if r.Rate == saturatingRate {
		parts = append(parts, "saturating load")
	} else if r.Rate > 0 {
		parts = append(parts, fmt.Sprintf("%g/s", r.Rate))
	}
	if size := r.valueBytes(); size > 0 {
		parts = append(parts, fmt.Sprintf("values of %d bytes", size))
	}
	return strings.Join(parts, ", ")
}

// describe names the round in a line of progress.
func (r round) describe(workload string) string {
	if n := strings.Count(workload, together.Separator); n > 1 {
		workload = fmt.Sprint(n+1, " workloads")
	}
	text := workload + " under " + r.Nemesis
	if r.follows != "" {
		text += ", for a lead"
	}
	if r.Nodes > 0 {
		text += ", on " + story.Count(r.Nodes, "node", "nodes")
	}
	if load := r.load(); load != "" {
		text += " (" + load + ")"
	}
	return text
}
