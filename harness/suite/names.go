package suite

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/internal/workload/reference"
	"cartwheel/nemesis"
	"cartwheel/nemesis/schedule"
	"cartwheel/workloads/together"
)

// entry is a thing that can be asked for by name.
type entry[T any] struct {
	name string
	make func() T
}

func workloads() (all []entry[harness.Workload]) {
	for _, w := range reference.Workloads() {
		all = append(all, entry[harness.Workload]{w.Name, func() harness.Workload { return w }})
	}
	return all
}

// A Question is what a workload answers.
type Question struct{ Workload, Asks string }

// Questions lists the workloads that people choose first. The others are experiments.
func Questions() []Question {
	return []Question{
		{"cart", "are acknowledged writes lost, and do all replicas agree in the end?"},
		{"register", "does every read return the newest write (linearizable)?"},
		{"session", "does a client see what it has written and read before?"},
		{"counter", "is every acknowledged increment counted?"},
		{"cart-deleted", "does what was deleted stay deleted?"},
		{"register-weak", "does the harness notice a broken promise? R=W=1 must be found out"},
	}
}

// Experiments lists the workloads that [Questions] does not have.
func Experiments() []string {
	return slices.DeleteFunc(Workloads(), func(name string) bool {
		return slices.ContainsFunc(Questions(), func(q Question) bool { return q.Workload == name })
	})
}

// nemeses have a rhythm, and are limited to the names, if there are any.
func nemeses(t schedule.Timing, only ...string) []entry[harness.Nemesis] {
	all := []entry[harness.Nemesis]{{"none", func() harness.Nemesis { return nemesis.None{} }}}
	for _, k := range nemesis.Kinds() {
		all = append(all, entry[harness.Nemesis]{k.Name, func() harness.Nemesis {
			return k.New(only, t)
		}})
	}
	return all
}

// Workloads lists the names that Knobs.Workload may have.
func Workloads() []string { return names(workloads()) }

// Nemeses lists the kinds that Knobs.Nemesis is made of; AllNemeses stands for all of them.
func Nemeses() []string { return names(nemeses(schedule.Timing{})) }

// Sound lists the workloads that a correct store passes.
func Sound() []string {
	return names(slices.DeleteFunc(workloads(), func(e entry[harness.Workload]) bool {
		return e.make().Control
	}))
}

// Workload finds a workload by its name, or several that play at the same time: "cart+register".
// A name may end with what the requests ask for: "cart.r1.w3.strict.blocking".
func Workload(name string) (harness.Workload, error) {
	if !strings.Contains(name, together.Separator) {
		return workload(name)
	}
	var parts []harness.Workload
	for one := range strings.SplitSeq(name, together.Separator) {
		w, err := workload(one)
		if err == nil && w.Control {
			err = fmt.Errorf("%w: workload %s must be found invalid, so it runs alone", ErrKnobs, one)
		}
		if err != nil {
			return w, err
		}
		parts = append(parts, w)
	}
	w, err := together.Workload(parts...)
	if err != nil {
		err = fmt.Errorf("%w: workload %q: %w", ErrKnobs, name, err)
	}
	return w, err
}

func workload(name string) (harness.Workload, error) {
	base, words, asks := strings.Cut(name, askSeparator)
	w, err := find("workload", base, workloads())
	if err != nil || !asks {
		return w, err
	}
	a, err := parseAsk(words)
	if err != nil {
		return w, fmt.Errorf("%w: workload %q: %w", ErrKnobs, name, err)
	}
	if w.Read.R == 0 {
		return w, fmt.Errorf("%w: workload %q: %s chooses its quorums itself", ErrKnobs, name, base)
	}
	w.Name = name
	return a.of(w), nil
}

// isBroken reports whether a workload must be found invalid.
func isBroken(name string) bool {
	base, _, _ := strings.Cut(name, askSeparator)
	w, err := workload(base)
	return err == nil && w.Control
}

// Gaps lists what Knobs.Gaps may be, the default first.
func Gaps() []string { return schedule.Gaps() }

// AllNemeses stands for all that inject faults and that the cluster and its target can have.
const AllNemeses = "all"

// Nemesis finds the nemeses of a list that commas separate, and composes them. A kind may
// be followed by names of its faults, as in "partition=halves+bridge,kill=coordinator".
func Nemesis(list string) (harness.Nemesis, error) { return paced(list, schedule.Timing{}) }

// paced is [Nemesis] in a rhythm of its own.
func paced(list string, t schedule.Timing) (harness.Nemesis, error) {
	if list == AllNemeses {
		var parts []harness.Nemesis
		for _, n := range nemeses(t)[1:] { // the first is none
			parts = append(parts, n.make())
		}
		return nemesis.Possible(parts...), nil
	}
	var parts []harness.Nemesis
	seen := make(map[string]bool)
	for name, faults := range asked(list) {
		if name == AllNemeses {
			return nil, fmt.Errorf(
				"%w: nemesis %q: %q stands by itself; it is every kind that the cluster can have",
				ErrKnobs, list, AllNemeses)
		}
		n, err := find("nemesis", name, nemeses(t, faults...))
		if err != nil {
			return nil, err
		}
		if faults != nil && (name == "none" || slices.Contains(faults, "")) {
			return nil, fmt.Errorf("%w: nemesis %q: which of its faults?", ErrKnobs, name)
		}
		if seen[name] {
			return nil, fmt.Errorf("%w: nemesis %q is named twice", ErrKnobs, name)
		}
		seen[name] = true
		if name != "none" {
			parts = append(parts, n)
		}
	}
	if len(parts) == 0 {
		return nemesis.None{}, nil
	}
	return nemesis.Compose(parts...), nil
}

// asks reports whether a kind is on a list of nemeses.
func asks(list, kind string) bool {
	for name := range asked(list) {
		if name == kind {
			return true
		}
	}
	return false
}

// asked yields the kinds on a list of nemeses, each with the names that it is limited to; nil: it
// is not limited.
func asked(list string) iter.Seq2[string, []string] {
	return func(yield func(string, []string) bool) {
		for part := range strings.SplitSeq(list, ",") {
			name, which, limited := strings.Cut(strings.TrimSpace(part), "=")
			var faults []string
			if limited {
				faults = strings.Split(which, "+")
			}
			if !yield(name, faults) {
				return
			}
		}
	}
}

func names[T any](table []entry[T]) []string {
	out := make([]string, len(table))
	for i, e := range table {
		out[i] = e.name
	}
	return out
}

func find[T any](what, name string, table []entry[T]) (T, error) {
	for _, e := range table {
		if e.name == name {
			return e.make(), nil
		}
	}
	var none T
	known := names(table)
	if what == "nemesis" {
		known = append(known, AllNemeses)
	}
	return none, fmt.Errorf("%w: there is no %s %q, only %s", ErrKnobs, what, name,
		strings.Join(known, ", "))
}
