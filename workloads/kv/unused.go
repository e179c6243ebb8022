package kv

import (
	"fmt"

	"cartwheel/harness"
	"cartwheel/harness/history/txn"
	"cartwheel/workloads"
	"cartwheel/workloads/transaction"
)

// workloadByFunction names, for each function, the workload that calls it and requires the least of
// a store.
var workloadByFunction = map[string]workloads.Definition{
	harness.Put: registerWorkload, harness.Delete: deleteWorkload,
	harness.CAS: casRegisterWorkload, harness.PutIfAbsent: casRegisterWorkload,
	harness.Add: setWorkload, harness.Append: listWorkload,
	harness.Scan: scanWorkload, harness.PutTTL: ttlWorkload,
	harness.GetFields: fieldsWorkload, harness.PutFields: fieldsWorkload,
	txn.Txn: transaction.Register, txn.Transfer: transaction.Bank, txn.Balances: transaction.Bank,
}

// WhyUnused returns why no built-in workload calls a function of a store's client, or "" if the
// function is used.
func WhyUnused(function string, t harness.Terms) string {
	caller, known := workloadByFunction[function]
	siblings := t.Model.Base() == harness.SiblingsKept
	switch {
	case function == harness.Get, function == harness.GetLocal, function == harness.Owners:
		return "" // the harness itself calls these
	case !known:
		return "no built-in workload calls a function of this name"
	case siblings && function == harness.Add:
		return "in a store with siblings, sets and counters are written with put"
	case siblings && function == harness.PutIfAbsent:
		return "in a store with siblings, several clients may create the same key"
	}

	if _, err := caller.New(t); err != nil {
		return fmt.Sprintf("the workload %v", err)
	}
	return ""
}
