package hunt

import (
	"slices"
	"strings"
	"testing"

	"cartwheel/harness/search/hunt/result"
	"cartwheel/internal/git"
)

func TestLostLastGoodCommitIsReplaced(t *testing.T) {
	earlier := baselineState{Good: "c3", Fallbacks: []string{"c2", "c1"}}
	for _, c := range []struct {
		existing       []string
		want, wantLost string
	}{
		{[]string{"c1", "c2", "c3"}, "c3", ""},
		{[]string{"c1", "c2"}, "c2", "c3"},
		{[]string{"c1"}, "c1", "c3"},
	} {
		var status result.LastGood
		got, err := prepareLastGood(earlier, &status, func(commit string) error {
			if !slices.Contains(c.existing, commit) {
				return git.ErrNoRevision
			}
			return nil
		})
		if got != c.want || status.Lost != c.wantLost || err != nil {
			t.Errorf("with %v: got %q for the lost %q (%v), want %q for %q",
				c.existing, got, status.Lost, err, c.want, c.wantLost)
		}
	}

	_, err := prepareLastGood(earlier, new(result.LastGood), func(string) error { return git.ErrNoRevision })
	if err == nil || !strings.Contains(err.Error(), "c3 no longer exists") {
		t.Errorf("without any commit: got %v, want an error that names c3", err)
	}
}
