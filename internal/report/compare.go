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
	"cartwheel/internal/report/label"
	"cartwheel/internal/text/plaintext"
)

// A Figure is one setting or result of a run, as text, for comparing runs.
type Figure struct {
	Group string // settings, result, anomalies, operations or latency
	Name  string
	Value string
}

// Figures returns the settings and results by which a run is compared with others. It leaves out
// what is not known.
func Figures(res harness.Result) []Figure {
	var all []Figure
	add := func(group, name, value string) {
		value = strings.Join(strings.Fields(value), " ")
		if value != "" && value != "0" && value != "0s" {
			all = append(all, Figure{
				group, plaintext.Line(name), plaintext.Line(plaintext.Clip(value, figureMax)),
			})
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
		{"store", storeName(p)},
		{"cluster", p.World},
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
		for _, field := range setFields(options.all) {
			add("settings", options.of+" "+field.Name, field.Value)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.Terms.Settings)) {
		add("settings", name, p.Terms.Settings[name])
	}

	add("result", "verdict", res.Word())
	reason, _ := headline(res)
	add("result", "why", brief(reason, res.Findings))
	if verified, planned := verifiedFaults(res); planned > 0 {
		add("result", "faults verified", fmt.Sprintf("%d of %d", verified, planned))
	}
	anomalies := anomaliesOf(res)
	for _, kind := range slices.Sorted(maps.Keys(anomalies)) {
		add("anomalies", label.Kinds(kind), thousands(anomalies[kind]))
	}
	add("operations", "acknowledged", tally(res.Stats).share())
	for _, where := range sidesOfFaults {
		add("operations", where+" faults", outcomesOf(where, res).share())
	}
	if l := res.Latency; l != (harness.Latency{}) {
		add("latency", "p50", short(l.P50))
		add("latency", "p99", short(l.P99))
		add("latency", "p99.9", short(l.P999))
	}
	return all
}

// anomaliesOf counts the anomalies of a run by kind.
func anomaliesOf(res harness.Result) map[string]int {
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

// sidesOfFaults are the parts of a run for which the checker "availability" counts outcomes.
var sidesOfFaults = []string{"outside", "inside"}

// outcomesOf counts how the operations of runs ended, outside or inside faults.
func outcomesOf(where string, runs ...harness.Result) (t tally) {
	for _, res := range runs {
		for _, f := range res.Findings {
			t.OK += int(f.Figures["ok/"+where])
			t.Fail += int(f.Figures["fail/"+where])
			t.Info += int(f.Figures["info/"+where])
		}
	}
	return t
}

// figureMax is the longest value that is shown, in characters.
const figureMax = 160

// share formats how many operations were acknowledged, or returns "" if there were none.
func (t tally) share() string {
	if t.Total() == 0 {
		return ""
	}
	return fmt.Sprintf("%s of %s, %s", thousands(t.OK), thousands(t.Total()), t.Percent())
}

// groups are the groups of figures in the order in which they are shown.
var groups = []string{"settings", "result", "anomalies", "operations", "latency"}

// A difference is a figure of two runs. A value is empty where the run has no such figure.
type difference struct{ Group, Name, A, B string }

// compare joins the figures of two runs.
func compare(a, b harness.Result) (all []difference) {
	at := map[[2]string]int{}
	for i, res := range []harness.Result{a, b} {
		for _, f := range Figures(res) {
			id := [2]string{f.Group, f.Name}
			if _, ok := at[id]; !ok {
				at[id] = len(all)
				all = append(all, difference{Group: f.Group, Name: f.Name})
			}
			if d := &all[at[id]]; i == 0 {
				d.A = f.Value
			} else {
				d.B = f.Value
			}
		}
	}
	slices.SortStableFunc(all, func(x, y difference) int {
		return cmp.Compare(slices.Index(groups, x.Group), slices.Index(groups, y.Group))
	})
	return all
}

// Compare prints two runs side by side: the settings in which they differ, and all results. A line
// in which they differ begins with ≠.
func Compare(w io.Writer, a, b harness.Result) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintf(t, "\t%s\t%s\n", title(a), title(b)) // Flush reports errors
	if a.Dir != "" && b.Dir != "" {
		_, _ = fmt.Fprintf(t, "  report\t%s\t%s\n", filepath.Join(a.Dir, IndexFile),
			filepath.Join(b.Dir, IndexFile))
	}
	group := ""
	same := 0
	for _, d := range compare(a, b) {
		if d.Group == "settings" && d.A == d.B {
			same++
			continue
		}
		if d.Group != group {
			group = d.Group
			_, _ = fmt.Fprintf(t, "%s\t\t\n", group)
		}
		mark := " "
		if d.A != d.B {
			mark = "≠"
		}
		_, _ = fmt.Fprintf(t, "%s %s\t%s\t%s\n", mark, d.Name, cmp.Or(plaintext.Clip(d.A, 60), "–"),
			cmp.Or(plaintext.Clip(d.B, 60), "–"))
	}
	if err := t.Flush(); err != nil {
		return fmt.Errorf("print comparison: %w", err)
	}
	if _, err := fmt.Fprintf(w, "the same in both: %s\n", count(same, "other setting",
		"other settings")); err != nil {
		return fmt.Errorf("print comparison: %w", err)
	}
	return nil
}
