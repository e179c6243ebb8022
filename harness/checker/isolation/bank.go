package isolation

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/txn"
)

// Kinds of anomalies of a bank.
const (
	WrongTotal      = "wrong-total"      // the balances of a read do not add up to the total
	NegativeBalance = "negative-balance" // an account is overdrawn
	WrongAccounts   = "wrong-accounts"   // a read lacks a balance, or shows an unknown account
	WrongBalance    = "wrong-balance"    // a final balance does not match the transfers
)

// BankOptions describe the accounts of a bank.
type BankOptions struct {
	Total      *int64 // the sum of all balances; nil: the sum in the first read
	Overdrafts bool   // balances may be negative
}

// BankChecker returns a checker of the invariant of Jepsen's bank test: transfers never change the
// total. The [BankModels] preserve this invariant.
func BankChecker(o BankOptions) harness.Checker {
	return alreadyMinimalChecker{batch.NewWholeChecker("bank", o.check)}
}

// isBalancesRead reports whether a line belongs to a read of all accounts, by a client or at the
// end.
func isBalancesRead(op harness.Op) bool {
	return op.F == txn.Balances || op.F == harness.ReplicaRead && op.Action == txn.Balances
}

// transferSummary summarises the transfers of a history.
type transferSummary struct {
	accounts          map[string]bool // named by any transfer, whatever its outcome
	succeeded         int
	firstAcked        int  // the position of the first acknowledgement of a transfer that moves money
	mayHaveMovedMoney bool // some transfer may have moved money
}

func summarizeTransfers(h []harness.Op, pairs []history.Pair) transferSummary {
	all := transferSummary{accounts: make(map[string]bool), firstAcked: len(h)}
	for _, p := range pairs {
		op := h[max(p.Invoke, p.Completion)]
		if op.F != txn.Transfer {
			continue
		}
		for _, account := range op.Keys {
			all.accounts[account] = true
		}
		var args txn.TransferArgs
		moves := json.Unmarshal(op.Args, &args) == nil && args.Amount != 0 && len(op.Keys) == 2 &&
			op.Keys[0] != op.Keys[1]
		all.mayHaveMovedMoney = all.mayHaveMovedMoney || moves && op.Kind != harness.Fail
		if op.Kind == harness.OK {
			if all.succeeded++; moves {
				all.firstAcked = min(all.firstAcked, p.Completion)
			}
		}
	}
	return all
}

// check follows jepsen.tests.bank: a read may omit accounts if its total is right, and must show no
// unknown account. Jepsen takes the accounts from the test's configuration, which a history lacks.
// Here the accounts are those of the first read and those that transfers name.
func (o BankOptions) check(_ context.Context, h []harness.Op) harness.Finding {
	found := finding.Collect(finding.Terms{}, WrongTotal, NegativeBalance, WrongAccounts)
	pairs := history.Pairs(h)
	moved := summarizeTransfers(h, pairs)
	accounts := maps.Clone(moved.accounts)
	unknown := func(account string) bool { return !accounts[account] }
	var first map[string]int64 // the nonzero balances of the first read
	reads, tested, totalGiven := 0, false, o.Total != nil
	for _, p := range pairs {
		if p.Completion < 0 || h[p.Completion].Kind != harness.OK || !isBalancesRead(h[p.Invoke]) {
			continue
		}

		inv, done := h[p.Invoke], h[p.Completion]
		var balances []*int64
		if json.Unmarshal(done.Result, &balances) != nil || len(balances) != len(done.Keys) {
			return finding.Unknown("%s: want an integer for each of the %d keys, got %.80s",
				describeLineOrIndex(&done), len(done.Keys), done.Result)
		}

		var total int64
		held := make(map[string]int64)
		for i, b := range balances {
			if b != nil && *b != 0 {
				total += *b
				held[done.Keys[i]] = *b
			}
		}

		if reads++; reads == 1 {
			first, o.Total = held, cmp.Or(o.Total, &total)
			for _, account := range done.Keys {
				accounts[account] = true
			}
		}

		tested = tested || len(balances) > 0 && p.Invoke > moved.firstAcked ||
			moved.mayHaveMovedMoney && !maps.Equal(held, first)
		var kind, why string
		switch i := slices.IndexFunc(done.Keys, unknown); {
		case slices.Contains(balances, nil):
			kind, why = WrongAccounts, "an account has no balance"
		case i >= 0:
			kind = WrongAccounts
			why = "neither the first read nor a transfer names account " + story.Value(done.Keys[i])
		case total != *o.Total:
			kind, why = WrongTotal, fmt.Sprintf("they add up to %d instead of %d", total, *o.Total)
		case !o.Overdrafts && slices.ContainsFunc(balances, func(b *int64) bool { return *b < 0 }):
			kind, why = NegativeBalance, "no balance may be negative"
		default:
			continue
		}

		found.Add(kind, reads, func() harness.Anomaly {
			return harness.Anomaly{Ops: []int{inv.Index, done.Index}, Story: []string{fmt.Sprintf(
				"Operation %d read the balances %s, but %s.", inv.Index, formatBalances(done.Keys, balances), why)}}
		})
	}

	var doubts []string
	switch {
	case found.Total() > 0:
	case reads == 0:
		doubts = append(doubts, "no read of the balances succeeded")
	case !tested:
		doubts = append(doubts, "the history tests no transfer: no read of the balances began "+
			"after an acknowledged transfer, or shows the effect of one")
	case reads == 1 && !totalGiven:
		doubts = append(doubts, "the only read has no total to be compared with: pass --total")
	}

	return found.WithCases(reads).Finding(story.Count(reads, "read", "reads")+" of all accounts, with "+
		story.Count(moved.succeeded, "transfer", "transfers"), doubts,
		map[string]float64{"reads": float64(reads), "transfers": float64(moved.succeeded)})
}

// shownAccountsMax is how many accounts an explanation lists.
const shownAccountsMax = 16

func formatBalances(accounts []string, balances []*int64) string {
	var words []string
	for i, b := range balances {
		if i == shownAccountsMax {
			words = append(words, "…")
			break
		}
		text, _ := json.Marshal(b) // a number or null
		words = append(words, story.Value(accounts[i])+": "+string(text))
	}
	return "{" + strings.Join(words, ", ") + "}"
}
