package property

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
	"cartwheel/harness/checker/story"
	"cartwheel/internal/checker/uptime"
	"cartwheel/internal/text/plaintext"
	"cartwheel/internal/text/storeerror"
)

// Kinds of anomalies that [Liveness] finds.
const (
	// Unrecovered is a node that never served again after all faults were healed.
	Unrecovered = "unrecovered"
	// PermanentError means that no node served again, and all return the same non-retryable error.
	// Usually the store has lost its data.
	PermanentError = "permanent-error"
)

// Liveness checks that the store served enough requests to be tested. A store that serves nothing
// violates no consistency model, so a run is unknown if
//
//   - the store rejected most reads or most writes while no fault was active,
//   - a fault was injected while the store was already down, or
//   - a key could not be read through every node at the end.
//
// It is invalid if a node never served again after the last fault was healed. A store may reject
// any request during a fault and shortly after.
func Liveness() harness.Checker { return liveness{} }

type liveness struct{ pace harness.Pace }

func (liveness) Name() string { return "liveness" }

// Brief tells the checker how slow the store may be.
func (liveness) Brief(p harness.Plan) harness.Checker { return liveness{p.Terms.Pace} }

func (l liveness) Check(ctx context.Context, h []harness.Op) harness.Finding {
	return finding.NewChecker(l.Name(), l.check).Check(ctx, h)
}

// A class is reads or writes.
type class struct {
	name   string
	writes bool
	// least is the fraction of these requests that at least one node must serve while no fault is
	// active. It is lower for writes, which only one node at a time may accept.
	least float64
}

var classes = []class{{"read", false, 0.5}, {"write", true, 0.25}}

const (
	// sampleMin is the fewest requests from which a share is computed.
	sampleMin = 10
	// errorMax is how many characters of an error a headline quotes.
	errorMax = 120
	// downMin is how long an outage must have lasted for the store to count as down.
	downMin = time.Second
)

func (l liveness) check(_ context.Context, h []harness.Op) harness.Finding {
	requests, faults := requestsOf(h), faultsOf(h)
	if len(requests) == 0 {
		return finding.Unknown("no client ran an operation")
	}
	end := requests[len(requests)-1].to
	free := faultFree(faults, uptime.RecoveryTime(l.pace), end)
	var doubts []string
	var longest time.Duration
	wasted := make(map[string]span) // the outage that covered each fault, by fault ID
	for _, c := range classes {
		if !slices.ContainsFunc(requests, func(r request) bool { return r.write == c.writes }) {
			continue // all operations of a queue are writes
		}
		down := outages(requests, c.writes)
		if doubt := c.rejected(requests, down, free); doubt != "" && len(doubts) == 0 {
			doubts = append(doubts, doubt)
		}
		for _, d := range down {
			longest = max(longest, d.to-d.from)
			for _, f := range faults {
				if d.from <= f.from-downMin && d.to >= min(f.held, end) {
					wasted[f.id] = d
				}
			}
		}
	}
	doubts = append(doubts, wastedFaults(faults, wasted)...)
	found := finding.Collect(finding.Terms{}, PermanentError, Unrecovered)
	dead, common, unread := finalService(found, h, requests, faults, wasted)
	f := found.Finding(fmt.Sprintf("that the store made progress; its longest outage took %s",
		seconds(longest)), append(doubts, unread...),
		map[string]float64{"longest_outage_seconds": longest.Seconds()})
	if common != "" {
		f.Summary = fmt.Sprintf("every node still answers %q, %s after all faults were healed",
			plaintext.Clip(common, errorMax), seconds(h[len(h)-1].Time-lastHealed(faults)))
	} else if len(dead) > 0 {
		f.Summary = fmt.Sprintf("%s never served again in the %s after all faults were healed "+
			"(if the store needs longer, raise --settle, or --startup for restarts)",
			story.Nodes(dead), seconds(h[len(h)-1].Time-lastHealed(faults)))
	}
	return f
}

// rejected describes how the store failed to serve this class of requests while no fault was
// active, or returns "".
func (c class) rejected(requests []request, down, free []span) string {
	var total, lost time.Duration
	for _, s := range free {
		total += s.to - s.from
		for _, d := range down {
			if d.to-d.from >= downMin { // ignore the short gaps that aborted transactions cause
				lost += s.overlap(d)
			}
		}
	}
	asked, served := make(map[harness.NodeID]int), make(map[harness.NodeID]int)
	all, ok, lastError := 0, 0, ""
	for _, r := range requests {
		within := func(s span) bool { return s.from <= r.from && r.to <= s.to }
		if r.write != c.writes || !slices.ContainsFunc(free, within) {
			continue
		}
		all++
		if asked[r.node]++; r.served {
			ok++
			served[r.node]++
		} else {
			lastError = fmt.Sprintf(" (last error: %q)", r.err)
		}
	}
	enough := all < sampleMin
	for n := range asked {
		enough = enough || float64(served[n]) >= c.least*float64(asked[n])
	}
	switch {
	case !enough:
		return fmt.Sprintf("only %d of %d %ss succeeded while no fault was active%s", ok, all,
			c.name, lastError)
	case lost > total/2: // hanging requests are few, so also compare by time
		return fmt.Sprintf("no %s succeeded for %s of the %s without a fault%s", c.name,
			seconds(lost), seconds(total), lastError)
	}
	return ""
}

