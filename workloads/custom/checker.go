package custom

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history"
	"cartwheel/harness/optional"
	"cartwheel/internal/plaintext"
)

// Limits on the size of a finding.
const (
	anomalyKindsMax     = 20   // kinds of anomalies
	opsPerAnomalyMax    = 100  // operations of an anomaly
	explanationLinesMax = 20   // lines of an anomaly's explanation
	textMax             = 1000 // bytes of one such line, a key or a summary
)

// namePattern matches the names of workloads and of kinds of anomalies.
var namePattern = regexp.MustCompile(`^[\pL\pN][\pL\pN_ .-]{0,59}$`)

// WrapChecker wraps a user's checker for use in a run. guarantee names what it verifies; optional.
func WrapChecker(c harness.Checker, guarantee string) harness.Checker {
	return userChecker{c, guarantee}
}

type userChecker struct {
	harness.Checker
	guarantee string
}

var _ optional.MinimalExplainer = userChecker{}

// ExplainsMinimally keeps the runner from searching for a minimal counterexample, which would pass
// partial histories to a checker that was written for complete ones. The operations that the
// checker cites serve as the evidence.
func (userChecker) ExplainsMinimally() {}

func (c userChecker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	if why := whyNoFinalReads(h); why != "" {
		return finding.Unknown("not checked, because %s", why)
	}

	view := clientView(h)
	f, err := normalizeFinding(c.Checker.Check(ctx, view), h)
	switch {
	case err != nil:
		return finding.Unknown("the checker %v", err)
	case f.Verdict == harness.Invalid && slices.ContainsFunc(h, isFailedSettle):
		return finding.Unknown("%s, but the store had not finished", f.Summary)
	case c.guarantee != "":
		f.Properties = []string{c.guarantee}
	}

	f.Checker = c.Name()
	if f.Checked == 0 { // a user's checker need not count, and may object to any operation
		f.Checked = len(history.Pairs(view))
	}
	return f
}

// clientView returns a copy of the client operations. Final reads are included under the function
// that the client executed, not as ReplicaRead.
func clientView(h []harness.Op) (view []harness.Op) {
	view = slices.Grow(view, len(h))
	for _, op := range h {
		if op.F == harness.ReplicaRead {
			op.F, op.Action, op.Element = cmp.Or(op.Action, harness.Get), "", ""
		} else if op.Process < 0 {
			continue
		}
		view = append(view, op)
	}
	return view
}

// whyNoFinalReads returns why a history lacks its final reads, or "" if it has them. A history
// without phases was imported, and is accepted as it is.
func whyNoFinalReads(h []harness.Op) string {
	phased, ended, read := false, false, map[string]bool{}
	for _, op := range h {
		phased = phased || op.Phase == harness.Load
		switch {
		case op.Process != harness.FinalProcess || op.Kind == harness.Invoke:
		case op.F == harness.EndOp:
			ended = true
		case op.F == harness.ReplicaRead:
			read[op.Key] = read[op.Key] || op.Kind == harness.OK
		}
	}

	if phased && !ended {
		return "the run ended before its final reads"
	}

	for _, key := range slices.Sorted(maps.Keys(read)) {
		if !read[key] {
			return "no node answered the final read" + story.With(" of key ", key)
		}
	}
	return ""
}

func isFailedSettle(op harness.Op) bool {
	return op.Phase == harness.Settle && op.Kind == harness.Info
}

// normalizeFinding normalizes a user's finding for reports: it adds counts and a summary, and keeps
// a few examples of each kind. It returns an error if the finding is inconsistent.
func normalizeFinding(f harness.Finding, h []harness.Op) (harness.Finding, error) {
	switch {
	case f.Verdict == harness.Unknown:
		why := cmp.Or(plaintext.Truncate(f.Summary, 3*textMax), "no reason was given")
		return finding.Unknown("%s", why), nil
	case f.Verdict == harness.Valid && len(f.Anomalies) > 0:
		return f, fmt.Errorf("called the history valid, and reported %s",
			story.Count(len(f.Anomalies), "anomaly", "anomalies"))
	case f.Verdict == harness.Valid:
		f.Summary = cmp.Or(plaintext.Truncate(f.Summary, textMax), "found no anomaly")
		return f, nil
	case f.Verdict != harness.Invalid:
		return f, fmt.Errorf("gave the verdict %q", f.Verdict)
	case len(f.Anomalies) == 0: // shrinking and grouping need a kind
		f.Anomalies = []harness.Anomaly{{}}
	}

	exists := make(map[int]bool, len(h))
	for _, op := range h {
		exists[op.Index] = true
	}

	var kinds []string
	for _, a := range f.Anomalies {
		kind := cmp.Or(a.Kind, "violation")
		if i := slices.IndexFunc(a.Ops, func(op int) bool { return !exists[op] }); i >= 0 {
			return f, fmt.Errorf("cited operation %d, which is not in the history", a.Ops[i])
		}
		if !slices.Contains(kinds, kind) {
			kinds = append(kinds, kind)
		}
		if !namePattern.MatchString(kind) || len(kinds) > anomalyKindsMax {
			return f, fmt.Errorf("reported an anomaly of the kind %.80q: use at most %d kinds, "+
				"with short names such as lost-message", kind, anomalyKindsMax)
		}
	}

	found := finding.Collect(finding.Terms{}, kinds...)
	for _, a := range f.Anomalies {
		found.Add(cmp.Or(a.Kind, "violation"), 0, func() harness.Anomaly { return truncateAnomaly(a) })
	}

	out := found.Finding("the history", nil, f.Figures)
	out.Summary, out.Picture = cmp.Or(plaintext.Truncate(f.Summary, textMax), out.Summary), f.Picture
	return out, nil
}

func truncateAnomaly(a harness.Anomaly) harness.Anomaly {
	short := harness.Anomaly{
		Key: plaintext.Truncate(a.Key, textMax), Element: plaintext.Truncate(a.Element, textMax),
		Ops: slices.Clone(a.Ops[:min(len(a.Ops), opsPerAnomalyMax)]),
	}
	for _, line := range a.Story[:min(len(a.Story), explanationLinesMax)] {
		short.Story = append(short.Story, plaintext.Truncate(line, textMax))
	}
	return short
}
