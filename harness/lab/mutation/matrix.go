package mutation

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
)

// A Matrix has the results of all mutants and of the correct store, the control.
type Matrix struct {
	// digest of the tested code, see [SourceOf]
	Source  string        `json:"source,omitempty"`
	Backend string        `json:"world,omitempty"`   // "sim" or "docker"
	Runs    int           `json:"runs,omitempty"`    // most runs of each mutant
	Time    time.Duration `json:"time,omitempty"`    // length of the load in each run
	Outside bool          `json:"outside,omitempty"` // the runs had [TargetFile]
	Mutants []Row         `json:"mutants"`
	Control []ControlRun  `json:"control"`
}

// A Row has the results of one mutant.
type Row struct {
	Mutant   Mutant    `json:"mutant"`
	Killed   bool      `json:"killed"` // the last attempt found the bug
	Attempts []Attempt `json:"attempts"`
	// Unseen holds the runs under Mutant.Unseen, the faults that must not trigger the bug. There
	// is one for each attempt, with the same seed.
	Unseen []Attempt `json:"unseen,omitempty"`
}

// AppearedUnexpectedly reports whether the bug also appeared under the faults that must not trigger
// it. Any verdict other than valid counts as an appearance.
func (r Row) AppearedUnexpectedly() bool {
	return slices.ContainsFunc(r.Unseen, func(a Attempt) bool { return a.Verdict != harness.Valid })
}

// A ControlRun is a run of the correct store.
type ControlRun struct {
	Workload string  `json:"workload"`
	Nemesis  string  `json:"nemesis"`
	Attempt  Attempt `json:"attempt"`
}

// An Attempt is the result of one run.
type Attempt struct {
	Seed     uint64          `json:"seed"`
	Verdict  harness.Verdict `json:"verdict"` // unknown after an error
	Reason   string          `json:"reason,omitempty"`
	Findings []Report        `json:"findings,omitempty"` // anomalies only
	Killed   bool            `json:"killed,omitempty"`
	Error    string          `json:"error,omitempty"` // why there is no verdict
	Dir      string          `json:"dir,omitempty"`   // results folder
	Took     time.Duration   `json:"took"`            // real time
	// length of the run by its own clock, which is virtual in a simulation
	Length time.Duration `json:"length,omitempty"`
}

// A Report counts the anomalies of one kind that a checker reported in a run.
type Report struct {
	Checker string `json:"checker"`
	Kind    string `json:"kind"`
	Count   int    `json:"count"`
}

// countAnomalies counts the anomalies in invalid findings, in a fixed order.
func countAnomalies(findings []harness.Finding) []Report {
	var out []Report
	for _, f := range findings {
		if f.Verdict != harness.Invalid {
			continue
		}
		counts := map[string]int{}
		for _, a := range f.Anomalies {
			counts[a.Kind]++
		}
		maps.Copy(counts, f.Counts) // Counts has all of them, Anomalies only some
		for _, kind := range slices.Sorted(maps.Keys(counts)) {
			if counts[kind] > 0 {
				out = append(out, Report{f.Checker, kind, counts[kind]})
			}
		}
	}
	return out
}

func (c ControlRun) compare(d ControlRun) int {
	return cmp.Or(cmp.Compare(c.Workload, d.Workload), cmp.Compare(c.Nemesis, d.Nemesis),
		cmp.Compare(c.Attempt.Seed, d.Attempt.Seed))
}

// First returns the findings of the first run in which any checker noticed something. It may be
// another checker than expected.
func (r Row) First() []Report {
	for _, a := range r.Attempts {
		if len(a.Findings) > 0 {
			return a.Findings
		}
	}
	return nil
}

// Spent returns the total time of all runs: by their own clocks, and in real time.
func (r Row) Spent() (length, took time.Duration) {
	for _, a := range r.Attempts {
		length, took = length+a.Length, took+a.Took
	}
	return length, took
}

// KilledRatio returns the fraction of the mutants that was killed, 0 to 1. Without mutants it is
// 0.
func (x Matrix) KilledRatio() float64 {
	n := 0
	for _, r := range x.Mutants {
		if r.Killed {
			n++
		}
	}
	return float64(n) / float64(max(len(x.Mutants), 1))
}

// FalseAlarms counts the runs of the correct store that were found invalid.
func (x Matrix) FalseAlarms() int { return x.countControls(harness.Invalid) }

func (x Matrix) countControls(v harness.Verdict) (n int) {
	for _, c := range x.Control {
		if c.Attempt.Verdict == v {
			n++
		}
	}
	return n
}

