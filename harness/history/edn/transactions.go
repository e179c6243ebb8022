package edn

import (
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/history/txn"
)

// A Shape says what the operations of a history are.
type Shape int

// Shapes of histories.
const (
	// SingleKeys are reads and writes of one key. A transaction must have one micro-operation.
	SingleKeys Shape = iota
	// Transactions are lists of micro-operations, whatever their :f is. They become "txn".
	Transactions
	// AnyShape is SingleKeys if every transaction has one micro-operation, else Transactions.
	AnyShape
	// Bank is the :read and :transfer of Jepsen's bank test. They become "balances" and "transfer".
	Bank
)

// isMultiOpOrEmptyTxn reports whether a value is a transaction with several micro-operations or
// none, perhaps after an independent key.
func isMultiOpOrEmptyTxn(f, value []byte) bool {
	if len(f) > 0 && keywordText(f) != txn.Txn {
		return false
	}
	steps, isList := collectionItems(value)
	if len(steps) == 2 && steps[0][0] != '[' {
		steps, _ = collectionItems(steps[1])
	}
	return len(steps) > 1 || len(steps) == 0 && isList && len(f) > 0
}

func hasInvocations(all *packedRecords) bool {
	for _, r := range all.all() {
		if harness.Kind(keywordText(r.kind)) == harness.Invoke {
			return true
		}
	}
	return false
}

// withSyntheticInvocations adds invocations to a history that has only completions, as many of
// Elle's examples do. Each transaction begins as early as possible: at the start of the history, or
// with sessions, after the previous one of its process.
func withSyntheticInvocations(all *packedRecords, sessions bool) *packedRecords {
	var completions []opRecord
	var first []int              // the first completion of each process
	next := make(map[int]int)    // the next completion of the same process
	last := make(map[string]int) // the latest completion of each process
	for place, r := range all.all() {
		if keywordText(r.process) == "nemesis" {
			continue
		}
		if r.time, r.index = nil, nil; !sessions {
			r.process = []byte(strconv.Itoa(place))
		}
		if before, ok := last[keywordText(r.process)]; ok {
			next[before] = len(completions)
		} else {
			first = append(first, len(completions))
		}
		last[keywordText(r.process)], completions = len(completions), append(completions, *r)
	}

	whole := new(packedRecords)
	invoke := func(r opRecord) {
		r.kind = []byte(harness.Invoke)
		whole.add(&r)
	}
	for _, i := range first {
		invoke(completions[i])
	}

	for i := range completions {
		whole.add(&completions[i])
		if j, ok := next[i]; ok {
			invoke(completions[j])
		}
	}
	return whole
}

// parseCustomInvocation sets the function and arguments in a history of Transactions or of a Bank.
func (p *parser) parseCustomInvocation(op *harness.Op, r *opRecord) (err error) {
	switch f := keywordText(r.f); {
	case p.options.Shape == Transactions:
		op.F = txn.Txn
		op.Args, err = p.microOpsToJSON(op, r.value)
	case f == "read":
		op.F, op.ReadOnly = txn.Balances, true
	case f == txn.Transfer:
		op.F = f
		op.Keys, op.Args, err = parseTransfer(r.value)
	default:
		err = fmt.Errorf("function :%.60s is neither :read nor :transfer", f)
	}
	return err
}

// parseCustomCompletion is [parser.parseCompletion] for a history of Transactions or of a Bank. The
// checker compares the steps of a transaction's result with those of its invocation.
func (p *parser) parseCustomCompletion(op *harness.Op, r *opRecord, inv *queuedOp) (err error) {
	op.F, op.Keys, op.Args, op.ReadOnly = inv.F, inv.Keys, inv.Args, inv.ReadOnly
	if !isNil(r.reason) {
		op.Error = string(r.reason)
	}

	switch ok := op.Kind == harness.OK; {
	case r.f != nil && inv.f != nil && keywordText(r.f) != keywordText(inv.f):
		op.F = ":" + keywordText(r.f)
	case op.F == txn.Balances && ok:
		op.Keys, op.Result, err = parseBalances(r.value)
		inv.Keys = op.Keys
	case op.F == txn.Transfer:
		// A client may leave out fields, or put its own result or an error in place of the map.
		if accounts, args, err := parseTransfer(r.value); err == nil {
			op.Keys = []string{cmp.Or(accounts[0], inv.Keys[0]), cmp.Or(accounts[1], inv.Keys[1])}
			if args != nil {
				op.Args = args
			}
		}
	case op.F == txn.Txn && ok && isNil(r.value):
		// Writes need no result. Reads do, and an empty one makes the checker report that.
		if op.Result = op.Args; hasRead(op.Args) {
			op.Result = []byte("[]")
		}
	case op.F == txn.Txn:
		if op.Result, err = p.microOpsToJSON(new(harness.Op), r.value); !ok {
			err = nil // the value may be an error, such as :timed-out
		}
	}
	return err
}

// hasRead reports whether a transaction in JSON has a read.
func hasRead(args []byte) bool {
	var steps []txn.MicroOp
	return json.Unmarshal(args, &steps) != nil ||
		slices.ContainsFunc(steps, func(s txn.MicroOp) bool { return s.F == txn.Read })
}

