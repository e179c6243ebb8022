package workloads

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/checker/uptime"
)

// A Definition describes a workload for third-party stores.
type Definition struct {
	Name     string
	Doc      string // one sentence
	DataName string // what clients read and write, in the plural: "registers"
	// Transactions is set if the workload checks isolation levels, and not single-key models.
	Transactions bool
	Clients      int // minimum for the default number of clients
	// For returns the workload for one store. An error says why the store is not supported; its
	// text is appended to Name to form a sentence.
	For func(harness.Terms) (Parts, error)
}

// Parts are what a workload provides for one store.
type Parts struct {
	// Workload needs only a Generator. Its Checkers run under every consistency model.
	harness.Workload
	// Checks are all that the workload can verify. The consistency model selects among them.
	Checks []property.Check
	// Invariant names what the Checkers verify, if the model implies it but it does not imply the
	// model. The verdict then names the invariant, and no Checks are needed.
	Invariant string
}

// New returns the workload for a store. It fails if the checks leave a property of the store's
// consistency model unchecked.
func (d Definition) New(t harness.Terms) (harness.Workload, error) {
	var err error
	if t.Model, err = harness.ParseConsistencyModel(string(t.Model)); err != nil {
		return harness.Workload{}, err
	}

	// These are the same model, under its names for single keys and for transactions.
	if t.Model == harness.Linearizable || t.Model == harness.StrictSerializable {
		if t.Model = harness.Linearizable; d.Transactions {
			t.Model = harness.StrictSerializable
		}
	}

	parts, err := d.For(t)
	var selected []harness.Checker
	if err == nil && parts.Invariant == "" {
		selected, err = property.ChecksForModel(t, parts.Checks)
	}
	if err != nil {
		return harness.Workload{}, fmt.Errorf("%s %w", d.Name, err)
	}

	w := parts.Workload
	w.Name, w.Doc, w.Terms = d.Name, d.Doc, t
	w.Terms.Guarantee = cmp.Or(parts.Invariant, t.Model.Describe(d.DataName))
	w.Checkers = slices.Concat(selected, []harness.Checker{property.LivenessChecker(), uptime.Checker()}, w.Checkers)
	if w.Invoke == nil {
		w.Invoke = w.Perform
	}
	return w, nil
}

// RequireFunctions returns an error for [Definition.For] unless the store's clients can do all
// functions of one of the alternatives.
func RequireFunctions(t harness.Terms, alternatives ...[]string) error {
	var lacking []string
	for _, functions := range alternatives {
		lacks := slices.DeleteFunc(slices.Clone(functions), func(f string) bool {
			return slices.Contains(t.Can, f)
		})
		if len(lacks) == 0 {
			return nil
		}
		lacking = append(lacking, strings.Join(lacks, " and "))
	}
	return fmt.Errorf("needs clients that do %s", strings.Join(lacking, ", or "))
}