// Verdict is invalid if a mutant was not killed, if one also appeared under the faults that must
// not trigger it, or if the correct store was found invalid. It is unknown if the correct store
// has no valid run for a combination of workload and faults that a mutant used, or if nothing ran.
// Otherwise it is valid.
func (x Matrix) Verdict() harness.Verdict {
	if len(x.Mutants) == 0 {
		return harness.Unknown
	}
	if x.KilledRatio() < 1 || x.FalseAlarms() > 0 || slices.ContainsFunc(x.Mutants, Row.AppearedUnexpectedly) {
		return harness.Invalid
	}

	for _, r := range x.Mutants {
		if !slices.ContainsFunc(x.Control, func(c ControlRun) bool {
			return c.Workload == r.Mutant.Workload && c.Nemesis == r.Mutant.Nemesis &&
				c.Attempt.Verdict == harness.Valid
		}) {
			return harness.Unknown
		}
	}
	return harness.Valid
}

// WriteJSON writes the matrix as JSON.
func (x Matrix) WriteJSON(w io.Writer) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	if err := e.Encode(x); err != nil {
		return fmt.Errorf("write matrix: %w", err)
	}
	return nil
}

// WriteText writes a table with a row for each mutant, and some numbers for programs. It shows
// which checker should find the bug, which noticed something first, and how long that took.
func (x Matrix) WriteText(w io.Writer) error {
	var b strings.Builder
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "MUTANT\tKILLED\tRUNS\tLENGTH\tTOOK\tEXPECTED\tFIRST NOTICED\tWHAT")
	for _, r := range x.Mutants {
		killed := "NO"
		if r.Killed {
			killed = "yes"
		}
		length, took := r.Spent()
		fmt.Fprintf(t, "%s\t%s\t%d\t%v\t%v\t%s\t%s\t%s\n",
			r.Mutant.ID, killed, len(r.Attempts), length.Round(time.Second), took.Round(100*time.Millisecond),
			r.Mutant.expected(), formatReports(r.First()), r.Mutant.Title)
	}

	if err := t.Flush(); err != nil {
		return fmt.Errorf("write matrix: %w", err)
	}

	x.writeUnexpectedOutcomes(&b)
	fmt.Fprintf(&b, "control runs: %s, %d valid, %d unknown, %d invalid\n", story.Count(len(x.Control), "run", "runs"),
		x.countControls(harness.Valid), x.countControls(harness.Unknown), x.FalseAlarms())
	if _, err := io.WriteString(w, b.String()); err != nil {
		return fmt.Errorf("write matrix: %w", err)
	}
	return nil
}

// writeUnexpectedOutcomes writes what happened in the runs of mutants that survived, and in runs of
// the correct store that were not valid.
func (x Matrix) writeUnexpectedOutcomes(b *strings.Builder) {
	for _, r := range x.Mutants {
		if r.Mutant.Unseen != "" && r.Killed {
			fmt.Fprintf(b, "\n%s shows under %s alone; under %s:\n", r.Mutant.ID, r.Mutant.Nemesis, r.Mutant.Unseen)
			for _, a := range r.Unseen {
				fmt.Fprintf(b, "  %s\n", a.describe())
			}
		}
		if r.Killed {
			continue
		}
		fmt.Fprintf(b, "\n%s survived: %s\n  expected %s\n", r.Mutant.ID, r.Mutant.Mechanism, r.Mutant.expected())
		for _, a := range r.Attempts {
			fmt.Fprintf(b, "  %s\n", a.describe())
		}
	}

	for _, c := range x.Control {
		if c.Attempt.Verdict != harness.Valid {
			fmt.Fprintf(b, "\ncontrol, %s under %s: %s\n", c.Workload, c.Nemesis, c.Attempt.describe())
		}
	}
	fmt.Fprintln(b)
}

// describe describes one attempt.
func (a Attempt) describe() string {
	why := a.Reason
	if a.Error != "" {
		why = a.Error
	}
	s := fmt.Sprintf("seed %d: %s", a.Seed, a.Verdict)
	if why != "" {
		s += ": " + why
	}
	if a.Dir != "" {
		s += " (" + a.Dir + ")"
	}
	return s
}

// FoundBy returns which checkers reported what, for a cell of a table.
func FoundBy(findings []harness.Finding) string { return formatReports(countAnomalies(findings)) }

// formatReports joins reports, for a cell of a table.
func formatReports(reports []Report) string {
	var parts []string
	for _, r := range reports {
		parts = append(parts, fmt.Sprintf("%s: %d %s", r.Checker, r.Count, r.Kind))
	}
	if len(parts) == 0 {
		return "nobody"
	}
	return strings.Join(parts, ", ")
}