// wastedFaults reports faults that began and ended within an outage, and so tested nothing. An
// outage during an overlapping fault is legitimate, so such faults are reported only if most
// faults were wasted.
func wastedFaults(faults []fault, wasted map[string]span) []string {
	var ids []string
	var first span
	var activeUntil time.Duration
	for _, f := range faults {
		d, ok := wasted[f.id]
		if ok && (activeUntil <= f.from || len(wasted) > len(faults)/2) {
			if ids = append(ids, f.id); len(ids) == 1 {
				first = d
			}
		}
		activeUntil = max(activeUntil, f.to)
	}
	if len(ids) == 0 {
		return nil
	}
	return []string{fmt.Sprintf(
		"%d of %s (%s) hit a store that was already down, from %s to %s, and tested nothing",
		len(ids), story.Count(len(faults), "fault", "faults"), strings.Join(ids, ", "),
		story.Time(first.from), story.Time(first.to))}
}

func lastHealed(faults []fault) (at time.Duration) {
	for _, f := range faults {
		at = max(at, f.to)
	}
	return at
}

// finalService checks the final reads. It records and returns the nodes that never recovered, and
// their common permanent error if no node recovered. It returns doubts for other nodes that failed
// some final reads.
func finalService(found *finding.Collector, h []harness.Op, requests []request, faults []fault,
	wasted map[string]span,
) (dead []harness.NodeID, common string, doubts []string) {
	// Blame the faults only if the store worked before them, and all were verifiably healed.
	blame := len(faults) > 0 && wasted[faults[0].id] == span{} &&
		!slices.ContainsFunc(faults, func(f fault) bool { return !f.verified })
	healed := lastHealed(faults)
	served := make(map[harness.NodeID]bool)
	for _, r := range requests {
		served[r.node] = served[r.node] || r.served && r.from >= healed
	}
	unread := make(map[harness.NodeID]map[string]bool)
	failure := make(map[harness.NodeID]harness.Op)
	for _, op := range h {
		if op.F != harness.ReplicaRead || op.Kind == harness.Invoke {
			continue
		}
		if unread[op.Node] == nil {
			unread[op.Node] = make(map[string]bool)
		}
		if op.Kind == harness.OK {
			served[op.Node] = true
			delete(unread[op.Node], op.Key)
		} else {
			unread[op.Node][op.Key], failure[op.Node] = true, op
		}
	}
	hasKey := func(op harness.Op) bool { return op.Process >= 0 && len(op.AllKeys()) > 0 }
	if len(unread) == 0 && slices.ContainsFunc(h, hasKey) {
		return nil, "", []string{"no key was read at the end"}
	}
	down := func(n harness.NodeID) bool {
		return blame && !served[n] && !strings.Contains(failure[n].Error, storeerror.NoClient)
	}
	var errs []string
	for _, n := range slices.Sorted(maps.Keys(unread)) {
		if down(n) {
			errs = append(errs, failure[n].Error)
		}
	}
	kind := Unrecovered
	if common = storeerror.Permanent(errs...); common != "" && len(errs) == len(unread) {
		kind = PermanentError
	} else {
		common = ""
	}
	for _, n := range slices.Sorted(maps.Keys(unread)) {
		op := failure[n]
		switch {
		case len(unread[n]) == 0:
		case down(n) && common == "" && uptime.Starved(h, healed):
			doubts = append(doubts, fmt.Sprintf("%s did not serve again, but the machine was "+
				"overloaded (%q)", n, op.Error))
		case down(n):
			dead = append(dead, n)
			found.Add(kind, 0, func() harness.Anomaly {
				return harness.Anomaly{Ops: []int{op.Index}, Story: []string{
					fmt.Sprintf("The last fault was healed at %s, and %s has served no request since.",
						story.Time(healed), n),
					fmt.Sprintf("At %s it still failed with %q.", story.Time(op.Time), op.Error),
				}}
			})
		default:
			doubts = append(doubts, fmt.Sprintf("%s did not answer the final reads of %s (%q)", n,
				story.Count(len(unread[n]), "key", "keys"), op.Error))
		}
	}
	return dead, common, doubts
}
