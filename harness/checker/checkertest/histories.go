package checkertest

import (
	"flag"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"cartwheel/harness"
)

// FuzzVariable is the environment variable that sets the number of random histories on which
// checkers are compared with naive implementations. make test NAME=checkers sets it.
const FuzzVariable = "CARTWHEEL_FUZZ_CHECK"

// FuzzRuns parses the value of [FuzzVariable]. The default is small enough for ordinary test runs,
// and -short reduces it to a fifth.
func FuzzRuns(variable string) int {
	if n, err := strconv.Atoi(variable); err == nil {
		return n
	}
	if testing.Testing() && flag.Parsed() && testing.Short() {
		return 4_000
	}
	return 20_000
}

// Print formats a history with one line per operation.
func Print(h []harness.Op) string {
	var s strings.Builder
	for _, op := range h {
		fmt.Fprintf(&s, "%d %d %s %s %s %s ctx=%q sees=%v\n",
			op.Time, op.Process, op.Kind, op.F, op.Key, op.Value, op.Context, op.Siblings)
	}
	return s.String()
}
