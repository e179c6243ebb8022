package mutation

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"cartwheel/harness"
)

// PublishedFile returns the file with the latest published results of one kind, below the module's
// root. A test checks that harness/lab/mutation/catalogue/README.md matches both files.
func PublishedFile(root string, outside bool) string {
	name := "published.json"
	if outside {
		name = "published-outside.json"
	}
	return filepath.Join(root, "harness/lab/mutation", name)
}

// A Published is the part of a matrix that the repository keeps. It has no local paths, and only
// sums for the correct store.
type Published struct {
	Backend string        `json:"world"`
	Runs    int           `json:"runs"`
	Time    time.Duration `json:"time"`
	Outside bool          `json:"outside,omitempty"` // the runs had [TargetFile]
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
	p := Published{Backend: x.Backend, Runs: x.Runs, Time: x.Time, Outside: x.Outside}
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
	if later.Outside {
		all = FromOutside(all)
	}

	out := later.withoutResults()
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

func (p Published) withoutResults() Published {
	p.Mutants, p.Control = nil, nil
	return p
}

func (t Tally) runs() int { return t.Valid + t.Unknown + t.Invalid }

func (p Published) controlTotal() (sum Tally) {
	for _, t := range p.Control {
		sum.Valid, sum.Unknown, sum.Invalid = sum.Valid+t.Valid, sum.Unknown+t.Unknown, sum.Invalid+t.Invalid
	}
	return sum
}

func (p Published) killedCount() (n int) {
	for _, r := range p.Mutants {
		if r.Killed {
			n++
		}
	}
	return n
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
