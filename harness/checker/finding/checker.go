package finding

import (
	"context"

	"cartwheel/harness"
)

// A lineChecker is a checker that needs no index.
type lineChecker struct {
	name  string
	check func(context.Context, []harness.Op) harness.Finding
}

// NewChecker turns a function that checks the lines of a history into a checker.
func NewChecker(name string,
	check func(context.Context, []harness.Op) harness.Finding,
) harness.Checker {
	return lineChecker{name, check}
}

func (c lineChecker) Name() string { return c.name }

func (c lineChecker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	f := c.check(ctx, h)
	if ctx.Err() != nil && f.Verdict != harness.Invalid {
		f = Unknown("the check was cut short: %v", context.Cause(ctx))
	}
	f.Checker = c.name
	return f
}
