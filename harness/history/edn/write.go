package edn

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"cartwheel/harness"
)

// Write writes the client operations of a history for Jepsen's tools, one operation a line:
//
//   - lists with appends as transactions of one micro-operation, as Elle reads them;
//   - registers as Knossos reads them, sets and counters as Jepsen's checkers do. If there are
//     several keys, values are [key value] pairs, which a program has to turn into the tuples of
//     jepsen.independent;
//   - custom functions with their arguments as :value, or their result once they have one, and
//     with :key or :keys.
//
// Knossos ignores a read of nil. So if a read found no value, the register begins with a write of
// :absent, and the read returns :absent. In a history of several keys the read returns nil and has
// the field :absent, which only [Load] understands.
//
// It returns an error for what the format cannot express: deletes, and answers with several
// siblings.
func Write(w io.Writer, ops []harness.Op) error {
	out := bufio.NewWriter(w)
	keys := map[string]bool{}
	for _, op := range ops {
		if op.Process >= 0 && !op.IsCustom() {
			keys[op.Key] = true
		}
	}

	lists := slices.ContainsFunc(ops, func(op harness.Op) bool { return op.F == harness.Append })
	missing := plainNil
	if !lists && len(keys) == 1 {
		missing = missingValueFor(ops)
	}
	if missing == absent && slices.ContainsFunc(ops, showsEmptyRegister) {
		ops = slices.Concat(initialMissingValueWrite(ops), ops)
	}

	index := 0
	for _, op := range ops {
		if op.Process < 0 {
			continue
		}

		f, value, err := missing.formatOp(op)
		if err != nil {
			return fmt.Errorf("op %d: %w", op.Index, err)
		}

		if op.IsCustom() {
			value += formatKeyFields(op)
		} else if lists {
			micro := map[string]string{"append": ":append", "read": ":r"}[f]
			if micro == "" {
				return fmt.Errorf("op %d: a %s cannot be written in a history of appends to lists", op.Index, op.F)
			}
			f, value = "txn", fmt.Sprintf("[[%s %s %s]]", micro, stringToEDN(op.Key), value)
		} else if len(keys) > 1 {
			value = fmt.Sprintf("[%s %s]", stringToEDN(op.Key), value)
		}

		fmt.Fprintf(out, "{:process %d, :type :%s, :f :%s, :value %s, :time %d, :index %d",
			op.Process, op.Kind, f, value, op.Time.Nanoseconds(), index)
		switch {
		case op.Error != "":
			fmt.Fprintf(out, ", :error %s", quoteString(op.Error))
		case op.F == harness.CAS && op.Kind == harness.Fail:
			fmt.Fprint(out, ", :error ", casMismatchError)
		case !lists && missing == plainNil && op.F == harness.Get && showsEmptyRegister(op):
			fmt.Fprint(out, ", :absent true")
		}

		fmt.Fprintln(out, "}")
		index++
	}

	if err := out.Flush(); err != nil {
		return fmt.Errorf("write EDN: %w", err)
	}
	return nil
}

// casMismatchError is the :error of a cas whose comparison failed. Jepsen's tools ignore it, and
// Read understands it.
const casMismatchError = ":other-value"

// formatOp returns the :f and :value of an operation.
func (v missingValueLiteral) formatOp(op harness.Op) (f, value string, err error) {
	switch {
	case op.IsCustom():
		return formatCustomOp(op)
	case op.F == harness.Get:
		if op.Kind != harness.OK {
			return "read", "nil", nil
		}
		if value, err = formatReadResult(op.Siblings); value == "nil" {
			value = string(v)
		}
		return "read", value, err
	case op.F == harness.Put:
		if op.Action == "add" {
			return "add", v.formatScalar(op.Element), nil
		}
		return "write", v.formatScalar(op.Value), nil
	case op.F == harness.CAS:
		return "cas", fmt.Sprintf("[%s %s]", v.formatScalar(op.Element), v.formatScalar(op.Value)), nil
	case op.IsOfElement():
		return op.F, v.formatScalar(op.Element), nil
	}
	return "", "", fmt.Errorf("the Jepsen format has no function for a %s", op.F)
}

// formatReadResult converts the result of a read: nil, a scalar, or a vector of items.
func formatReadResult(siblings []harness.Sibling) (string, error) {
	var live []harness.Sibling
	for _, s := range siblings {
		if !s.Tombstone {
			live = append(live, s)
		}
	}

	var items struct {
		Items []string `json:"items"`
	}
	switch {
	case len(live) == 0:
		return "nil", nil
	case len(live) > 1:
		return "", fmt.Errorf("%d siblings: a register has one value", len(live))
	case json.Unmarshal([]byte(live[0].Value), &items) != nil || items.Items == nil:
		return stringToEDN(live[0].Value), nil
	}

	words := make([]string, len(items.Items))
	for i, e := range items.Items {
		words[i] = stringToEDN(e)
	}
	return "[" + strings.Join(words, " ") + "]", nil
}

func quoteString(s string) string {
	return `"` + escapes.Replace(s) + `"`
}

var escapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`, "\t", `\t`)
