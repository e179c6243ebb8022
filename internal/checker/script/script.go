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
	"cartwheel/harness/checker/finding"
	"cartwheel/harness/checker/story"
	"cartwheel/internal/optional"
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
	LastOp  int      `json:"last_op"`           // the index of its last completed request, or -1

	Began   []time.Duration `json:"began,omitempty"`   // of each step, if that is known
	Aborted bool            `json:"aborted,omitempty"` // it has ended early, and the store is not to blame
}

// OutcomeOf returns the outcome in a history. ok is false unless a script has driven the run.
func OutcomeOf(h []harness.Op) (o Outcome, ok bool) {
	i := slices.IndexFunc(h, isOutcome)
	ok = i >= 0 && json.Unmarshal(h[i].Result, &o) == nil
	if len(o.Steps) == 0 {
		o.Steps = []string{"running the script"}
	}
	return o, ok
}

// WithChecker puts the checker of scripts first, if the history has an outcome.
func WithChecker(checkers []harness.Checker, h []harness.Op) []harness.Checker {
	if !slices.ContainsFunc(h, isOutcome) {
		return checkers
	}
	return append([]harness.Checker{checker{}}, checkers...)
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
	return found.Among(len(o.Steps)).Finding(checked, nil, nil)
}

func explain(o Outcome, h []harness.Op) harness.Anomaly {
	a := harness.Anomaly{Story: []string{fmt.Sprintf("The step %q failed: %s", o.Steps[len(o.Steps)-1], o.Failure)}}
	if i := slices.IndexFunc(h, func(op harness.Op) bool { return op.Index == o.LastOp }); i >= 0 {
		last := h[i]
		a.Key, a.Ops = last.Key, []int{last.Index}
		a.Story = append(a.Story, fmt.Sprintf("The last request was a %s of key %s at %s, which ended at %s.",
			last.F, last.KeyOrPrefix(), last.Node, story.Time(last.Time)))
	}
	return a
}
