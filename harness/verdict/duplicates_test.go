package verdict

import (
	"fmt"
	"slices"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/finding"
)

// findingOfKeys returns a finding with a violation of each key, and examples of the first ones.
func findingOfKeys(kind string, keys ...int) harness.Finding {
	found := finding.Collect(finding.Terms{}, kind)
	for rank, key := range keys {
		explain := func() harness.Anomaly { return harness.Anomaly{Key: fmt.Sprint("k", key), Story: []string{"Wrong."}} }
		found.NoteKey(kind, explain().Key, explain)
		found.Add(kind, rank, explain)
	}
	return found.Finding("", nil, nil)
}

func TestMarkDuplicatesComparesAllKeysAndNotOnlyExamples(t *testing.T) {
	for name, c := range map[string]struct {
		unlisted []int
		wantOwn  []string
	}{
		"only lost keys":         {[]int{6, 5, 4, 3}, nil},
		"another key comes last": {[]int{6, 5, 4, 3, 9}, []string{"k9"}},
		"another key is first":   {[]int{9, 1, 2, 3, 8}, []string{"k9"}},
	} {
		findings := []harness.Finding{
			findingOfKeys("lost-write", 1, 2, 3, 4, 5, 6), findingOfKeys("unlisted-key", c.unlisted...),
		}
		markDuplicates(findings)

		var own []string
		for _, a := range findings[1].Anomalies {
			if !a.Duplicate {
				own = append(own, a.Key)
			}
		}
		if !slices.Equal(own, c.wantOwn) {
			t.Errorf("%s: got violations of their own in %q, want %q", name, own, c.wantOwn)
		}
	}
}
