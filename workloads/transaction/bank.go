package transaction

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/checker/isolation"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/generator"
	"cartwheel/harness/history"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/txn"
	"cartwheel/workloads"
)

// Bank is the workload whose transactions move money between accounts. A missing account holds 0
// and accounts may be overdrawn, so a store needs no preparation.
var Bank = workloads.Definition{
	Name:         "bank",
	DataName:     "bank accounts",
	Doc:          "transfers between accounts must keep the total constant",
	Transactions: true,
	Clients:      defaultClients,
	For: func(t harness.Terms) (p workloads.Parts, err error) {
		p.Generator = withRateLimit(generator.Func(drawBankOp))
		p.FinalRead = func(string) harness.Op { return readAccounts }
		p.Invariant = "the bank invariants"
		p.Checkers = []harness.Checker{
			isolation.BankChecker(isolation.BankOptions{Total: new(int64), Overdrafts: true}),
			property.WithProperties(batch.NewWholeChecker("lasting", checkFinalBalances)),
		}
		if t.Model != harness.StrictSerializable {
			p.UnconvergedKeys = func(_ context.Context, h []harness.Op) []string {
				b := computeBalanceBounds(h)
				return slices.DeleteFunc(slices.Clone(accounts), b.hasValidFinalBalances)
			}
		}
		return p, checkRequirements(t, isolation.BankModels(), txn.Transfer, txn.Balances)
	},
}

var (
	accounts     = []string{"a", "b", "c", "d", "e", "f", "g", "h"}
	readAccounts = harness.Op{F: txn.Balances, Keys: accounts, ReadOnly: true}
)

const amountMax = 5

func drawBankOp(c harness.GenContext, _ int) harness.Op {
	if c.Rand.IntN(2) == 0 {
		return readAccounts
	}
	order := c.Rand.Perm(len(accounts))
	return harness.Op{
		F: txn.Transfer, Keys: []string{accounts[order[0]], accounts[order[1]]},
		Args: mustMarshal(txn.TransferArgs{Amount: 1 + c.Rand.Int64N(amountMax)}),
	}
}

// A balanceBounds has the range of each account's possible final balance, and the final reads.
type balanceBounds struct {
	low, high map[string]int64 // indeterminate transfers make the bounds differ
	transfers int              // the number of acknowledged transfers
	// the last final read of each account through each node
	finalReads map[string]map[harness.NodeID]harness.Op
}

func computeBalanceBounds(h []harness.Op) balanceBounds {
	b := balanceBounds{
		low: make(map[string]int64), high: make(map[string]int64),
		finalReads: make(map[string]map[harness.NodeID]harness.Op),
	}

	for _, p := range history.Pairs(h) {
		op := h[max(p.Invoke, p.Completion)]
		var args txn.TransferArgs
		switch {
		case op.F == harness.ReplicaRead:
			if b.finalReads[op.Key] == nil {
				b.finalReads[op.Key] = make(map[harness.NodeID]harness.Op)
			}
			b.finalReads[op.Key][op.Node] = op
		case op.F != txn.Transfer, op.Kind == harness.Fail, len(op.Keys) != 2, json.Unmarshal(op.Args, &args) != nil:
		case op.Kind == harness.OK:
			b.transfers++
			b.high[op.Keys[0]] -= args.Amount
			b.low[op.Keys[1]] += args.Amount
			fallthrough
		default:
			b.low[op.Keys[0]] -= args.Amount
			b.high[op.Keys[1]] += args.Amount
		}
	}
	return b
}

// parseBalance returns the balance of a final read's own account.
func parseBalance(read harness.Op) (held int64, ok bool) {
	var all []int64
	i := slices.Index(read.Keys, read.Key)
	if read.Kind != harness.OK || json.Unmarshal(read.Result, &all) != nil || i < 0 || i >= len(all) {
		return 0, false
	}
	return all[i], true
}

// finalBalances returns the balances that the nodes show of an account, and how many of them are
// wrong.
func (bb balanceBounds) finalBalances(account string) (held map[harness.NodeID]int64, wrong int) {
	held = make(map[harness.NodeID]int64)
	for n, read := range bb.finalReads[account] {
		if b, ok := parseBalance(read); ok {
			if held[n] = b; b < bb.low[account] || b > bb.high[account] {
				wrong++
			}
		}
	}
	return held, wrong
}

func (bb balanceBounds) hasValidFinalBalances(account string) bool {
	held, wrong := bb.finalBalances(account)
	return wrong == 0 && len(held) == len(bb.finalReads[account])
}

// checkFinalBalances finds whole transfers that were lost or applied twice. These leave the total
// unchanged, so the bank's checker cannot see them.
func checkFinalBalances(_ context.Context, h []harness.Op) harness.Finding {
	b := computeBalanceBounds(h)
	found := finding.Collect(finding.Terms{}, isolation.WrongBalance, finalstate.StaleReplicaKind)
	for _, account := range accounts {
		held, wrong := b.finalBalances(account)
		if wrong == 0 {
			continue
		}

		kind := isolation.WrongBalance
		if wrong < len(held) {
			kind = finalstate.StaleReplicaKind
		}

		found.Add(kind, 0, func() harness.Anomaly {
			want := fmt.Sprint(b.low[account])
			if b.high[account] != b.low[account] {
				want = fmt.Sprintf("between %d and %d", b.low[account], b.high[account])
			}
			a := harness.Anomaly{Key: account, Story: []string{fmt.Sprintf(
				"By its transfers, account %s must hold %s in the end.", account, want)}}
			for _, n := range slices.Sorted(maps.Keys(held)) {
				a.Ops = append(a.Ops, b.finalReads[account][n].Index)
				a.Story = append(a.Story, fmt.Sprintf("%s shows %d.", n, held[n]))
			}
			return a
		})
	}

	var doubts []string
	if b.transfers == 0 {
		doubts = append(doubts, "no transfer was acknowledged")
	}
	checked := fmt.Sprintf("%d accounts after %s", len(accounts), story.Count(b.transfers, "transfer", "transfers"))
	return found.WithCases(b.transfers).Finding(checked, doubts, map[string]float64{"transfers": float64(b.transfers)})
}
