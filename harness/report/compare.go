package report

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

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
		faults = append(faults, story.Fault(f))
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

// countOutcomes counts how the operations of a run ended, outside or inside faults.
func countOutcomes(where string, res harness.Result) (c outcomeCounts) {
	for _, f := range res.Findings {
		c.OK += int(f.Figures["ok/"+where])
		c.Fail += int(f.Figures["fail/"+where])
		c.Info += int(f.Figures["info/"+where])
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
