package claim

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/exemption"
)

// describedExemptionsMax is how many claims a summary of exemptions names.
const describedExemptionsMax = 3

// DescribeExemptions says how many cases of the claims that have held were exempt, and mostly why.
// It adds up the claims of one name, and names those with the largest shares. It returns "" if no
// share reaches one in twenty.
func DescribeExemptions(claims []harness.ClaimResult) string {
	type caseSum struct {
		name         string
		exempt       map[string]int
		total, count int // of all cases, and of the exempt ones
	}

	byName := make(map[string]caseSum)
	for _, c := range claims {
		c.Exempt = maps.Clone(c.Exempt)
		delete(c.Exempt, string(exemption.StoppedNode)) // that exit is what the fault is for
		if sum, count := byName[c.Name], countExempt(c.Exempt); c.Outcome == harness.ClaimHeld {
			byName[c.Name] = caseSum{
				c.Name, SumOfExemptions(sum.exempt, c.Exempt), sum.total + c.Checked + count, sum.count + count,
			}
		}
	}

	maps.DeleteFunc(byName, func(_ string, s caseSum) bool { return s.count == 0 || s.count*checkedOneIn < s.total })
	sums := slices.SortedFunc(maps.Values(byName), func(a, b caseSum) int {
		return cmp.Or(cmp.Compare(b.count*a.total, a.count*b.total), cmp.Compare(a.name, b.name))
	})

	var parts []string
	for _, s := range sums[:min(len(sums), describedExemptionsMax)] {
		id := idsByFrequency(s.exempt)[0]
		reason := exemption.ID(id).Reason()
		if len(s.exempt) > 1 {
			reason = fmt.Sprint(s.exempt[id], " ", reason)
		}
		parts = append(parts, fmt.Sprintf("%d of %d cases of %q (%s)", s.count, s.total, s.name, reason))
	}
	if more := len(sums) - len(parts); more > 0 {
		parts = append(parts, fmt.Sprintf("and smaller shares of %d more", more))
	}
	return strings.Join(parts, ", ")
}

// SumOfExemptions adds up counts of exempt cases. It changes neither, and returns nil without any.
func SumOfExemptions(a, b map[string]int) map[string]int {
	if len(b) == 0 {
		return a
	}

	sum := maps.Clone(b)
	for id, n := range a {
		sum[id] += n
	}
	return sum
}

func countExempt(exempt map[string]int) (count int) {
	for _, n := range exempt {
		count += n
	}
	return count
}

// formatExemptions lists exemptions, the most frequent first.
func formatExemptions(exempt map[string]int) string {
	list := idsByFrequency(exempt)
	for i, id := range list {
		list[i] = fmt.Sprint(exempt[id], " ", exemption.ID(id).Reason())
	}
	return strings.Join(list, ", ")
}

func idsByFrequency(exempt map[string]int) []string {
	return slices.SortedFunc(maps.Keys(exempt), func(a, b string) int {
		return cmp.Or(cmp.Compare(exempt[b], exempt[a]), cmp.Compare(a, b))
	})
}
