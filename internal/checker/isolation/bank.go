package isolation

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/history"
	"cartwheel/internal/workload/txn"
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
	Total      *int64 // the sum of all balances; nil: that of the first read
	Overdrafts bool   // balances may be negative
}

// Bank returns a checker of the invariant of Jepsen's bank test: transfers never change the total.
// Snapshot isolation and all stronger models preserve it.
func Bank(o BankOptions) harness.Checker {
	return minimal{finding.NewChecker("bank", o.check)}
}

// isBalances reports whether a line belongs to a read of all accounts, by a client or at the end.
func isBalances(op harness.Op) bool {
	return op.F == txn.Balances || op.F == harness.ReplicaRead && op.Action == txn.Balances
}

func (o BankOptions) check(_ context.Context, h []harness.Op) harness.Finding {
	found := finding.Collect(finding.Terms{}, WrongTotal, NegativeBalance, WrongAccounts)
	var accounts []string
	unknown := func(account string) bool { return !slices.Contains(accounts, account) }
	reads, transfers := 0, 0
	for _, p := range history.Pairs(h) {
		if p.Completion < 0 || h[p.Completion].Kind != harness.OK {
			continue
		}
		inv, done := h[p.Invoke], h[p.Completion]
		if inv.F == txn.Transfer {
			transfers++
		}
		if !isBalances(inv) {
			continue
		}
		var balances []*int64
		if json.Unmarshal(done.Result, &balances) != nil || len(balances) != len(done.Keys) {
			return finding.Unknown("op %d: want an integer for each of the %d keys, got %.80s",
				done.Index, len(done.Keys), done.Result)
		}
		var total int64
		for _, b := range balances {
			if b != nil {
				total += *b
			}
		}
		if reads++; reads == 1 {
			accounts = done.Keys
		}
		if o.Total == nil {
			o.Total = &total
		}
		var kind, why string
		switch {
		case slices.Contains(balances, nil):
			kind, why = WrongAccounts, "an account has no balance"
		case slices.ContainsFunc(done.Keys, unknown):
			kind, why = WrongAccounts, "the first read showed other accounts"
		case total != *o.Total:
			kind, why = WrongTotal, fmt.Sprintf("they add up to %d instead of %d", total, *o.Total)
		case !o.Overdrafts && slices.ContainsFunc(balances, func(b *int64) bool { return *b < 0 }):
			kind, why = NegativeBalance, "no balance may be negative"
		default:
			continue
		}
		found.Add(kind, reads, func() harness.Anomaly {
			return harness.Anomaly{Ops: []int{inv.Index, done.Index}, Story: []string{fmt.Sprintf(
				"Operation %d read the balances %s, but %s.", inv.Index,
				showBalances(done.Keys, balances), why)}}
		})
	}
	var doubts []string
	if reads == 0 {
		doubts = append(doubts, "no read of the balances succeeded")
	}
	return found.Finding(story.Count(reads, "read", "reads")+" of all accounts, with "+
		story.Count(transfers, "transfer", "transfers"), doubts,
		map[string]float64{"reads": float64(reads), "transfers": float64(transfers)})
}

// accountsMax is how many accounts an explanation lists.
const accountsMax = 16

func showBalances(accounts []string, balances []*int64) string {
	var words []string
	for i, b := range balances {
		if i == accountsMax {
			words = append(words, "…")
			break
		}
		text, _ := json.Marshal(b) // a number or null
		words = append(words, story.Value(accounts[i])+": "+string(text))
	}
	return "{" + strings.Join(words, ", ") + "}"
}
