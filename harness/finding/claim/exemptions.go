package claim

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
)

// describedExemptionsMax is how many claims a summary of exemptions names.
const describedExemptionsMax = 3

// DescribeExemptions says how many cases of the claims that have held were exempt, and mostly why.
// It names the claims with the largest shares, and adds up those of one name. Without exemptions it
// returns "".
func DescribeExemptions(claims []harness.ClaimResult) string {
	byName := make(map[string]*CaseCounter)
	for _, c := range claims {
		if c.Outcome != harness.ClaimHeld {
			continue
		}
		sum := cmp.Or(byName[c.Name], &CaseCounter{Name: c.Name, exempt: make(map[string]int)})
		sum.checked += c.Checked
		for reason, n := range c.Exempt {
			sum.exempt[reason] += n
		}
		byName[c.Name] = sum
	}

	maps.DeleteFunc(byName, func(_ string, c *CaseCounter) bool { return c.total() == c.checked })
	sums := slices.SortedFunc(maps.Values(byName), func(a, b *CaseCounter) int {
		return cmp.Or(cmp.Compare(a.checked*b.total(), b.checked*a.total()), cmp.Compare(a.Name, b.Name))
	})

	var parts []string
	for _, c := range sums[:min(len(sums), describedExemptionsMax)] {
		reason := reasonsByFrequency(c.exempt)[0]
		if len(c.exempt) > 1 {
			reason = fmt.Sprint(c.exempt[reason], " ", reason)
		}
		parts = append(parts, fmt.Sprintf("%d of %d cases of %q (%s)", c.total()-c.checked, c.total(), c.Name, reason))
	}
	if more := len(sums) - len(parts); more > 0 {
		parts = append(parts, fmt.Sprintf("and smaller shares of %d more", more))
	}
	return strings.Join(parts, ", ")
}

// formatExemptions lists exemptions, the most frequent first.
func formatExemptions(exempt map[string]int) string {
	list := reasonsByFrequency(exempt)
	for i, reason := range list {
		list[i] = fmt.Sprint(exempt[reason], " ", reason)
	}
	return strings.Join(list, ", ")
}

func reasonsByFrequency(exempt map[string]int) []string {
	return slices.SortedFunc(maps.Keys(exempt), func(a, b string) int {
		return cmp.Or(cmp.Compare(exempt[b], exempt[a]), cmp.Compare(a, b))
	})
}
