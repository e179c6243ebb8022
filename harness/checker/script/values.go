package script

import (
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
)

// attemptSeparator precedes the number of an attempt.
const attemptSeparator = "-"

// Numbered returns what an attempt to put a value sends, because the checkers need unique values.
func Numbered(value string, attempt int) string { return fmt.Sprint(value, attemptSeparator, attempt) }

// AsWritten returns a line of a scenario's history with its values as the script has written them.
func AsWritten(op harness.Op) harness.Op {
	op.Value, op.Siblings = withoutNumber(op.Value), slices.Clone(op.Siblings)
	for i, s := range op.Siblings {
		op.Siblings[i].Value = withoutNumber(s.Value)
	}
	return op
}

func withoutNumber(value string) string {
	text, _, _ := strings.CutLast(value, attemptSeparator)
	return text
}
