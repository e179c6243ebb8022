package script

import (
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/internal/plaintext"
)

// IsRequest reports whether a line of a scenario's history belongs to a request of the script.
func IsRequest(op harness.Op) bool {
	return op.Process >= 0 || op.F == harness.GetLocal && op.Action == "" && op.Phase == harness.Load
}

// RecentRequests describes the last few requests of a script and their results, the latest last. A
// request that is repeated with the same result counts once.
type RecentRequests []string

const (
	recentRequestsMax = 4
	resultCharsMax    = 200
)

// Add adds a completed request.
func (r *RecentRequests) Add(op harness.Op) {
	text := describeRequest(op)
	all := append(slices.DeleteFunc(*r, func(earlier string) bool { return earlier == text }), text)
	*r = all[max(0, len(all)-recentRequestsMax):]
}

// Lines returns the requests as further lines of a message.
func (r RecentRequests) Lines() string {
	if len(r) == 0 {
		return ""
	}
	return "\nthe last requests:\n    " + strings.Join(r, "\n    ")
}

func describeRequest(op harness.Op) string {
	values := []string{}
	for _, s := range op.Siblings {
		if !s.Tombstone {
			values = append(values, s.Value)
		}
	}

	request, result := op.F, "was acknowledged"
	if op.F == harness.Put {
		request = fmt.Sprintf("put %.40q", op.Value)
	}
	switch {
	case op.Kind != harness.OK:
		result = "returned the error: " + op.Error
	case op.Listing != nil:
		result = fmt.Sprintf("returned %q", op.Listing.Keys)
	case !op.Changes():
		result = fmt.Sprintf("returned %q", values)
	}
	return fmt.Sprintf("%s of %.80q at %s %s",
		request, op.KeyOrPrefix(), op.Node, plaintext.Line(plaintext.Truncate(result, resultCharsMax)))
}
