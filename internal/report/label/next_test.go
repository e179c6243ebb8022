package label

import (
	"strings"
	"testing"
)

func TestEveryUnknownReasonHasANextStep(t *testing.T) {
	for reason, want := range map[string]string{
		"no operation succeeded: 3 failed, 0 are indeterminate":            "client check",
		"the cluster did not become quiescent: hints are left":             "--settle",
		"liveness: n1 did not serve again, but the machine was overloaded": "idle machine",
		"fault f1 (kill one) was not verified: n1 still runs":              "--nemesis",
		"the doubt of a user's checker":                                    "repeat the run",
	} {
		if got := AdviceForUnknown(reason); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", reason, got, want)
		}
	}
}
