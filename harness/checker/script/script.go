package script

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/optional"
)

var _ optional.MinimalExplainer = checker{}

// Function names the history line whose Result is an [Outcome].
const Function = "scenario"

// FailedStep is the kind of anomaly of a script whose expectation was not met.
const FailedStep = "failed-step"

// ErrMistake marks the end of a script for which its author is to blame, and not the store.
var ErrMistake = errors.New("mistake in the script")

// An Outcome says how a script has ended.
type Outcome struct {
	Steps   []string `json:"steps,omitempty"`   // those that it has begun
	Failure string   `json:"failure,omitempty"` // the expectation that the last step did not meet
	Line    string   `json:"line,omitempty"`    // of that expectation, as FILE:NUMBER
	LastOp  int      `json:"last_op"`           // the index of its last completed request, or -1

	Began   []time.Duration `json:"began,omitempty"`   // of each step, if that is known
	Aborted bool            `json:"aborted,omitempty"` // it has ended early, and the store is not to blame
	// says that the script has destroyed more disks than the store claims to survive, if it has
	ExcessDiskLoss string `json:"excess_disk_loss,omitempty"`
}

// A Failure is an expectation that was not met. The store or the script may be wrong.
type Failure struct {
	Text   string
	Line   string
	LastOp int // of the goroutine that has failed, see [Outcome]
}

func (f *Failure) Error() string { return f.Text }

// OutcomeOf returns the outcome in a history. ok is false unless a script has driven the run.
func OutcomeOf(h []harness.Op) (o Outcome, ok bool) {
	i := slices.IndexFunc(h, isOutcome)
	ok = i >= 0 && json.Unmarshal(h[i].Result, &o) == nil
	if len(o.Steps) == 0 {
		o.Steps = []string{"running the script"}
	}
	return o, ok
}

// WithChecker adds the checker of scripts, if the history has an outcome. It comes last, because a
// proven violation is the better headline.
func WithChecker(checkers []harness.Checker, h []harness.Op) []harness.Checker {
	if !slices.ContainsFunc(h, isOutcome) {
		return checkers
	}
	return append(slices.Clip(checkers), checker{})
}

func isOutcome(op harness.Op) bool {
	return op.Process == harness.FinalProcess && op.F == Function && op.Kind == harness.OK
}

type checker struct{}

func (checker) Name() string { return Function }

// ExplainsMinimally keeps the runner from searching for a smaller history.
func (checker) ExplainsMinimally() {}

func (checker) Check(_ context.Context, h []harness.Op) harness.Finding {
	o, ok := OutcomeOf(h)
	switch {
	case !ok:
		return finding.Unknown("the outcome of the script cannot be read")
	case o.Aborted:
		return finding.Unknown("the script did not get beyond the step %q", o.Steps[len(o.Steps)-1])
	}

	found := finding.Collect(finding.Terms{}, FailedStep)
	checked := story.Count(len(o.Steps), "step", "steps")
	if o.Failure == "" {
		checked += ": " + strings.Join(o.Steps, "; ")
	} else {
		found.Add(FailedStep, 0, func() harness.Anomaly { return explain(o, h) })
	}
	return found.WithCases(len(o.Steps)).Finding(checked, nil, nil)
}

// explain cites the last request, and the successes whose answers the client had to guess. The
// script may have relied on any of those, so package answers then asks what they mean.
func explain(o Outcome, h []harness.Op) harness.Anomaly {
	where := ""
	if o.Line != "" {
		where = " at " + o.Line
	}
	a := harness.Anomaly{Story: []string{
		fmt.Sprintf("In the step %q, the expectation%s was not met: %s", o.Steps[len(o.Steps)-1], where, o.Failure),
	}}

	var recent RecentRequests
	for _, op := range h {
		if !IsRequest(op) || op.Kind == harness.Invoke || op.Index > o.LastOp {
			continue
		}

		recent.Add(op)
		if op.Index == o.LastOp || op.Kind == harness.OK && op.AnswerDoubt() != "" {
			a.Key, a.Ops = op.Key, append(a.Ops, op.Index)
		}
	}

	if len(recent) > 0 {
		a.Story = append(a.Story, "The last requests: "+strings.Join(recent, "; ")+".")
	}
	return a
}
