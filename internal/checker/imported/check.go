package imported

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/runner"
)

// Options say how to read and check histories. Errors name the options by the flags of "cartwheel
// check".
type Options struct {
	Model       string        // the name of one of [Models], or an alias
	Independent bool          // EDN values are [key value] pairs
	Initial     string        // the value of every register before the history; empty: none
	Order       string        // [OrderAuto] (the default), [OrderLines] or [OrderTime]
	Budget      time.Duration // the time limit of each checker
	KeepHistory bool          // the caller needs the operations, so no file is checked as a stream

	Isolation  string // an isolation model or a quorum model; empty: the default of Model
	Total      *int64 // the sum of a bank's balances; nil: the sum in the first read
	Overdrafts bool   // a bank's balances may be negative

	memoryBytes int64 // 0: what the process may use
}

// A Checker checks history files against one model.
type Checker struct {
	Options
	model                checker.Model
	streamThresholdBytes int64 // the size in bytes from which a file is checked line by line
}

// New returns a Checker, or an error if the options do not fit the model.
func New(o Options) (*Checker, error) {
	o.Order = cmp.Or(o.Order, OrderAuto)
	var err error
	if o.Isolation, err = canonicalIsolationName(o.Isolation); err != nil {
		return nil, err
	}

	m, err := o.findModel()
	switch {
	case err != nil:
		return nil, err
	case o.Initial != "" && !isRegister(m):
		return nil, fmt.Errorf("--initial is for registers, not for %s", m.Name)
	case !slices.Contains([]string{OrderAuto, OrderLines, OrderTime}, o.Order):
		return nil, fmt.Errorf("--order %q: want auto, lines or time", o.Order)
	}
	return &Checker{Options: o, model: m, streamThresholdBytes: defaultStreamThreshold}, nil
}

var errNoOperations = errors.New("the file has no operations: docs/reference/HISTORY.md says what a line must contain")

// Check checks a history file, or the one in a folder; "-" is standard input. It also returns the
// operations as the checkers saw them, unless it checked the file as a stream. An error means that
// the file cannot be read as a history of the model.
func (c *Checker) Check(ctx context.Context, name string) (harness.Result, []harness.Op, error) {
	if res, err := c.checkWithoutLoading(ctx, name); !errors.Is(err, errMustLoad) {
		return res, nil, err
	}
	h, err := c.readHistory(name, ednShape(c.model))
	if err == nil && len(h.ops) == 0 {
		err = errNoOperations
	}
	if err != nil {
		return harness.Result{}, nil, err
	}
	return c.checkLoaded(ctx, h)
}

func (c *Checker) checkLoaded(ctx context.Context, l loadedHistory) (harness.Result, []harness.Op, error) {
	m := c.modelFor(l.ops)
	coverage := c.newReadBackCoverage(m)
	h, changes, err := c.normalizeHistory(m, l, coverage)
	if err != nil {
		return harness.Result{}, nil, err
	}
	res := runner.CheckModel(ctx, m.Name, m.Checkers(), m.Unique, h, c.Budget)
	if !isTransactional(m) { // the transaction checkers do their own read-back check
		coverage.qualifyValidResult(&res)
	}
	res.Reasons = slices.Concat(res.Reasons, l.notes, changes, c.misconfigurationHints(m, res, h))
	return res, h, nil
}
