package mutation

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
)

// PublishedFile has the latest published results, relative to the module's root. A test checks
// that harness/lab/mutation/catalogue/README.md matches it.
const PublishedFile = "harness/lab/mutation/published.json"

// A Published is the part of a matrix that the repository keeps. It has no local paths, and only
// sums for the correct store.
type Published struct {
	Backend string        `json:"world"`
	Runs    int           `json:"runs"`
	Time    time.Duration `json:"time"`
	Mutants []Row         `json:"mutants"`
	Control []Tally       `json:"control"`
}

// A Tally counts the verdicts of the correct store for one workload and nemesis.
type Tally struct {
	Workload string `json:"workload"`
	Nemesis  string `json:"nemesis"`
	Valid    int    `json:"valid"`
	Unknown  int    `json:"unknown"`
	Invalid  int    `json:"invalid"`
}

// Publish returns the part of a matrix that is worth keeping.
func (x Matrix) Publish() Published {
	p := Published{Backend: x.Backend, Runs: x.Runs, Time: x.Time}
	for _, r := range x.Mutants {
		r.Attempts, r.Unseen = slices.Clone(r.Attempts), slices.Clone(r.Unseen)
		for _, attempts := range [][]Attempt{r.Attempts, r.Unseen} {
			for i := range attempts {
				attempts[i].Dir, attempts[i].Reason = "", ""
			}
		}
		p.Mutants = append(p.Mutants, r)
	}

	for _, c := range x.Control { // the runs are sorted
		n := len(p.Control)
		if n == 0 || p.Control[n-1].Workload != c.Workload || p.Control[n-1].Nemesis != c.Nemesis {
			p.Control = append(p.Control, Tally{Workload: c.Workload, Nemesis: c.Nemesis})
			n++
		}
		switch t := &p.Control[n-1]; c.Attempt.Verdict {
		case harness.Valid:
			t.Valid++
		case harness.Invalid:
			t.Invalid++
		default:
			t.Unknown++
		}
	}
	return p
}

// With merges newer results into published ones. Newer rows replace old ones, and rows of mutants
// that were removed or changed are dropped. For the correct store it keeps the tally with more
// runs, if a mutant still uses this workload and nemesis.
func (p Published) With(later Published) (Published, error) {
	all, err := Catalogue()
	if err != nil {
		return p, err
	}

	out := Published{Backend: later.Backend, Runs: later.Runs, Time: later.Time}
	for _, m := range all {
		for _, from := range []Published{later, p} {
			if i := slices.IndexFunc(from.Mutants, func(r Row) bool {
				return r.Mutant.isSameBug(m)
			}); i >= 0 {
				row := from.Mutants[i]
				row.Mutant = m
				out.Mutants = append(out.Mutants, row)
				break
			}
		}
	}

	tallies := slices.DeleteFunc(append(slices.Clone(p.Control), later.Control...), func(t Tally) bool {
		return !slices.ContainsFunc(all, func(m Mutant) bool {
			return m.Workload == t.Workload && m.Nemesis == t.Nemesis
		})
	})
	slices.SortStableFunc(tallies, func(a, b Tally) int {
		return cmp.Or(cmp.Compare(a.Workload, b.Workload), cmp.Compare(a.Nemesis, b.Nemesis),
			cmp.Compare(b.runs(), a.runs()))
	})

	out.Control = slices.CompactFunc(tallies, func(a, b Tally) bool {
		return a.Workload == b.Workload && a.Nemesis == b.Nemesis
	})
	return out, nil
}

func (t Tally) runs() int { return t.Valid + t.Unknown + t.Invalid }

// unmeasuredMutants returns the mutants that were added or changed after the results were
// published.
func (p Published) unmeasuredMutants() ([]Mutant, error) {
	all, err := Catalogue()
	return slices.DeleteFunc(all, func(m Mutant) bool {
		return slices.ContainsFunc(p.Mutants, func(r Row) bool { return r.Mutant.isSameBug(m) })
	}), err
}

// Save writes the results to a file.
func (p Published) Save(name string) error {
	text, err := json.MarshalIndent(p, "", " ")
	if err == nil {
		err = os.WriteFile(name, append(text, '\n'), 0o644)
	}
	if err != nil {
		return fmt.Errorf("publish matrix: %w", err)
	}
	return nil
}

// Load reads results that Save has written.
func Load(name string) (p Published, err error) {
	text, err := os.ReadFile(name)
	if err == nil {
		err = json.Unmarshal(text, &p)
	}
	if err != nil {
		return p, fmt.Errorf("published matrix: %w", err)
	}
	return p, nil
}