// microOpsToJSON converts a transaction to JSON, and sets the Keys and ReadOnly of op.
func (p *parser) microOpsToJSON(op *harness.Op, value []byte) (text []byte, err error) {
	var prefix string
	if pair, ok := collectionItemsUpTo(2, value); p.options.Independent && ok && len(pair) == 2 {
		if prefix, err = elementToString(pair[0]); err != nil {
			return nil, err
		}
		prefix, value = prefix+"/", pair[1]
	}

	malformedError := func() error {
		return fmt.Errorf("want a transaction such as [[:r 1 nil] [:append 2 5]], got %.60s", value)
	}
	steps, ok := collectionItems(value)
	if !ok {
		return nil, malformedError()
	}

	text, op.ReadOnly = append(text, '['), true
	for i, step := range steps {
		parts, ok := collectionItemsUpTo(3, step)
		if len(parts) == 2 && keywordText(parts[0]) == txn.Read {
			parts = append(parts, nil) // Clojure destructures [:r k] like [:r k nil]
		}
		if !ok || len(parts) != 3 {
			return nil, malformedError()
		}

		key, err := elementToString(parts[1])
		if err != nil {
			return nil, err
		}
		if key = prefix + key; !slices.Contains(op.Keys, key) {
			op.Keys = append(op.Keys, key)
		}

		f := keywordText(parts[0])
		if op.ReadOnly = op.ReadOnly && f == txn.Read; i > 0 {
			text = append(text, ',')
		}

		text = append(appendJSONString(append(text, '['), f), ',')
		if text, err = appendEDNAsJSON(append(appendJSONString(text, key), ','), parts[2]); err != nil {
			return nil, err
		}
		text = append(text, ']')
	}
	return append(text, ']'), nil
}

// formatMicroOps writes a transaction as Elle reads it, with keywords for the functions.
func formatMicroOps(steps []txn.MicroOp) (string, error) {
	all := make([]string, len(steps))
	for i, s := range steps {
		if !keywordName.MatchString(s.F) {
			return "", fmt.Errorf("the micro-operation %q cannot be written as a keyword", s.F)
		}
		var value strings.Builder
		in := jsontext.NewDecoder(strings.NewReader(cmp.Or(string(s.Value), "null")))
		if err := writeJSONAsEDN(&value, in); err != nil {
			return "", err
		}
		all[i] = fmt.Sprintf("[:%s %s %s]", s.F, quoteString(s.Key), &value)
	}
	return "[" + strings.Join(all, " ") + "]", nil
}

func appendJSONString(text []byte, s string) []byte {
	quoted, _ := json.Marshal(s) // a string always has an encoding
	return append(text, quoted...)
}

// appendEDNAsJSON converts a value. Integers, nil and lists keep their type; all else becomes a
// string.
func appendEDNAsJSON(text, value []byte) ([]byte, error) {
	if n, err := strconv.ParseInt(string(value), 10, 64); err == nil {
		return strconv.AppendInt(text, n, 10), nil
	}
	if isNil(value) {
		return append(text, "null"...), nil
	}

	items, ok := collectionItems(value)
	if !ok || value[0] != '[' && value[0] != '(' {
		s, err := elementToString(value)
		if n, convertErr := strconv.ParseInt(s, 10, 64); convertErr == nil { // a big integer such as 5N
			return strconv.AppendInt(text, n, 10), err
		}
		return appendJSONString(text, s), err
	}

	text = append(text, '[')
	for i, item := range items {
		if i > 0 {
			text = append(text, ',')
		}
		var err error
		if text, err = appendEDNAsJSON(text, item); err != nil {
			return nil, err
		}
	}
	return append(text, ']'), nil
}

// mapEntries returns the keys and values of a map, alternating.
func mapEntries(value []byte, example string) ([][]byte, error) {
	all, ok := collectionItems(value)
	if !ok || value[0] != '{' || len(all)%2 != 0 {
		return nil, fmt.Errorf("want a value such as %s, got %.60q", example, value)
	}
	return all, nil
}

func parseBalances(value []byte) (accounts []string, result []byte, err error) {
	all, err := mapEntries(value, "{0 95, 1 5}")
	if err != nil {
		return nil, nil, err
	}

	result = append(result, '[')
	for entry := range slices.Chunk(all, 2) {
		account, err := elementToString(entry[0])
		if err != nil {
			return nil, nil, err
		}
		if accounts = append(accounts, account); len(accounts) > 1 {
			result = append(result, ',')
		}
		if result, err = appendEDNAsJSON(result, entry[1]); err != nil {
			return nil, nil, err
		}
	}
	return accounts, append(result, ']'), nil
}

func parseTransfer(value []byte) (accounts []string, args []byte, err error) {
	all, err := mapEntries(value, "{:from 0, :to 1, :amount 5}")
	accounts = make([]string, 2)
	for i := 0; i < len(all) && err == nil; i += 2 {
		switch keywordText(all[i]) {
		case "from":
			accounts[0], err = elementToString(all[i+1])
		case "to":
			accounts[1], err = elementToString(all[i+1])
		case "amount":
			args, err = appendEDNAsJSON([]byte(`{"amount":`), all[i+1])
			args = append(args, '}')
		}
	}
	return accounts, args, err
}
