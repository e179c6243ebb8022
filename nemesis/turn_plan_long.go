package nemesis

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
)

// A short outage may be one slow failover, so it violates no claim of availability. Each kind of
// fault under which requests hang therefore has one long fault that the claim covers. These come
// first, because the checker cannot blame an outage on the store after some other kinds.

// gapAfterLongFault is the time after a long fault.
const gapAfterLongFault = 500 * time.Millisecond

// survivableFaultNames returns the names of a kind's faults under which some nodes must still
// serve.
func (t Turns) survivableFaultNames(title string) (names []string) {
	kind, given, limited := strings.Cut(title, "=")
	if t.Outage == 0 || t.TimingOverride.FaultMax > 0 || t.hasNoOwnTurn(title) ||
		kind != PauseKind && kind != PartitionKind {
		return nil
	}

	for _, f := range []struct {
		name   string
		away   int
		chosen bool // by default
	}{
		{"one", 1, kind == PauseKind},
		{"isolate", 1, kind == PartitionKind},
		{harness.Leader, 1, false},
		{"minority", (t.Nodes - 1) / 2, true},
		{"halves", t.Nodes / 2, kind == PartitionKind},
	} {
		if limited {
			f.chosen = slices.Contains(strings.Split(given, "+"), f.name)
		}
		if f.chosen && 0 < f.away && f.away <= t.Tolerated {
			names = append(names, f.name)
		}
	}
	return names
}

// Reserved returns the part of a kind's [Turns.Length] that a short load must not shorten.
func (t Turns) Reserved(title string) time.Duration {
	if len(t.survivableFaultNames(title)) == 0 {
		return 0
	}
	return t.Outage + gapAfterLongFault
}

// longFault returns the long fault of a nemesis, if it has one.
func (t Turns) longFault(r *rand.Rand, title string, samples []harness.Fault) (harness.Fault, bool) {
	kind, _, _ := strings.Cut(title, "=")
	var names []faultName
	for _, name := range t.survivableFaultNames(title) {
		names = append(names, faultName{kind, name})
	}
	f, ok := drawSampleByName(r, samples, names...)
	f.Start = 0
	f.Stop = t.Outage
	return f, ok
}

// drawSampleByName draws one of the names that the samples have, and then a sample with it.
func drawSampleByName(r *rand.Rand, samples []harness.Fault, names ...faultName) (harness.Fault, bool) {
	for _, i := range r.Perm(len(names)) {
		for _, j := range r.Perm(len(samples)) {
			if names[i] == (faultName{samples[j].Kind, samples[j].Name}) {
				return samples[j], true
			}
		}
	}
	return harness.Fault{}, false
}
