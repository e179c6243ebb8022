package result

import (
	"fmt"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/search/seeds"
)

// DescribeProblem says what is wrong with a seed, or why it is unknown. It returns "" if the seed
// is valid.
func DescribeProblem(o seeds.Outcome) string {
	text := describeFailure(o)
	switch {
	case !o.Differs:
		return text
	case o.Again == nil:
		return text + "\n  DIVERGED: it ran twice, and one of the runs did not end"
	case o.End == seeds.Diverged:
		return describeDivergence(o)
	}
	return text + "\n  " + describeDivergence(o)
}

func describeDivergence(o seeds.Outcome) string {
	return fmt.Sprintf("DIVERGED: it ran twice and gave %x, then %x", o.Report.Sum, o.Again.Sum)
}

// describeFailure describes a seed's failure, ignoring any divergence between its two runs.
func describeFailure(o seeds.Outcome) string {
	switch o.End {
	case seeds.Passed:
		if f := decodeSummary(o); f.Verdict != harness.Valid && !f.LacksCoverage && !f.EndedEarly {
			return "UNKNOWN: " + strings.Join(f.Reasons, "; ")
		}
		return ""
	case seeds.Failed:
		if o.Report.Error != "" {
			return "COULD NOT BE RUN: " + o.Report.Error
		}
		f := decodeSummary(o)
		return strings.ToUpper(harness.Plan{Control: f.Control}.VerdictText(harness.Invalid)) + ": " +
			strings.Join(f.Reasons, "; ")
	case seeds.Diverged:
		return ""
	}
	return fmt.Sprintf("%s:\n%s", strings.ToUpper(o.End.String()), firstLines(timeStallingGoroutines(o.Stderr), 60))
}

// timeStallingGoroutines extracts from a goroutine dump the goroutines that keep virtual time from
// advancing: those in the synctest bubble that are not durably blocked. If there are none, it
// returns the whole dump.
func timeStallingGoroutines(stacks string) string {
	if strings.HasPrefix(stacks, "panic:") { // keep the panic message in the first line
		return stacks
	}

	var found []string
	for block := range strings.SplitSeq(stacks, "\n\n") {
		if head, _, _ := strings.Cut(block, "\n"); strings.HasPrefix(head, "goroutine ") &&
			strings.Contains(head, "synctest bubble") && !strings.Contains(head, "(durable)") {
			found = append(found, block)
		}
	}

	if len(found) == 0 {
		return stacks
	}
	return strings.Join(found, "\n\n")
}

func firstLines(text string, n int) string {
	lines := strings.SplitN(text, "\n", n+1)
	if len(lines) > n {
		lines[n] = "..."
	}
	return "  " + strings.Join(lines, "\n  ")
}
