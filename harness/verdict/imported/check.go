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
	"cartwheel/harness/checker/register"
	"cartwheel/harness/verdict"
)

// Options say how to read and check histories. Errors name the options by the flags of "cartwheel
// check".
type Options struct {
	Model       string          // the name of one of [Models], or an alias
	Independent bool            // EDN values are [key value] pairs
	Initial     string          // the value of every register before the history; empty: none
	Order       string          // [OrderAuto] (the default), [OrderLines] or [OrderTime]
	Budget      time.Duration   // the time limit of each checker
	Search      register.Limits // of the search on each register
	KeepHistory bool            // the caller needs all operations

	Isolation  string // an isolation model or a quorum model; empty: the default of Model
	Total      *int64 // the sum of a bank's balances; nil: the sum in the first read
	Overdrafts bool   // a bank's balances may be negative

	memoryBytes int64 // 0: what the process may use
	spillBytes  int64 // see [batch.Options]; 0: the default
}

// A Checker checks history files against one model.
type Checker struct {
	Options
	model checker.Model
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
	return &Checker{Options: o, model: m}, nil
}

var errNoOperations = errors.New("the file has no operations: docs/reference/HISTORY.md says what a line must contain")

// Check checks a history file, or the one in a folder; "-" is standard input. With KeepHistory, it
// also returns the operations as the checkers saw them. An error means that the file cannot be read
// as a history of the model.
func (c *Checker) Check(ctx context.Context, name string) (harness.Result, []harness.Op, error) {
	file, err := openHistory(name)
	if err != nil {
		return harness.Result{}, nil, err
	}
	defer file.close()

	src, err := c.newSource(ctx, file)
	if err != nil {
		return harness.Result{}, nil, err
	}
	return c.checkSource(ctx, src)
}

func (c *Checker) checkSource(ctx context.Context, src source) (res harness.Result, ops []harness.Op, err error) {
	h, err := c.load(ctx, src)
	if err != nil {
		return res, nil, err
	}
	defer h.Close()

	m := h.model
	res = verdict.CheckModel(ctx, m.Name, c.Search.Apply(m.Checkers()), m.Unique, h.History, c.Budget)
	if !isTransactional(m) { // the transaction checkers do their own read-back check
		h.coverage.qualifyValidResult(&res)
	}
	res.Reasons = slices.Concat(res.Reasons, h.notes, c.misconfigurationHints(m, res, h.Excerpt(res.Findings...)))

	if c.KeepHistory {
		ops, err = h.All()
	}
	return res, ops, err
}
