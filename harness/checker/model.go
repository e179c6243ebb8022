package checker

import (
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
)

// A Model is a consistency model for histories from any source, with the checkers that verify it.
// docs/reference/HISTORY.md specifies the operations of each.
type Model struct {
	Name   string
	Doc    string // one sentence
	Unique bool   // no two puts of a key may write the same value
	// Functions are the operations allowed in such a history. The checkers ignore all others, so a
	// verdict on them would be meaningless.
	Functions []string
	Checkers  func() []harness.Checker
}

var functionsByModel = map[string][]string{
	"register":          {harness.Get, harness.Put, harness.Delete, harness.Append},
	"cas-register":      {harness.Get, harness.Put, harness.Delete, harness.CAS, harness.Append},
	"2-atomic-register": {harness.Get, harness.Put, harness.Delete},
	"set":               {harness.Get, harness.Add, harness.Put},
	"counter":           {harness.Get, harness.Add},
	"eventual-counter":  {harness.Get, harness.Add},
	"list-append":       {harness.Get, harness.Append},
	"mvr":               {harness.Get, harness.Put, harness.Delete},
	"cart":              {harness.Get, harness.Put, harness.Delete},
}

// Models returns all models that [ModelNamed] accepts.
func Models() []Model {
	models := []Model{
		{Name: "register", Doc: "keys are linearizable registers; values may repeat"},
		{Name: "cas-register", Doc: "the same with compare-and-set"},
		{
			Name: "2-atomic-register", Unique: true,
			Doc: "keys are registers whose reads show the newest value or the one before; values unique",
		},
		{
			Name: "set",
			Doc:  "elements are added and sets read; an acknowledged element is never lost",
		},
		{
			Name: "counter",
			Doc:  "numbers are added and counts read; a count holds what was acknowledged before and nothing that was not attempted",
		},
		{
			Name: "eventual-counter",
			Doc:  "a counter that only has to converge: final reads show the sum of the adds",
		},
		{
			Name: "list-append",
			Doc:  "elements are appended and lists read; every list is a prefix of one order that respects real time",
		},
		{
			Name: "mvr", Unique: true,
			Doc: "keys are multi-value registers: siblings with contexts, as a Dynamo shows them",
		},
		{
			Name: "cart", Unique: true,
			Doc: "multi-value registers that hold items; an acknowledged item is never lost",
		},
	}

	for i := range models {
		name := models[i].Name
		models[i].Functions = functionsByModel[name]
		models[i].Checkers = func() []harness.Checker { return checkersOf(name) }
	}
	return models
}

// checkersOf returns the checkers that the table lists for a model. They share one index.
func checkersOf(model string) []harness.Checker {
	claims := Claims{ThroughNodes: true}
	if model == "2-atomic-register" {
		claims.Mode = Strict // this mode guarantees 2-atomicity
	}

	var all []harness.Checker
	for _, e := range checkerTable {
		if slices.Contains(strings.Fields(e.models), model) {
			all = append(all, e.build())
		}
	}

	// These models' checkers read only gets, so they would miss a loss that appears only in the
	// final reads.
	switch model {
	case "register", "cas-register", "set", "counter", "list-append":
		all[0] = finalReadsChecker{Checker: all[0], onlyLastPerNode: true}
	}
	return index.Share(Under(claims, all...)...)
}

// maelstromModels maps the names of Maelstrom's workloads to models.
var maelstromModels = map[string]string{
	"broadcast": "set", "g-set": "set", "lin-kv": "cas-register",
	"g-counter": "eventual-counter", "pn-counter": "eventual-counter",
}

// ModelNamed finds a model by its name, or by that of one of Maelstrom's workloads. The error for
// an unknown name lists the models.
func ModelNamed(name string) (Model, error) {
	var names []string
	for _, m := range Models() {
		if m.Name == name || m.Name == maelstromModels[name] {
			return m, nil
		}
		names = append(names, m.Name)
	}
	return Model{}, fmt.Errorf("no model %q: there are %s", name, strings.Join(names, ", "))
}
