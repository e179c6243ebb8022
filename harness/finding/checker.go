package finding

import (
	"context"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
)

// NewChecker turns a function that checks all lines of a history at once into a checker.
func NewChecker(name string, check func(context.Context, []harness.Op) harness.Finding) harness.Checker {
	return batch.NewChecker(name, func(ctx context.Context, h *batch.History) harness.Finding {
		lines, err := h.All()
		if err != nil {
			return Unknown("%v", err)
		}
		return check(ctx, lines)
	})
}
