package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/history/edn"
	"cartwheel/internal/checker/isolation"
	"cartwheel/internal/workload/txn"
)

// txnOptions are the flags of "check" for histories of transactions.
type txnOptions struct {
	promises   string // an isolation model; empty: the default of the data type
	total      *int64 // of a bank; nil: that of the first read
	overdrafts bool
}

// txnModels lists the models of transactions. The first two have the names of Maelstrom's
// workloads.
func (o modelCheck) txnModels() []checker.Model {
	model := func(name, doc string, c harness.Checker, functions ...string) checker.Model {
		return checker.Model{
			Name: name, Doc: doc, Functions: functions,
			Checkers: func() []harness.Checker { return []harness.Checker{c} },
		}
	}
	wanted := cmp.Or(harness.Promise(o.promises), harness.StrictSerializable)
	return []checker.Model{
		model("txn-list-append", "transactions read and append to lists; see --promises",
			isolation.Checker(isolation.Options{Model: wanted}), txn.Txn),
		model("txn-rw-register", "transactions read and write registers; also called rw-register",
			isolation.Checker(isolation.Options{
				Model: wanted, Registers: true, Initial: o.initial,
			}), txn.Txn),
		model("long-fork", "no two reads of registers see writes in opposite orders",
			isolation.Checker(isolation.Options{
				Model:     cmp.Or(harness.Promise(o.promises), harness.SnapshotIsolation),
				Registers: true, AssumeWrites: true,
			}), txn.Txn),
		model("bank", "transfers between accounts; every read of all accounts shows the same total",
			isolation.Bank(isolation.BankOptions{Total: o.total, Overdrafts: o.overdrafts}),
			txn.Transfer, txn.Balances),
	}
}

// modelNamed finds a model of single keys or of transactions, and checks that the flags fit it.
func (o modelCheck) modelNamed(name string) (m checker.Model, err error) {
	if name == "rw-register" || name == "list-append" && o.promises != "" {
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
	switch shape := shapeOf(m); {
	case o.promises != "" && shape != edn.Transactions:
		err = fmt.Errorf("--promises is for transactions on lists and registers, not for %s",
			m.Name)
	case o.promises != "" && !slices.Contains(isolation.Models(), harness.Promise(o.promises)):
		err = fmt.Errorf("--promises %q: want one of %s", o.promises,
			strings.Trim(fmt.Sprint(isolation.Models()), "[]"))
	case (o.total != nil || o.overdrafts) && shape != edn.Bank:
		err = fmt.Errorf("--total and --allow-negative-balances are for bank, not for %s", m.Name)
	}
	return m, err
}

// shapeOf says how to read Jepsen's operations for a model. Elle calls its transactions on lists
// "list-append" too, so that model takes both.
func shapeOf(m checker.Model) edn.Shape {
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

// isTransactional reports whether a model's operations have several keys.
func isTransactional(m checker.Model) bool {
	return shapeOf(m) == edn.Transactions || shapeOf(m) == edn.Bank
}

// modelFor returns the model of a history that has been read for m.
func (o modelCheck) modelFor(m checker.Model, h []harness.Op) checker.Model {
	isTxn := func(op harness.Op) bool { return op.F == txn.Txn }
	if shapeOf(m) == edn.AnyShape && slices.ContainsFunc(h, isTxn) {
		return o.txnModels()[0]
	}
	return m
}
