package nemesis

import (
	"context"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
)

// Stages of a fault's observations.
const (
	phaseBefore = "before"
	phaseDuring = "during"
	phaseAfter  = "after"
)

const (
	// probes of a link that should be open before it counts as blocked; degraded links lose probes
	linkProbeTriesMax = 6
	// maximum failed probes that are reported individually, per stage and expectation
	reportedProbesMax = 20
	// how long to wait for another fault to restart a node, and for the node to report its time
	nodeRestartTimeout = 8 * time.Second
	retryInterval      = 100 * time.Millisecond // polling interval
	// how long to wait for links to carry packets again; one probe takes seconds on a busy machine
	linkReopenTimeout  = 15 * time.Second
	nodeReleaseTimeout = time.Minute // how long to wait for other faults to release most nodes
)

// An evidenceRecorder collects the evidence of one fault.
type evidenceRecorder struct {
	*harness.Evidence
	now func() time.Duration
}

func (r evidenceRecorder) addProblem(format string, args ...any) {
	r.Problems = append(r.Problems, fmt.Sprintf(format, args...))
}

// markNothingAffected records the problem that the fault had nothing to affect.
func (r evidenceRecorder) markNothingAffected(why string) {
	r.Missed = true
	r.addProblem("%s", why)
}

func (r evidenceRecorder) addProbe(when, what string, want, got bool) {
	r.Probes = append(r.Probes, harness.Probe{When: when, What: what, Want: want, Got: got, Time: r.now()})
}

// recordLinkStates records whether all the links were in the expected state, and lists those that
// were not.
func (r evidenceRecorder) recordLinkStates(when string, links []harness.Link, open bool, seen map[harness.Link]bool) {
	if len(links) == 0 {
		return
	}

	state := map[bool]string{true: "open", false: "blocked"}
	var unexpected []harness.Link
	for _, l := range links {
		if got, ok := seen[l]; !ok || got != open {
			unexpected = append(unexpected, l)
		}
	}

	r.addProbe(when, fmt.Sprintf("%d links %s", len(links), state[open]), true, len(unexpected) == 0)
	for i, l := range unexpected {
		if i == reportedProbesMax {
			break
		}
		r.addProbe(when, fmt.Sprintf("%s->%s open", l.From, l.To), open, !open)
	}

	if len(unexpected) > 0 {
		r.addProblem("%s: %d of %d links were not %s, among them %s->%s",
			when, len(unexpected), len(links), state[open], unexpected[0].From, unexpected[0].To)
	}
}

// observableLinks returns the links for which a probe has a result. It omits, and records, the
// links of dead nodes without a network and of absent nodes, which cannot be probed.
func (r evidenceRecorder) observableLinks(
	when string, links []harness.Link, seen map[harness.Link]bool,
) []harness.Link {
	observable := slices.DeleteFunc(slices.Clone(links), func(l harness.Link) bool {
		_, probed := seen[l]
		return !probed
	})
	if left := len(links) - len(observable); left > 0 {
		r.addProbe(when, fmt.Sprintf("%d links of dead nodes, left out", left), true, true)
	}
	return observable
}

// checkNodeState records whether a node is in a state, such as "n3 paused". It records a problem if
// that differs from want or cannot be determined.
func (r evidenceRecorder) checkNodeState(
	when string, n harness.NodeID, state string, want bool, observe func() (bool, error),
) {
	got, err := observe()
	if err != nil {
		r.addProblem("%s: it is not known whether %s is %s: %v", when, n, state, err)
		return
	}
	r.addProbe(when, fmt.Sprintf("%s %s", n, state), want, got)
	switch {
	case want && !got:
		r.addProblem("%s: %s is not %s", when, n, state)
	case got && !want:
		r.addProblem("%s: %s is %s", when, n, state)
	}
}

// effectTimeout is how long healing waits for a fault to affect its first packet or operation. On a
// busy machine a fault may be injected late, while its heal is still on time.
const effectTimeout = 3 * time.Second

// awaitEffect polls until hasEffect reports that the fault has had an effect, for at most
// effectTimeout.
func awaitEffect(ctx context.Context, hasEffect func() bool) {
	ctx, cancel := context.WithTimeout(ctx, effectTimeout)
	defer cancel()
	for !hasEffect() && ctxtime.Sleep(ctx, retryInterval) {
	}
}

// retry calls undo until it succeeds or ctx ends. Healing must not give up early, because a
// leftover fault would invalidate the rest of the run.
func retry(ctx context.Context, undo func() error) error {
	for {
		err := undo()
		if err == nil {
			return nil
		}
		if !ctxtime.Sleep(ctx, retryInterval) {
			return err
		}
	}
}
