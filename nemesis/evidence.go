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
	before = "before"
	during = "during"
	after  = "after"
)

const (
	// probes of a link that should be open before it counts as blocked; degraded links lose probes
	looksMax = 6
	// maximum failed probes that are reported individually, per stage and expectation
	probesMax = 20
	// how long to wait for another fault to restart a node, and for the node to report its time
	beginLimit = 8 * time.Second
	retryEvery = 100 * time.Millisecond // polling interval
	// how long to wait for links to carry packets again; one probe takes seconds on a busy machine
	openLimit = 15 * time.Second
	heldLimit = time.Minute // how long to wait for other faults to release most nodes
)

// A proof collects the evidence of one fault.
type proof struct {
	*harness.Evidence
	now func() time.Duration
}

func (p proof) problem(format string, args ...any) {
	p.Problems = append(p.Problems, fmt.Sprintf(format, args...))
}

// missed records the problem that the fault had nothing to affect.
func (p proof) missed(why string) {
	p.Missed = true
	p.problem("%s", why)
}

func (p proof) probe(when, what string, want, got bool) {
	p.Probes = append(p.Probes, harness.Probe{
		When: when, What: what, Want: want, Got: got,
		Time: p.now(),
	})
}

// links records whether all the links were in the expected state, and lists those that were not.
func (p proof) links(when string, links []harness.Link, open bool, seen map[harness.Link]bool) {
	if len(links) == 0 {
		return
	}
	state := map[bool]string{true: "open", false: "blocked"}
	var wrong []harness.Link
	for _, l := range links {
		if got, ok := seen[l]; !ok || got != open {
			wrong = append(wrong, l)
		}
	}
	p.probe(when, fmt.Sprintf("%d links %s", len(links), state[open]), true, len(wrong) == 0)
	for i, l := range wrong {
		if i == probesMax {
			break
		}
		p.probe(when, fmt.Sprintf("%s->%s open", l.From, l.To), open, !open)
	}
	if len(wrong) > 0 {
		p.problem("%s: %d of %d links were not %s, among them %s->%s",
			when, len(wrong), len(links), state[open], wrong[0].From, wrong[0].To)
	}
}

// observable returns the links for which a probe has a result. It omits, and records, the links of
// dead nodes without a network and of absent nodes, which cannot be probed.
func (p proof) observable(
	when string,
	links []harness.Link,
	seen map[harness.Link]bool,
) []harness.Link {
	some := slices.DeleteFunc(slices.Clone(links), func(l harness.Link) bool {
		_, told := seen[l]
		return !told
	})
	if left := len(links) - len(some); left > 0 {
		p.probe(when, fmt.Sprintf("%d links of dead nodes, left out", left), true, true)
	}
	return some
}

// state records whether a node is in a state, such as "n3 paused". It records a problem if that
// differs from want or cannot be determined.
func (p proof) state(when string, n harness.NodeID, state string, want bool, look func() (bool,
	error),
) {
	got, err := look()
	if err != nil {
		p.problem("%s: it is not known whether %s is %s: %v", when, n, state, err)
		return
	}
	p.probe(when, fmt.Sprintf("%s %s", n, state), want, got)
	switch {
	case want && !got:
		p.problem("%s: %s is not %s", when, n, state)
	case got && !want:
		p.problem("%s: %s is %s", when, n, state)
	}
}

// hitLimit is how long healing waits for a fault to affect its first packet or operation. On a
// busy machine a fault may be injected late, while its heal is still on time.
const hitLimit = 3 * time.Second

// awaitHit polls until look reports that the fault has had an effect, for at most hitLimit.
func awaitHit(ctx context.Context, look func() bool) {
	ctx, cancel := context.WithTimeout(ctx, hitLimit)
	defer cancel()
	for !look() && ctxtime.Sleep(ctx, retryEvery) {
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
		if !ctxtime.Sleep(ctx, retryEvery) {
			return err
		}
	}
}
