package property

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/uptime"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
)

// Kinds of anomalies that [LivenessChecker] finds.
const (
	// Unrecovered is a node that never served again after all faults were healed, or that has
	// stopped taking writes for good. It is also a store that has done so for several keys.
	Unrecovered = "unrecovered"
	// UnreadableKey is a key with an acknowledged write whose reads fail on all nodes for good,
	// although the nodes read other keys. Its data is lost.
	UnreadableKey = "unreadable-key"
	// PermanentError means that no node served again, and all return the same non-retryable error.
	// Usually the store has lost its data.
	PermanentError = "permanent-error"
	// Hang is a node that runs, but whose reads or writes all time out for good.
	Hang = "hang"
	// StuckChange is a membership change that neither ended nor was refused.
	StuckChange = "stuck-membership-change"
)

// LivenessChecker checks that the store served enough requests to be tested. A store that serves
// nothing violates no consistency model, so a run is unknown if
//
//   - the store rejected most reads or most writes while no fault was active,
//   - a fault was injected while the store was already down, or
//   - a key could not be read through every node at the end.
//
// It is invalid if a node never served again after the last fault was healed, if a node hangs or
// no longer takes writes, if keys can no longer be read or written, or if a membership change is
// stuck.
// A store may reject any request during a fault and shortly after.
func LivenessChecker() harness.Checker { return livenessChecker{} }

type livenessChecker struct {
	pace   harness.TimeLimits
	claim  uptime.Claim
	nodes  []harness.NodeID
	layout harness.Layout
	model  harness.ConsistencyModel
	// The run has large values or unusual keys, some of which a correct store may refuse.
	unusualWrites bool
}

func (livenessChecker) Name() string { return "liveness" }

// WithPlan tells the checker how slow the store may be, and how many nodes it can do without.
func (livenessChecker) WithPlan(p harness.Plan) harness.Checker {
	claim, _ := uptime.Parse(p.Terms.Availability) // the checker of availability reports an error
	unusualWrites := p.Terms.Traffic.ValueBytes > 0 || p.Terms.Traffic.UnusualKeys
	return livenessChecker{p.Terms.TimeLimits, claim, p.Nodes, p.Layout, p.Terms.Model, unusualWrites}
}

func (l livenessChecker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	return l.CheckBatches(ctx, batch.Of(h))
}

func (l livenessChecker) CheckBatches(ctx context.Context, h *batch.History) harness.Finding {
	return batch.NewChecker(l.Name(), l.check).CheckBatches(ctx, h)
}

// A requestClass is reads or writes.
type requestClass struct {
	name   string
	writes bool
	// minServedShare is the fraction of these requests that at least one node must serve while no
	// fault is active. The fraction is lower for writes, because a store may accept writes on only
	// one node at a time.
	minServedShare float64
}

func (c requestClass) matches(r batch.Request) bool { return r.Inv.Changes == c.writes }

var requestClasses = []requestClass{{"read", false, 0.5}, {"write", true, 0.25}}

const (
	// requestsForShareMin is the fewest requests from which a share is computed.
	requestsForShareMin = 10
	// outageDurationMin is how long an outage must have lasted for the store to count as down.
	outageDurationMin = time.Second
)

