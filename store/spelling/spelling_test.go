package spelling

import (
	"slices"
	"testing"
)

func TestNearestNameIsFound(t *testing.T) {
	known := []string{"replica-timeout", "replicas", "read-quorum", "id", "join"}
	for name, want := range map[string]string{
		"replica": "replicas", "read-quorom": "read-quorum", "raed-quorum": "read-quorum",
		"replica-time": "replica-timeout", "port": "", "service-host": "",
	} {
		if got := Nearest(name, known); got != want {
			t.Errorf("%q: got %q, want %q", name, got, want)
		}
	}
}

func TestUnknownChecksOnlyVariablesWithThePrefix(t *testing.T) {
	got := Unknown([]string{"A_ID=1", "A_X=2", "B_X=3", "A_B=c=d", "PATH="}, "A_", []string{"A_ID"})
	if want := []string{"A_B", "A_X"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if v, ok := Lookup([]string{"A_B=c=d"}, "A_B"); !ok || v != "c=d" {
		t.Errorf("got %q, %v; want c=d, true", v, ok)
	}
}
