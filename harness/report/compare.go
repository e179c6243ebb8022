package report

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"cartwheel/harness"
	"cartwheel/harness/finding/anomalykind"
	"cartwheel/harness/finding/story"
	"cartwheel/internal/plaintext"
)

// A Figure is one setting or result of a run, as text, for comparing runs.
type Figure struct {
	Group string // settings, result, anomalies, operations or latency
	Name  string
	Value string
}

// ComparableFigures returns the settings and results by which a run is compared with others. It
// leaves out what is not known.
func ComparableFigures(res harness.Result) []Figure {
	var all []Figure
	add := func(group, name, value string) {
		value = strings.Join(strings.Fields(value), " ")
		if value != "" && value != "0" && value != "0s" {
			all = append(all,
				Figure{group, plaintext.Line(name), plaintext.Line(plaintext.Truncate(value, figureTextLenMax))})
		}
	}
	p := res.Plan
	var faults []string
	for _, f := range p.Schedule {
		faults = append(faults, faultTitle(f))
	}
	for _, s := range [][2]string{
		{"suite", p.Suite},
		{"workload", p.Workload},
		{"faults", p.Nemesis},
		{"seeded bug", p.Mutant},
		{"store", storeNameWithVersion(p)},
		{"cluster", describeBackend(p.Backend)},
		{"nodes", strconv.Itoa(len(p.Nodes))},
		{"clients", strconv.Itoa(p.Concurrency)},
		{"load", p.Time.String()},
		{"operations per second", strconv.FormatFloat(p.Rate, 'g', -1, 64)},
		{"seed", strconv.FormatUint(p.Seed, 10)},
		{"schedule", strings.Join(faults, ", ")},
	} {
		add("settings", s[0], s[1])
	}
	for _, options := range []struct {
		of  string
		all any
	}{{"read", p.Read}, {"write", p.Write}, {"store", p.Store}} {
		for _, field := range nonZeroFields(options.all) {
			add("settings", options.of+" "+field.Name, field.Value)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.Terms.Settings)) {
		add("settings", name, p.Terms.Settings[name])
	}

	add("result", "verdict", res.Word())
	reason, _ := headline(res)
	add("result", "why", withoutExample(reason, res.Findings))
	if verified, planned := countVerifiedFaults(res); planned > 0 {
		add("result", "faults verified", fmt.Sprintf("%d of %d", verified, planned))
	}
	anomalies := countAnomaliesByKind(res)
	for _, kind := range slices.Sorted(maps.Keys(anomalies)) {
		add("anomalies", anomalykind.Plural(kind), GroupDigits(anomalies[kind]))
	}
	add("operations", "acknowledged", outcomeCounts(res.Stats).formatAckedShare())
	for _, where := range outsideAndInsideFaults {
		add("operations", where+" faults", countOutcomes(where, res).formatAckedShare())
	}
	if l := res.Latency; l != (harness.Latency{}) {
		add("latency", "p50", story.Duration(l.P50))
		add("latency", "p99", story.Duration(l.P99))
		add("latency", "p99.9", story.Duration(l.P999))
	}
	return all
}

func countAnomaliesByKind(res harness.Result) map[string]int {
	all := map[string]int{}
	for _, f := range res.Findings {
		listed := map[string]int{}
		for _, an := range f.Anomalies {
			listed[an.Kind]++
		}
		maps.Copy(listed, f.Counts) // Counts is complete; Anomalies lists only a few
		for kind, n := range listed {
			all[kind] += n
		}
	}
	return all
}

// outsideAndInsideFaults are the parts of a run for which the checker "availability" counts
// outcomes.
var outsideAndInsideFaults = []string{"outside", "inside"}

// countOutcomes counts how the operations of runs ended, outside or inside faults.
func countOutcomes(where string, runs ...harness.Result) (c outcomeCounts) {
	for _, res := range runs {
		for _, f := range res.Findings {
			c.OK += int(f.Figures["ok/"+where])
			c.Fail += int(f.Figures["fail/"+where])
			c.Info += int(f.Figures["info/"+where])
		}
	}
	return c
}

// figureTextLenMax is the longest value that is shown, in characters.
const figureTextLenMax = 160

// formatAckedShare formats how many operations were acknowledged, or returns "" if there were none.
func (c outcomeCounts) formatAckedShare() string {
	if c.Total() == 0 {
		return ""
	}
	return fmt.Sprintf("%s of %s, %s", GroupDigits(c.OK), GroupDigits(c.Total()), c.Percent())
}

// figureGroups are the groups of figures in the order in which they are shown.
var figureGroups = []string{"settings", "result", "anomalies", "operations", "latency"}

// A figureComparison is a figure of two runs. A value is empty where the run has no such figure.
type figureComparison struct{ Group, Name, A, B string }

// compareFigures joins the figures of two runs.
func compareFigures(a, b harness.Result) (all []figureComparison) {
	at := map[[2]string]int{}
	for i, res := range []harness.Result{a, b} {
		for _, f := range ComparableFigures(res) {
			id := [2]string{f.Group, f.Name}
			if _, ok := at[id]; !ok {
				at[id] = len(all)
				all = append(all, figureComparison{Group: f.Group, Name: f.Name})
			}
			if c := &all[at[id]]; i == 0 {
				c.A = f.Value
			} else {
				c.B = f.Value
			}
		}
	}

	slices.SortStableFunc(all, func(x, y figureComparison) int {
		return cmp.Compare(slices.Index(figureGroups, x.Group), slices.Index(figureGroups, y.Group))
	})
	return all
}

// WriteRunComparison prints two runs side by side: the settings in which they differ, and all
// results. A line in which they differ begins with ≠.
func WriteRunComparison(w io.Writer, a, b harness.Result) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintf(t, "\t%s\t%s\n", runTitle(a), runTitle(b)) // Flush reports errors
	if a.Dir != "" && b.Dir != "" {
		_, _ = fmt.Fprintf(t, "  report\t%s\t%s\n", filepath.Join(a.Dir, IndexFile), filepath.Join(b.Dir, IndexFile))
	}

	group := ""
	same := 0
	for _, c := range compareFigures(a, b) {
		if c.Group == "settings" && c.A == c.B {
			same++
			continue
		}
		if c.Group != group {
			group = c.Group
			_, _ = fmt.Fprintf(t, "%s\t\t\n", group)
		}
		mark := " "
		if c.A != c.B {
			mark = "≠"
		}
		_, _ = fmt.Fprintf(t, "%s %s\t%s\t%s\n",
			mark, c.Name, cmp.Or(plaintext.Truncate(c.A, 60), "–"), cmp.Or(plaintext.Truncate(c.B, 60), "–"))
	}

	if err := t.Flush(); err != nil {
		return fmt.Errorf("print comparison: %w", err)
	}
	if _, err := fmt.Fprintf(w, "the same in both: %s\n",
		FormatCount(same, "other setting", "other settings")); err != nil {
		return fmt.Errorf("print comparison: %w", err)
	}
	return nil
}
