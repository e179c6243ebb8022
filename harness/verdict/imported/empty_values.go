package imported

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"cartwheel/harness"
)

// emptyString stands for the empty string in a register, as it does in package edn. The checkers
// take an empty field for a missing key.
const emptyString = `""`

// quoteEmptyStrings sets the values of an operation that are "" in its JSON to [emptyString], so
// that they differ from null. A value that consists of quotes gets two more, and so stays distinct.
func quoteEmptyStrings(op *harness.Op, object []byte) {
	mayNeedQuotes := func(value string) bool { return strings.Trim(value, `"`) == "" }
	isRead := op.F == harness.Get || op.F == harness.ReplicaRead
	isPlain := (isRead || op.F == harness.Put && !mayNeedQuotes(op.Value)) &&
		!slices.ContainsFunc(op.Siblings, func(s harness.Sibling) bool { return mayNeedQuotes(s.Value) })
	if isPlain || !bytes.Contains(object, []byte(`""`)) && !bytes.Contains(object, []byte(`\u0022"`)) {
		return
	}

	var stated struct {
		Value, Element *string
		Siblings       []struct{ Value *string }
	}
	_ = json.Unmarshal(object, &stated) // a stricter parser has accepted it

	quote := func(field, stated *string) {
		if stated != nil && mayNeedQuotes(*stated) {
			*field += emptyString
		}
	}
	for i, s := range stated.Siblings {
		if !op.Siblings[i].Tombstone {
			quote(&op.Siblings[i].Value, s.Value)
		}
	}

	f := canonicalFunction(op.F)
	if f == harness.Put || f == harness.CAS {
		quote(&op.Value, stated.Value)
	}
	if f == harness.CAS && op.Action != harness.PutIfAbsent {
		quote(&op.Element, stated.Element)
	}
}

// unquoteEmptyStrings undoes [quoteEmptyStrings].
func unquoteEmptyStrings(op *harness.Op) {
	unquote := func(field *string) {
		if strings.Trim(*field, `"`) == "" {
			*field = strings.TrimSuffix(*field, emptyString)
		}
	}

	if op.F != harness.Append {
		unquote(&op.Value)
		unquote(&op.Element)
	}
	for i := range op.Siblings {
		unquote(&op.Siblings[i].Value)
	}
}

// translateNulls rewrites a put without a value as a delete, and removes the siblings without a
// value. It reports whether the operation had either.
func translateNulls(op *harness.Op) (hadNull bool) {
	if op.F == harness.Put && op.Value == "" {
		op.F, hadNull = harness.Delete, true
	}

	siblings := len(op.Siblings)
	op.Siblings = slices.DeleteFunc(op.Siblings, func(s harness.Sibling) bool { return s.Value == "" && !s.Tombstone })
	return hadNull || len(op.Siblings) < siblings
}
