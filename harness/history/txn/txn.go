package txn

import (
	"encoding/json"
	"fmt"
	"slices"
)

// Functions of clients.
const (
	Txn      = "txn"      // Args and Result are lists of [MicroOp]
	Transfer = "transfer" // moves an [TransferArgs] from the first of two Keys to the second
	Balances = "balances" // Result has a number for each of the Keys
)

// Functions lists the functions that [Execute] supports.
func Functions() []string { return []string{Txn, Transfer, Balances} }

// Functions of micro-operations.
const (
	Read   = "r"
	Write  = "w"
	Append = "append"
)

// A MicroOp is one step of a transaction. In JSON it is [F, Key, Value].
type MicroOp struct {
	F     string
	Key   string
	Value json.RawMessage // nil is null: a read that has no result yet, or that found no key
}

// MarshalJSON returns [F, Key, Value].
func (m MicroOp) MarshalJSON() ([]byte, error) { return json.Marshal([]any{m.F, m.Key, m.Value}) }

// UnmarshalJSON reads [F, Key, Value].
func (m *MicroOp) UnmarshalJSON(text []byte) error {
	var parts []json.RawMessage
	if json.Unmarshal(text, &parts) != nil || len(parts) != 3 ||
		json.Unmarshal(parts[0], &m.F) != nil || json.Unmarshal(parts[1], &m.Key) != nil {
		return fmt.Errorf(`%.80s is not a micro-operation such as ["r","x",null]`, text)
	}
	if m.Value = parts[2]; string(m.Value) == "null" {
		m.Value = nil
	}
	return nil
}

// A TransferArgs is the Args of a [Transfer].
type TransferArgs struct {
	Amount int64 `json:"amount"`
}

// ParseResult reads the result of a transaction. It must repeat the functions and keys that were
// sent.
func ParseResult(sent []MicroOp, result json.RawMessage) (got []MicroOp, err error) {
	same := func(a, b MicroOp) bool { return a.F == b.F && a.Key == b.Key }
	if json.Unmarshal(result, &got) != nil || !slices.EqualFunc(sent, got, same) {
		return nil, fmt.Errorf("the result of a txn must repeat its args, with a value in each "+
			`read, as in "result":[["r","x",[1,2]],["append","y",3]]; got %.200q`, result)
	}
	return got, nil
}
