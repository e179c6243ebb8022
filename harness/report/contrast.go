package report

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/anomalykind"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/finding/story"
	"cartwheel/internal/confidence"
	"cartwheel/internal/plaintext"
)

// A Side is one of two store configurations that are compared, with all its runs.
type Side struct {
	Name string
	Runs []harness.Result
}

// WriteConfigComparison prints a comparison of two store configurations: how often each verdict and
// each kind of anomaly occurred, how many operations were acknowledged, and latencies.
func WriteConfigComparison(w io.Writer, a, b Side) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	row := func(name string, format func(Side) string) {
		_, _ = fmt.Fprintf(t, "%s\t%s\t%s\n",
			name, plaintext.Line(format(a)), plaintext.Line(format(b))) // Flush reports errors
	}
	row("", func(s Side) string { return plaintext.Truncate(s.Name, 60) })
	if a.storeVersion() != "" || b.storeVersion() != "" {
		row("version", func(s Side) string { return cmp.Or(s.storeVersion(), "–") })
	}

	row("verdicts", Side.formatVerdicts)
	kinds := map[string]bool{}
	for _, res := range slices.Concat(a.Runs, b.Runs) {
		for kind := range countAnomaliesByKind(res) {
			kinds[kind] = true
		}
	}

	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		row(anomalykind.Plural(kind), func(s Side) string { return s.formatAnomalyRate(kind) })
	}

	for _, where := range outsideAndInsideFaults {
		row("acknowledged "+where+" faults", func(s Side) string {
			return countOutcomes(where, s.Runs...).formatAckedShare()
		})
	}

	for _, l := range []struct {
		name   string
		format func(harness.Latency) time.Duration
	}{
		{"p50", func(l harness.Latency) time.Duration { return l.P50 }},
		{"p99", func(l harness.Latency) time.Duration { return l.P99 }},
		{"p99.9", func(l harness.Latency) time.Duration { return l.P999 }},
	} {
		row(l.name, func(s Side) string { return s.formatMedianLatency(l.format) })
	}

	if err := t.Flush(); err != nil {
		return fmt.Errorf("print comparison: %w", err)
	}
	return nil
}

// storeVersion returns the store's version, if it is known.
func (s Side) storeVersion() string {
	if len(s.Runs) == 0 {
		return ""
	}
	return s.Runs[0].Plan.Terms.Version
}

func (s Side) formatVerdicts() string {
	counts := map[string]int{}
	for _, res := range s.Runs {
		counts[res.Word()]++
	}
	var words []string
	for _, word := range slices.Sorted(maps.Keys(counts)) {
		words = append(words, fmt.Sprintf("%d %s", counts[word], word))
	}
	return strings.Join(words, ", ")
}

// formatAnomalyRate formats how many runs had a kind of anomaly, with the 95 % confidence interval
// of that rate.
func (s Side) formatAnomalyRate(kind string) string {
	n := 0
	for _, res := range s.Runs {
		if countAnomaliesByKind(res)[kind] > 0 {
			n++
		}
	}
	text := fmt.Sprintf("in %d of %s", n, FormatCount(len(s.Runs), "run", "runs"))
	if len(s.Runs) < label.ConfidenceRunsMin {
		return text
	}
	lo, hi := confidence.Interval(n, len(s.Runs))
	return fmt.Sprintf("%s (%.0f to %.0f %%)", text, 100*lo, 100*hi)
}

// formatMedianLatency formats the median of the runs' latencies, with the minimum and maximum.
func (s Side) formatMedianLatency(percentile func(harness.Latency) time.Duration) string {
	var all []time.Duration
	for _, res := range s.Runs {
		if d := percentile(res.Latency); d > 0 {
			all = append(all, d)
		}
	}
	if len(all) == 0 {
		return "–"
	}
	slices.Sort(all)
	return fmt.Sprintf("%s (%s to %s)",
		story.Duration(all[len(all)/2]), story.Duration(all[0]), story.Duration(all[len(all)-1]))
}
