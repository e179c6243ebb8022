package imported

import (
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/checker/isolation"
	"cartwheel/internal/plaintext"
)

// misconfigurationHints returns advice for an invalid verdict that a wrong model or a missing flag
// may explain.
func (o Options) misconfigurationHints(m checker.Model, res harness.Result, h []harness.Op) (hints []string) {
	switch {
	case res.Verdict != harness.Invalid:
	case m.Name == "counter" && res.Findings[0].Counts[datatype.ImpossibleCount] == 0:
		hints = append(hints, "if reads may lag and the counter only has to converge, "+
			"as in Maelstrom, check its final reads with --model eventual-counter")
	case isRegister(m) && o.Initial == "":
		hints = unwrittenValueHint(h)
		if slices.ContainsFunc(h, needsEmptyString) {
			hints = append(hints, `the empty string is a value: if "" stands for a missing key, record null instead`)
		}
		if res.Findings[0].Counts[isolation.GarbageRead] > 0 {
			hints = append(hints, "if all registers began with one value, say --initial VALUE")
		}
	}
	return hints
}

// needsEmptyString reports whether an operation has read or expected the empty string.
func needsEmptyString(op harness.Op) bool {
	return op.Element == emptyString || len(op.Siblings) == 1 && op.Siblings[0].Value == emptyString
}

// unwrittenValueHint names the first value that was read although no operation wrote it. It may be
// the initial value of its key.
func unwrittenValueHint(h []harness.Op) []string {
	type write struct{ key, value string }
	written := map[write]bool{}
	for _, op := range h {
		if op.F == harness.Append {
			return nil // a read then returns the concatenation of several writes
		}
		if op.F == harness.Put || op.F == harness.CAS {
			written[write{op.Key, op.Value}] = true
		}
	}

	for _, op := range h {
		for _, s := range op.Siblings {
			if op.F != harness.Get || op.Process < 0 || s.Tombstone || written[write{op.Key, s.Value}] {
				continue
			}
			if bare := strings.Trim(s.Value, `"`); written[write{op.Key, bare}] {
				return []string{fmt.Sprintf("operation %d read the string %s, and %s was written: "+
					"Jepsen's tools treat these as different values", op.Index, s.Value, bare)}
			}
			return []string{fmt.Sprintf("operation %d read %.200q, which nothing wrote: if "+
				"registers began with it, say --initial %s", op.Index, s.Value, plaintext.ShellWord(s.Value))}
		}
	}
	return nil
}
