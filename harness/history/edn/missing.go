package edn

import (
	"slices"
	"strconv"

	"cartwheel/harness"
)

// A missingValueLiteral is the EDN that [Write] uses for a missing value.
type missingValueLiteral string

const (
	plainNil missingValueLiteral = "nil"     // correct for Elle's lists, but Knossos ignores a read of nil
	absent   missingValueLiteral = ":absent" // for registers, which then begin with a write of it
)

// missingValueFor returns the value of a read that finds no key: [] for a set, 0 for a counter, and
// :absent for a register.
func missingValueFor(ops []harness.Op) missingValueLiteral {
	adds, numbers := false, false
	for _, op := range ops {
		adds = adds || op.F == harness.Add || op.Action == harness.Add
		for _, s := range op.Siblings {
			_, err := strconv.Atoi(s.Value)
			numbers = numbers || err == nil
		}
	}

	switch {
	case adds && numbers:
		return "0"
	case adds:
		return "[]"
	}
	return absent
}

func (v missingValueLiteral) formatScalar(s string) string {
	if s == "" {
		return string(v)
	}
	return stringToEDN(s)
}

// showsEmptyRegister reports whether an operation shows that a register had no value.
func showsEmptyRegister(op harness.Op) bool {
	live := func(s harness.Sibling) bool { return !s.Tombstone }
	return op.Process >= 0 && (op.F == harness.CAS && op.Element == "" ||
		op.F == harness.Get && op.Kind == harness.OK && !slices.ContainsFunc(op.Siblings, live))
}

// initialMissingValueWrite returns a write of the missing value, to be placed before a history.
func initialMissingValueWrite(ops []harness.Op) []harness.Op {
	put := harness.Op{Time: ops[0].Time, Kind: harness.Invoke, F: harness.Put}
	for _, op := range ops {
		put.Process = max(put.Process, op.Process+1)
	}
	done := put
	done.Kind = harness.OK
	return []harness.Op{put, done}
}
