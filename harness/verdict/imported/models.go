package imported

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/isolation"
	"cartwheel/harness/history/edn"
	"cartwheel/harness/history/txn"
)

// Models lists the models of single keys, and then those of transactions.
func Models() []checker.Model { return append(checker.Models(), Options{}.txnModels()...) }

// txnModels lists the models of transactions. The first two have the names of Maelstrom's
// workloads.
func (o Options) txnModels() []checker.Model {
	model := func(name, doc string, c harness.Checker, functions ...string) checker.Model {
		return checker.Model{
			Name: name, Doc: doc, Functions: functions,
			Checkers: func() []harness.Checker { return []harness.Checker{c} },
		}
	}

	wanted := cmp.Or(harness.ConsistencyModel(o.Isolation), harness.StrictSerializable)
	return []checker.Model{
		model("txn-list-append", "transactions read and append to lists; see --promises",
			isolation.Checker(isolation.Options{Model: wanted}), txn.Txn),
		model("txn-rw-register", "transactions read and write registers; also called rw-register",
			isolation.Checker(isolation.Options{Model: wanted, Registers: true, Initial: o.Initial}), txn.Txn),
		model("long-fork",
			"no two reads of registers see writes in opposite orders", isolation.Checker(isolation.Options{
				Model:     cmp.Or(harness.ConsistencyModel(o.Isolation), harness.SnapshotIsolation),
				Registers: true, AllowUnrecordedWrites: true,
			}), txn.Txn),
		model("bank", "transfers between accounts; every read of all accounts shows the same total",
			isolation.BankChecker(isolation.BankOptions{Total: o.Total, Overdrafts: o.Overdrafts}),
			txn.Transfer, txn.Balances),
	}
}

// canonicalIsolationName returns our name for the isolation or quorum model that was named, if any.
func canonicalIsolationName(name string) (string, error) {
	model, err := harness.ParseConsistencyModel(name)
	switch {
	case name == "":
		return "", nil
	case model == harness.Linearizable:
		return string(harness.StrictSerializable), nil
	case model.HasQuorum(), err == nil && slices.Contains(isolation.Models(), model):
		return string(model), nil
	}
	return "", fmt.Errorf("--promises %q: cartwheel cannot check transactions against this model; "+
		"choose one of %s, or quorum for single keys",
		name, strings.ReplaceAll(strings.Trim(fmt.Sprint(isolation.Models()), "[]"), " ", ", "))
}

// findModel returns the model that the options name, and checks that the other options fit it.
func (o Options) findModel() (m checker.Model, err error) {
	name, promise := o.Model, harness.ConsistencyModel(o.Isolation)
	if promise.HasQuorum() {
		o.Isolation = ""
	}
	if name == "rw-register" || name == "list-append" && o.Isolation != "" {
		name = "txn-" + name
	}

	var names []string
	for _, candidate := range o.txnModels() {
		if names = append(names, candidate.Name); candidate.Name == name {
			m = candidate
		}
	}

	if m.Name == "" {
		if m, err = checker.ModelNamed(name); err != nil {
			return m, fmt.Errorf("%w, %s", err, strings.Join(names, ", "))
		}
	}

	switch shape := ednShape(m); {
	case o.Isolation != "" && shape != edn.Transactions:
		err = fmt.Errorf("--promises %s is for transactions on lists and registers, not for %s", promise, m.Name)
	case (o.Total != nil || o.Overdrafts) && shape != edn.Bank:
		err = fmt.Errorf("--total and --allow-negative-balances are for bank, not for %s", m.Name)
	case promise.HasQuorum():
		return withQuorumCheckers(m, promise)
	}
	return m, err
}

// ednShape says how to read Jepsen's operations for a model. Elle calls its transactions on lists
// "list-append" too, so that model accepts both transactions and operations on single keys.
func ednShape(m checker.Model) edn.Shape {
	switch {
	case slices.Contains(m.Functions, txn.Txn):
		return edn.Transactions
	case slices.Contains(m.Functions, txn.Transfer):
		return edn.Bank
	case m.Name == "list-append":
		return edn.AnyShape
	}
	return edn.SingleKeys
}

// isRegister reports whether each key holds one value, and may therefore have an initial value.
func isRegister(m checker.Model) bool { return strings.HasSuffix(m.Name, "register") }

// isTransactional reports whether a model's operations have several keys.
func isTransactional(m checker.Model) bool {
	return ednShape(m) == edn.Transactions || ednShape(m) == edn.Bank
}

// isPlainRegister reports whether a model has registers without transactions.
func isPlainRegister(m checker.Model) bool { return isRegister(m) && !isTransactional(m) }

// modelFor returns the model for a history. "list-append" becomes "txn-list-append" if the history
// has transactions.
func (c *Checker) modelFor(s *survey) checker.Model {
	hasTxns := s.hasTxns || s.expectsTxns
	if hasTxns && ednShape(c.model) == edn.AnyShape && !harness.ConsistencyModel(c.Isolation).HasQuorum() {
		return c.txnModels()[0]
	}
	return c.model
}
