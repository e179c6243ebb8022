package nemesis

import (
	"context"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
)

// Stages of a fault's observations.
const (
	before = "before"
	during = "during"
	after  = "after"
)

const (
	// at links that have to be open, before they count as cut: bad ones lose probes
	looksMax = 6
	// failed probes reported one by one, for each stage and expectation
	probesMax = 20
	// for a node to be started by whoever holds it, and to tell its time
	beginLimit = 8 * time.Second
	retryEvery = 100 * time.Millisecond // between two looks at what should come true soon
	// for links to carry packets again; a look alone takes seconds on a busy machine
	openLimit = 15 * time.Second
	heldLimit = time.Minute // for other faults to let go of most nodes
)

// A proof collects evidence.
type proof struct {
	*harness.Evidence
	now func() time.Duration
}

func (p proof) problem(format string, args ...any) {
	p.Problems = append(p.Problems, fmt.Sprintf(format, args...))
}

// missed notes the problem that the fault met nothing to affect.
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

// links records how many of the links were as wanted, and those that were not.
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

// observable returns the links of which a probe tells. It leaves out, and records, those of
// dead nodes that have no network: nothing can be found out about them.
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

// state records whether a node is in a state, "n3 paused", and a problem if that is not as
// wanted or cannot be told.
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

// hitLimit is how long a fault may take to meet its first packet or operation. On a busy
// machine it may begin late, and its heal does not wait for that.
const hitLimit = 3 * time.Second

// awaitHit waits until a look finds that the fault has met something, but not longer than
// hitLimit.
func awaitHit(ctx context.Context, look func() bool) {
	ctx, cancel := context.WithTimeout(ctx, hitLimit)
	defer cancel()
	for !look() && wait(ctx, retryEvery) {
	}
}

// wait sleeps and reports whether ctx let it.
func wait(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}

// persist retries until it succeeds or ctx is over: what a fault leaves behind would spoil the
// rest of the run.
func persist(ctx context.Context, undo func() error) error {
	for {
		err := undo()
		if err == nil {
			return nil
		}
		if !wait(ctx, retryEvery) {
			return err
		}
	}
}
