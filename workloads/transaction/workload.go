package transaction

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/isolation"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/generator"
	"cartwheel/harness/history/txn"
	"cartwheel/workloads"
)

// Transactions conflict only if they overlap, so they need more load than other workloads.
const (
	defaultRate    = 400 // transactions a second
	defaultClients = 10
)

// ListAppend is the workload whose transactions read lists and append to them.
var ListAppend = workloads.Definition{
	Name:         "txn-list-append",
	DataName:     "transactions on lists",
	Doc:          "transactions read and append to several lists; finds the most anomalies",
	Transactions: true,
	Clients:      defaultClients,
	For:          func(t harness.Terms) (workloads.Parts, error) { return microOpParts(t, false) },
}

// Register is the workload whose transactions read and write registers.
var Register = workloads.Definition{
	Name:         "txn-rw-register",
	DataName:     "transactions on registers",
	Doc:          "transactions read and write several registers",
	Transactions: true,
	Clients:      defaultClients,
	For:          func(t harness.Terms) (workloads.Parts, error) { return microOpParts(t, true) },
}

func microOpParts(t harness.Terms, registers bool) (p workloads.Parts, err error) {
	if err := checkRequirements(t, isolation.Models(), txn.Txn); err != nil {
		return p, err
	}
	p.Generator = withRateLimit(txnGenerator{registers: registers})
	p.Invoke = keyPrefix(t.Prefix).invokeTxn
	p.FinalRead = func(key string) harness.Op { return newTxnOp([]txn.MicroOp{{F: txn.Read, Key: key}}) }
	checker := isolation.Checker(isolation.Options{Model: t.Model, Registers: registers})
	p.Checks = []property.Check{property.WithProperties(checker, property.OfModel(t.Model)...)}
	if t.Model != harness.StrictSerializable {
		final := newFinalStateChecker(registers)
		p.Checkers, p.UnconvergedKeys = final.checkers(), final.unconvergedKeys
	}
	return p, nil
}

// checkRequirements returns an error unless the store claims one of the models and its clients have
// the functions.
func checkRequirements(t harness.Terms, models []harness.ConsistencyModel, functions ...string) error {
	if t.Repair == harness.RepairNever && t.Model != harness.StrictSerializable {
		return errors.New("checks the final state of all replicas, so it needs a store that repairs them")
	}
	if err := workloads.RequireFunctions(t, functions); err != nil || slices.Contains(models, t.Model) {
		return err
	}
	return fmt.Errorf("needs a store that claims %s or a stronger isolation model, not %s "+
		"(name one with --promises)", models[0], t.Model)
}

func withRateLimit(g harness.Generator) func(harness.Setup) harness.Generator {
	return func(s harness.Setup) harness.Generator {
		return generator.Stagger(cmp.Or(s.Rate, defaultRate), s.Seed, g)
	}
}

// mustMarshal marshals a value that this package has built, which cannot fail.
func mustMarshal(value any) json.RawMessage {
	text, _ := json.Marshal(value)
	return text
}