func (l livenessChecker) check(_ context.Context, h *batch.History) harness.Finding {
	requests := h.Requests().Ended()
	faults := timeline.Windows(h.Shared())
	slices.SortStableFunc(faults, func(a, b timeline.Window) int { return cmp.Compare(a.Begun, b.Begun) })

	var count int
	var end time.Duration
	for r := range requests.All() {
		count, end = count+1, max(end, r.Done.Time)
	}
	if count == 0 {
		return finding.Unknown("no client ran an operation")
	}

	free := faults.CalmSpans(uptime.AllowedRecoveryTime(l.pace), end)
	var doubts []string
	cause := doubt.NotServing
	var longest time.Duration
	wasted := make(map[string]timeSpan) // the outage that covered each fault, by fault ID
	for _, c := range requestClasses {
		if !requests.Contains(c.matches) {
			continue // for example, a queue has no reads: all its operations are writes
		}
		down := findOutages(requests, c.writes)
		if rejections := c.describeRejections(requests, down, free); rejections != "" && len(doubts) == 0 {
			doubts, cause = append(doubts, rejections), doubt.RequestsRejected
		}
		for _, d := range down {
			longest = max(longest, d.to-d.from)
			for _, f := range faults {
				restart := f.Fault.Name == harness.OwnCrash // the store is expected to be down
				wasDown := d.from <= f.Begun-outageDurationMin && d.askedAllBy <= f.Begun
				if !restart && wasDown && d.to >= min(f.LastConfirmedActive, end) {
					wasted[f.Fault.ID] = d.timeSpan
				}
			}
		}
	}
	doubts = append(doubts, wastedFaultDoubts(faults, wasted)...)
	rc := l.newRecoveryCheck(h, requests, faults)
	rc.downBeforeFaults = len(faults) > 0 && wasted[faults[0].Fault.ID] != timeSpan{}
	summary := rc.check()
	rc.warnOfFailingFunctions()
	rc.warnOfFunctionsThatStopped()
	if l.model != harness.Linearizable && l.model != harness.StrictSerializable {
		rc.warnOfNeverWritableNodes()
	}
	f := rc.found.WithCases(count).Finding(
		"that the store made progress; its longest outage took "+formatSeconds(longest),
		append(doubts, rc.doubts...),
		map[string]float64{"longest_outage_seconds": longest.Seconds()})
	f.Summary, f.Warnings = cmp.Or(summary, f.Summary), rc.warnings

	if len(doubts) == 0 && uptime.WasOverloadedSince(rc.outline, rc.lastHeal) {
		cause = doubt.Overloaded
	}
	return doubt.IfUnknown(f, cause)
}

// describeRejections describes how the store failed to serve this class of requests while no fault
// was active, or returns "".
func (c requestClass) describeRejections(requests batch.Requests, down []outage, free timeline.Spans) string {
	var total, lost time.Duration
	var freeTimes batch.Intervals
	for _, s := range free {
		freeTimes.Add(s.From, s.To)
		total += s.To - s.From
		for _, d := range down {
			if d.to-d.from >= outageDurationMin { // ignore the short gaps that aborted transactions cause
				lost += d.overlap(timeSpan{s.From, s.To})
			}
		}
	}
	asked, served := make(map[harness.NodeID]int), make(map[harness.NodeID]int)
	var all, ok int
	var lastFailure batch.Completion
	for r := range requests.Where(c.matches).Where(freeTimes.Contain).All() {
		all++
		if asked[r.Inv.Node]++; r.Served() {
			ok++
			served[r.Inv.Node]++
		} else if r.Done.Index >= lastFailure.Index {
			lastFailure = r.Done
		}
	}

	lastError := ""
	if ok < all {
		lastError = fmt.Sprintf(" (last error: %q)", lastFailure.Error)
	}
	enough := all < requestsForShareMin
	for n := range asked {
		enough = enough || float64(served[n]) >= c.minServedShare*float64(asked[n])
	}
	switch {
	case !enough:
		return fmt.Sprintf("only %d of %d %ss succeeded while no fault was active%s", ok, all, c.name, lastError)
	case lost > total/2: // hanging requests are few, so also compare by time
		return fmt.Sprintf("no %s succeeded for %s of the %s without a fault%s",
			c.name, formatSeconds(lost), formatSeconds(total), lastError)
	}
	return ""
}

// wastedFaultDoubts reports faults that began and ended within an outage, and so tested nothing. If
// an earlier fault was still active when a fault began, the outage is legitimate. Such a fault is
// reported only if most faults were wasted.
func wastedFaultDoubts(faults timeline.Faults, wasted map[string]timeSpan) []string {
	var ids []string
	var first timeSpan
	var activeUntil time.Duration
	for _, f := range faults {
		d, ok := wasted[f.Fault.ID]
		if ok && (activeUntil <= f.Begun || len(wasted) > len(faults)/2) {
			if ids = append(ids, f.Fault.ID); len(ids) == 1 {
				first = d
			}
		}
		activeUntil = max(activeUntil, f.Healed)
	}

	if len(ids) == 0 {
		return nil
	}

	return []string{fmt.Sprintf("%d of %s (%s) hit a store that was already down, from %s to %s, and tested nothing",
		len(ids), story.Count(len(faults), "fault", "faults"), strings.Join(ids, ", "),
		story.Time(first.from), story.Time(first.to))}
}
