package checker

import (
	"context"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
)

// Measured runs a checker for something, named by what, that the store does not claim. Its
// anomalies are reported, but the finding is always valid.
func Measured(what string, c harness.Checker) harness.Checker { return measureOnlyChecker{c, what} }

type measureOnlyChecker struct {
	harness.Checker
	what string
}

func (m measureOnlyChecker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	return m.CheckBatches(ctx, batch.Of(h))
}

func (m measureOnlyChecker) CheckBatches(ctx context.Context, h *batch.History) harness.Finding {
	f := batch.Check(ctx, m.Checker, h)
	prefix := m.what + " is not claimed, but was satisfied: "
	switch f.Verdict {
	case harness.Invalid:
		f.Unsatisfied = true
		prefix = m.what + " is not claimed, and was not satisfied: "
	case harness.Unknown:
		f.Unchecked = true
		prefix = m.what + " is not claimed, and could not be checked: "
	}

	f.Claims, f.Informational = []harness.ClaimResult{}, true
	for kind, n := range f.Counts {
		if f.Figures == nil {
			f.Figures = make(map[string]float64)
		}
		f.Figures["measured/"+kind] = float64(n)
	}

	f.Verdict, f.Summary, f.Anomalies, f.Counts, f.Picture = harness.Valid, prefix+f.Summary, nil, nil, nil
	return f
}
