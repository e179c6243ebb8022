package verdict

import (
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/history/calls"
)

// functionSuccesses says for each function that clients have called whether any call has succeeded.
type functionSuccesses map[string]bool

// add records the next line of a history.
func (s functionSuccesses) add(op *harness.Op) {
	if op.Process >= 0 && op.Kind != harness.Invoke {
		function := calls.Call{Inv: op}.Function()
		s[function] = s[function] || op.Kind == harness.OK
	}
}

// neverSucceeded returns the value of [harness.Result.NeverSucceeded].
func (s functionSuccesses) neverSucceeded() (functions []string) {
	for _, function := range slices.Sorted(maps.Keys(s)) {
		if !s[function] {
			functions = append(functions, function)
		}
	}
	return functions
}

func functionSuccessesOf(h []harness.Op) functionSuccesses {
	successes := functionSuccesses{}
	for i := range h {
		successes.add(&h[i])
	}
	return successes
}
