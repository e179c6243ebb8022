package report

import (
	"cmp"
	"slices"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
)

type outcomeCounts struct{ OK, Fail, Info int }

func (c *outcomeCounts) add(k harness.Kind) {
	switch k {
	case harness.OK:
		c.OK++
	case harness.Fail:
		c.Fail++
	default:
		c.Info++
	}
}

// Total is how many operations were counted.
func (c outcomeCounts) Total() int { return c.OK + c.Fail + c.Info }

// Percent is the share that was acknowledged, or a dash.
func (c outcomeCounts) Percent() string {
	if c.Total() == 0 {
		return "–"
	}
	return FormatPercent(float64(c.OK) / float64(c.Total()))
}

// A latencyRow is a line of the latency table: acknowledged calls of one function.
type latencyRow struct {
	F, Where            string
	Count               int64
	P50, P90, P99, P999 time.Duration
	Max                 time.Duration
	histogram           *hdrhistogram.Histogram
}

// latencyRows returns quantiles by function, outside and inside faults. The histogram
// keeps three significant digits between a microsecond and an hour.
func (a *analysis) latencyRows() []latencyRow {
	type slot struct {
		f      string
		inside bool
	}

	rows := make(map[slot]*latencyRow)
	for r := range a.requests.All() {
		if r.Done.Kind != harness.OK {
			continue
		}
		s := slot{r.Inv.F, a.faultTimes.Overlap(r)}
		if rows[s] == nil {
			rows[s] = &latencyRow{
				F: s.f, Where: "outside faults",
				histogram: hdrhistogram.New(1, time.Hour.Microseconds(), 3),
			}
			if s.inside {
				rows[s].Where = "during faults"
			}
		}
		us := min(max(r.Latency().Microseconds(), 1), time.Hour.Microseconds())
		_ = rows[s].histogram.RecordValue(us) // us was clamped to the valid range
	}

	out := make([]latencyRow, 0, len(rows))
	for _, r := range rows {
		q := func(p float64) time.Duration {
			return time.Duration(r.histogram.ValueAtQuantile(p)) * time.Microsecond
		}
		r.Count, r.P50, r.P90, r.P99, r.P999 = r.histogram.TotalCount(), q(50), q(90), q(99), q(99.9)
		r.Max = time.Duration(r.histogram.Max()) * time.Microsecond
		out = append(out, *r)
	}

	slices.SortFunc(out, func(x, y latencyRow) int {
		return cmp.Or(cmp.Compare(x.F, y.F), cmp.Compare(x.Where, y.Where)*-1)
	})
	return out
}

// An availabilityRow counts the outcomes of operations in one period.
type availabilityRow struct {
	Name, Title string
	Window      string
	All         outcomeCounts
	Named       outcomeCounts // requests to a node that the fault names
	Elsewhere   outcomeCounts // requests to any other node
	Split       bool          // the fault names nodes
	Recovery    string        // from the heal to the next acknowledged call at a named node
	Sum         bool          // a summary row, not that of one fault
}

// availabilityRows counts outcomes outside all faults, inside any, and by fault.
func (a *analysis) availabilityRows() []availabilityRow {
	outside := availabilityRow{Name: "outside faults", Sum: true}
	inside := availabilityRow{Name: "during faults", Sum: true}
	for r := range a.requests.All() {
		if a.faultTimes.Overlap(r) {
			inside.All.add(r.Done.Kind)
		} else {
			outside.All.add(r.Done.Kind)
		}
	}

	rows := []availabilityRow{outside, inside}
	for _, w := range a.windows {
		if !w.Injected {
			continue
		}
		row := availabilityRow{
			Name: w.Fault.ID, Title: story.Fault(w.Fault), Split: len(w.Fault.Nodes) > 0,
			Window: formatSpan(w.Start, w.Stop), Recovery: a.formatRecoveryTime(w),
		}
		for r := range a.requests.Overlapping(w.Start, w.Stop).All() {
			row.All.add(r.Done.Kind)
			if slices.Contains(w.Fault.Nodes, r.Inv.Node) {
				row.Named.add(r.Done.Kind)
			} else {
				row.Elsewhere.add(r.Done.Kind)
			}
		}
		rows = append(rows, row)
	}
	return rows
}

// formatRecoveryTime is the time from a heal to the first call begun and acknowledged after it
// at a node that the fault names, or at any node if it names none.
func (a *analysis) formatRecoveryTime(w faultWindow) string {
	best := time.Duration(-1)
	for r := range a.requests.Since(w.Stop).All() {
		if best >= 0 && r.Inv.Time > w.Stop+best {
			break
		}
		if r.Done.Kind != harness.OK {
			continue
		}
		if len(w.Fault.Nodes) > 0 && !slices.Contains(w.Fault.Nodes, r.Inv.Node) {
			continue
		}
		if d := a.endTimeOf(r) - w.Stop; best < 0 || d < best {
			best = d
		}
	}

	if best < 0 {
		return "–"
	}
	return story.Duration(best)
}

// A siblingHistogramBar is a bar of the histogram of siblings per read.
type siblingHistogramBar struct {
	Siblings, Reads int
	Percent         string
	Share           int // length relative to the longest bar, in percent
}

// siblingHistogram counts acknowledged reads by how many live siblings they showed.
func (a *analysis) siblingHistogram() []siblingHistogramBar {
	counts := make(map[int]int)
	total, most := 0, 0
	for r := range a.requests.All() {
		if r.Inv.F == harness.Get && r.Done.Kind == harness.OK {
			n := int(r.Done.LiveSiblings)
			counts[n]++
			total++
			most = max(most, counts[n])
		}
	}

	out := make([]siblingHistogramBar, 0, len(counts))
	for n, reads := range counts {
		out = append(out, siblingHistogramBar{
			n, reads, FormatPercent(float64(reads) / float64(total)),
			max(1, 100*reads/most),
		})
	}

	slices.SortFunc(out, func(x, y siblingHistogramBar) int { return x.Siblings - y.Siblings })
	return out
}
