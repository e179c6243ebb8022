package reference

import (
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/engine"
	"cartwheel/workloads"
	"cartwheel/workloads/aging"
	"cartwheel/workloads/anything"
	"cartwheel/workloads/cart"
	"cartwheel/workloads/counter"
	"cartwheel/workloads/library"
	"cartwheel/workloads/register"
	"cartwheel/workloads/session"
	"cartwheel/workloads/together"
)

// Workloads returns all workloads, with the checkers that every run has. Seeds draw from this
// list, so its order decides what a seed runs.
func Workloads() []harness.Workload {
	return addCommonCheckers(slices.Concat(
		cart.Presets(),
		counter.Presets(),
		register.Presets(),
		session.Presets(),
		library.Presets(),
		[]harness.Workload{anything.Workload()},
	)...)
}

func addCommonCheckers(all ...harness.Workload) []harness.Workload {
	for i := range all {
		w := &all[i]
		if w.Checkers = withCommonCheckers(w.Checkers); w.IfCollected != nil {
			w.IfCollected = withCommonCheckers(w.IfCollected)
		}
	}
	return all
}

// withCommonCheckers adds the checkers that every run has to a workload's own.
func withCommonCheckers(own []harness.Checker) []harness.Checker {
	all := append(slices.Clone(own), replica.Progress())
	for i, c := range all {
		if slices.Contains(responseCheckers, c.Name()) {
			all[i] = checker.ExceptKeysOnLostDisks(c)
		}
	}
	return all
}

// responseCheckers names the checkers that compare responses with previously acknowledged writes.
var responseCheckers = []string{"causal", "linearizable", "mvr", "recency", "sessions", "staleness", "zones"}

// WorkloadNames lists all workloads.
func WorkloadNames() (names []string) {
	for _, w := range Workloads() {
		names = append(names, w.Name)
	}
	return names
}

// PassingWorkloadNames lists the workloads that a correct store passes, which leaves out the
// controls.
func PassingWorkloadNames() (names []string) {
	for _, w := range Workloads() {
		if !w.Control {
			names = append(names, w.Name)
		}
	}
	return names
}

// Workload looks up a workload by name, or a combination that runs concurrently: "cart+register".
// A name may end with request options: "cart.r1.w3.strict.blocking".
func Workload(name string) (harness.Workload, error) { return findWorkload(name, namedWorkloads()) }

// namedWorkloads returns [Workloads], and those that no seed draws.
func namedWorkloads() []harness.Workload {
	return append(Workloads(),
		addCommonCheckers(anything.Bulk(), aging.Workload(), scenarioWorkload(), readRepairWorkload())...)
}

func findWorkload(name string, all []harness.Workload) (harness.Workload, error) {
	if slices.Contains(genericWorkloadNames, name) {
		return genericWorkload(name)
	}
	if !strings.Contains(name, together.Separator) {
		return findSingleWorkload(name, all)
	}

	var parts []harness.Workload
	for one := range strings.SplitSeq(name, together.Separator) {
		w, err := findSingleWorkload(one, all)
		if err == nil && w.Control {
			err = engine.Invalidf("workload %s must be found invalid, so it runs alone", one)
		}
		if err != nil {
			return w, err
		}
		parts = append(parts, w)
	}

	w, err := together.Workload(parts...)
	if err != nil {
		err = engine.Invalidf("workload %q: %w", name, err)
	}
	return w, err
}

func findSingleWorkload(name string, all []harness.Workload) (harness.Workload, error) {
	base, words, hasOptions := strings.Cut(name, optionSeparator)
	i := slices.IndexFunc(all, func(w harness.Workload) bool { return w.Name == base })
	if i < 0 {
		return harness.Workload{}, engine.Invalidf("there is no workload %q, only %s",
			base, strings.Join(WorkloadNames(), ", "))
	}

	w := all[i]
	if !hasOptions {
		return w, nil
	}

	a, err := parseRequestOptions(words)
	if err != nil {
		return w, engine.Invalidf("workload %q: %w", name, err)
	}
	if w.Read.R == 0 {
		return w, engine.Invalidf("workload %q: %s chooses its quorums itself", name, base)
	}
	w.Name = name
	return a.applyTo(w), nil
}

// storedModelTests checks the stored runs of the workload "episodes", whose operations were
// model-based test sequences. It has no generator, and cannot be run.
func storedModelTests() harness.Workload {
	isCompleted := func(op harness.Op) bool { return op.F == harness.ModelTest && op.Kind == harness.OK }
	return harness.Workload{
		Name: "episodes",
		Checkers: withCommonCheckers(append(checker.Under(checker.Claims{Mode: checker.Sloppy}, checker.Audits()),
			checker.ExceptAfterDiskLoss(datatype.ModelTests()))),
		Events: []harness.Event{{Name: "a test sequence completed", Count: workloads.MatchingOpCounter(isCompleted)}},
	}
}

// A MainWorkload is a workload with the question that it answers about the store.
type MainWorkload struct{ Name, Question string }

// MainWorkloads lists the workloads that most people want. The others are experiments.
func MainWorkloads() []MainWorkload {
	return []MainWorkload{
		{"cart", "are acknowledged writes lost, and do all replicas agree in the end?"},
		{"register", "does every read return the newest write (linearizable)?"},
		{"session", "does a client see what it has written and read before?"},
		{"counter", "is every acknowledged increment counted?"},
		{"cart-deleted", "does what was deleted stay deleted?"},
		{"register-weak", "does the harness detect a violation? R=W=1 is expected to fail"},
	}
}