// Document returns the text of harness/lab/mutation/catalogue/README.md.
func (p Published) Document() ([]byte, error) {
	left, err := LeftOuts()
	if err != nil {
		return nil, err
	}

	fresh, err := p.unmeasuredMutants()
	if err != nil {
		return nil, err
	}

	// drops rows that are out of date
	p, err = p.With(Published{Backend: p.Backend, Runs: p.Runs, Time: p.Time})
	if err != nil {
		return nil, err
	}

	unmeasured := ""
	if len(fresh) > 0 {
		unmeasured = fmt.Sprintf(" %d are seeded but not measured yet.", len(fresh))
	}

	var b strings.Builder
	killed, control := 0, Tally{}
	for _, r := range p.Mutants {
		if r.Killed {
			killed++
		}
	}

	for _, t := range p.Control {
		control.Valid, control.Unknown, control.Invalid = control.Valid+t.Valid,
			control.Unknown+t.Unknown, control.Invalid+t.Invalid
	}

	fmt.Fprintf(&b, `# Mutation testing: seeded bugs

Generated by %[1]scartwheel mutants --document harness/lab/mutation/catalogue/README.md%[1]s; do not edit.

**%[4]d of %[5]d seeded bugs were detected.** As a control, the correct store had %[6]d runs of the same
kind: %[7]d valid, %[8]d unknown, **%[9]d false alarms**.

Each row is a bug of Dynamo-style stores, seeded in the reference store by a small patch and run
under a workload and faults chosen to trigger it. Every bug had up to %[2]d runs of %[3]v of load, each
with its own seed. A bug counts as detected only if the expected checker reported the expected kind of
anomaly. A crash, a timeout, another checker or an unknown verdict does not count. Where a row lists
faults after "not", the same seeds found nothing under those faults. A row keeps its measurement
until its bug changes. [Checkers](../../../../docs/dev/CHECKERS.md#mutation-testing) says how to measure
the rate for bugs outside this catalogue. [Guarantees](../../../../docs/store/GUARANTEES.md) says which
guarantee each anomaly violates, and "cartwheel targets cartwheel" explains the workloads.

Each bug has a file in this folder of the source tree, which explains the bug and has its patch.
The M bugs can occur in any such store, and the D bugs are specific to this store's design.
Another %[10]d bugs are not seeded, for the reasons at the end.%[11]s

## Results

| id | bug | workload, faults | detected by | runs | virtual, real time | first anomalies reported |
| --- | --- | --- | --- | ---: | ---: | --- |
`, "`", p.Runs, p.Time, killed, len(p.Mutants), control.Valid+control.Unknown+control.Invalid,
		control.Valid, control.Unknown, control.Invalid, len(left), unmeasured)

	for _, r := range p.Mutants {
		b.WriteString(r.tableLine())
	}

	for _, m := range fresh {
		fmt.Fprintf(&b, "| %s | %s | %s; %s | not measured yet, expected %s: %s | | | |\n",
			m.ID, m.Title, m.Workload, m.Nemesis, m.Checker, m.Kind)
	}

	b.WriteString("\n## Control runs\n\n| workload, faults | valid | unknown | invalid |\n| --- | ---: | ---: | ---: |\n")
	for _, t := range p.Control {
		fmt.Fprintf(&b, "| %s; %s | %d | %d | %d |\n", t.Workload, t.Nemesis, t.Valid, t.Unknown, t.Invalid)
	}

	b.WriteString(`
## Not seeded

A bug is *absent* if the store lacks its mechanism, and *equivalent* if it would have no visible effect.
It is *unseen* if only a unit test can reveal it, and *open* if it could be seeded but is not yet.

| id | bug | why not | |
| --- | --- | --- | --- |
`)
	for _, l := range left {
		fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", l.ID, l.Title, l.Why, l.Reason)
	}
	return []byte(b.String()), nil
}

// tableLine returns the mutant's row in the first table.
func (r Row) tableLine() string {
	found := fmt.Sprintf("%s: %s", r.Mutant.Checker, r.Mutant.Kind)
	if !r.Killed {
		found = "**not found**, expected " + found
	}
	faults := r.Mutant.Nemesis
	if r.Mutant.Unseen != "" && !r.AppearedUnexpectedly() {
		faults += ", not " + r.Mutant.Unseen
	}
	length, took := r.Spent()
	return fmt.Sprintf("| %s | %s | %s; %s | %s | %d | %v, %v | %s |\n",
		r.Mutant.ID, r.Mutant.Title, r.Mutant.Workload, faults,
		found, len(r.Attempts), length.Round(time.Second), took.Round(100*time.Millisecond), formatKinds(r.First()))
}

// formatKinds lists the reports without their counts.
func formatKinds(reports []Report) string {
	var parts []string
	for _, r := range reports {
		parts = append(parts, r.Checker+": "+r.Kind)
	}
	return strings.Join(parts, ", ")
}
