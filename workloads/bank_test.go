package workloads_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"github.com/anishathalye/porcupine"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/generator"
	"cartwheel/harness/history"
	"cartwheel/harness/history/batch"
	"cartwheel/workloads"
)

// bank is a complete example of a workload with multi-key operations. Accounts start at 0 and may
// be overdrawn. Its operations are:
//
//	{"f":"transfer","keys":[FROM,TO],"args":{"amount":3}}
//	{"f":"balances","keys":[...]}, whose result has a number for each key
var bank = workloads.Definition{
	Name: "bank", DataName: "bank accounts", Doc: "transfers between accounts are atomic",
	For: func(t harness.Terms) (p workloads.Parts, err error) {
		p.Generator = func(s harness.Setup) harness.Generator {
			return generator.Stagger(s.Rate, s.Seed, generator.Func(drawBankOp))
		}
		p.FinalRead = func(string) harness.Op { return balances }
		p.Checks = []property.Check{
			property.WithProperties(batch.NewWholeChecker("bank", checkBank), property.Linearizability),
		}
		return p, workloads.RequireFunctions(t, []string{"transfer", "balances"})
	},
}

var (
	accounts = []string{"a", "b", "c"}
	balances = harness.Op{F: "balances", Keys: accounts, ReadOnly: true}
)

func drawBankOp(c harness.GenContext, _ int) harness.Op {
	if c.Rand.IntN(2) == 0 {
		return balances
	}
	order := c.Rand.Perm(len(accounts))
	return harness.Op{
		F: "transfer", Keys: []string{accounts[order[0]], accounts[order[1]]},
		Args: fmt.Appendf(nil, `{"amount":%d}`, 1+c.Rand.IntN(5)),
	}
}

func checkBank(_ context.Context, h []harness.Op) harness.Finding {
	var ops []porcupine.Operation
	for _, p := range history.Pairs(h) {
		op, end := h[p.Invoke], int64(math.MaxInt64)
		if p.Completion >= 0 && h[p.Completion].Kind != harness.Info {
			op, end = h[p.Completion], int64(p.Completion)
		}
		if op.Kind == harness.OK && op.Result != nil || op.Kind != harness.Fail && op.F == "transfer" {
			ops = append(ops, porcupine.Operation{Input: op, Call: int64(p.Invoke), Return: end})
		}
	}

	model := porcupine.Model{Init: func() any { return [3]int{} }, Step: stepBank}
	if porcupine.CheckOperations(model, ops) {
		return harness.Finding{Verdict: harness.Valid, Summary: "the transfers were atomic", Checked: len(ops)}
	}
	return harness.Finding{Verdict: harness.Invalid, Summary: "no order explains the balances"}
}

func stepBank(state, input, _ any) (bool, any) {
	held, op := state.([3]int), input.(harness.Op)
	if op.F != "transfer" {
		var shown [3]int
		return json.Unmarshal(op.Result, &shown) == nil && shown == held, held
	}
	var args struct{ Amount int }
	err := json.Unmarshal(op.Args, &args)
	held[slices.Index(accounts, op.Keys[0])] -= args.Amount
	held[slices.Index(accounts, op.Keys[1])] += args.Amount
	return err == nil, held
}
