package report

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/cause"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/finding/story"
	"cartwheel/internal/plaintext"
)

// verdictClass returns the verdict of a run or of one of its checkers, or "found" for an expected
// failure. It names CSS classes and is the value of the index's filter.
func verdictClass(res harness.Result, v harness.Verdict) string {
	if v == harness.Invalid && res.Found() {
		return "found"
	}
	return string(v)
}

// findingClass is [verdictClass] for one checker, see [label.FindingOutcome].
func findingClass(res harness.Result, f harness.Finding) string {
	if f.Informational && label.FindingOutcome(f) == string(harness.Valid) {
		return "measured"
	}
	return verdictClass(res, harness.Verdict(label.FindingOutcome(f)))
}

// claimClass is [verdictClass] for a claim.
func claimClass(c harness.ClaimResult) harness.Verdict {
	switch c.Outcome {
	case harness.ClaimHeld:
		return harness.Valid
	case harness.ClaimViolated:
		return harness.Invalid
	}
	return harness.Unknown
}

// classLabel returns how a class is shown to people.
func classLabel(class string) string {
	if class == "found" {
		return harness.Plan{Control: true}.VerdictText(harness.Invalid)
	}
	return class
}

// FormatPercent formats a fraction. It never rounds to 100% or 0%.
func FormatPercent(share float64) string {
	switch {
	case share >= 1:
		return "100%"
	case share <= 0:
		return "0%"
	case share > 0.9995:
		return ">99.9%"
	case share < 0.0005:
		return "<0.1%"
	}
	return fmt.Sprintf("%.1f%%", 100*share)
}

func formatSpan(start, stop time.Duration) string {
	return fmt.Sprintf("%.2f – %.2f s", start.Seconds(), stop.Seconds())
}

// FormatCount is [story.Count] with grouped digits.
func FormatCount(n int, one, many string) string {
	return strings.Replace(story.Count(n, one, many), fmt.Sprint(n), GroupDigits(n), 1)
}

// GroupDigits groups digits by threes with thin spaces.
func GroupDigits(n int) string {
	s := fmt.Sprint(n)
	neg := strings.HasPrefix(s, "-")
	s = strings.TrimPrefix(s, "-")
	var groups []string
	for len(s) > 3 {
		groups = append(groups, s[len(s)-3:])
		s = s[:len(s)-3]
	}

	groups = append(groups, s)
	slices.Reverse(groups)
	out := strings.Join(groups, "\u2009")
	if neg {
		out = "−" + out
	}
	return out
}

// DescribeFault describes a fault and its targets: "partition halves, n1 n2 ⇹ n3 n4 n5".
func DescribeFault(f harness.Fault) string {
	if whom := faultTarget(f); whom != "" {
		return story.Fault(f) + ", " + whom
	}
	return story.Fault(f)
}

// outcomeName returns the word for an operation's outcome. Only histories call one "info".
func outcomeName(kind harness.Kind) string {
	if kind == harness.Info {
		return "indeterminate"
	}
	return string(kind)
}

// injectedAndPlannedFaults lists the faults that were injected and, after them, those that were
// planned only.
func injectedAndPlannedFaults(res harness.Result) []harness.FaultRecord {
	all := slices.Clone(res.Faults)
	for _, f := range res.Plan.Schedule {
		if !slices.ContainsFunc(res.Faults, func(r harness.FaultRecord) bool { return r.Fault.ID == f.ID }) {
			all = append(all, harness.FaultRecord{Fault: f})
		}
	}
	return all
}

// countVerifiedFaults counts the faults that were verified, and all that [injectedAndPlannedFaults]
// lists.
func countVerifiedFaults(res harness.Result) (verified, planned int) {
	for _, f := range res.Faults {
		if f.Evidence.IsVerified() {
			verified++
		}
	}
	return verified, len(injectedAndPlannedFaults(res))
}

// faultTargetLenMax limits the description of a fault's targets, in characters; a cluster of a
// hundred nodes has ten thousand links.
const faultTargetLenMax = 160

// faultTarget describes the targets of a fault, as they were resolved.
func faultTarget(f harness.Fault) string {
	whom := faultNodes(f)
	if f.Point != nil {
		whom += " " + plaintext.Truncate(f.Point.String(), faultTargetLenMax)
	}
	if f.Role == nil {
		return whom
	}
	role := f.Role.Name
	if f.Role.Key != "" {
		role += " of " + f.Role.Key
	}
	return plaintext.Truncate(strings.TrimSuffix(role+": "+whom, ": "), faultTargetLenMax)
}

func faultNodes(f harness.Fault) string {
	if len(f.Links) > 0 {
		if split := formatPartitionSides(f.Links); split != "" {
			return plaintext.Truncate(split, faultTargetLenMax)
		}
	}

	var parts []string
	if len(f.Nodes) > 0 {
		parts = append(parts, nodeList(f.Nodes))
	}
	if len(f.Links) > 0 {
		parts = append(parts, formatLinks(f.Links))
	}

	whom := strings.Join(parts, ": ")
	if f.Spare != "" {
		whom = strings.TrimSpace(whom + " +" + string(f.Spare))
	}
	return plaintext.Truncate(whom, faultTargetLenMax)
}

// formatPartitionSides shows links that block everything between two sets of nodes: "n1 n2 ⇹ n3 n4
// n5", or "n1 n2 ⇸ n3" if it is one way only. It is empty if the links are anything else.
func formatPartitionSides(ls []harness.Link) string {
	switch sides, ok := cause.SidesOf(ls); {
	case !ok:
		return ""
	case sides.OneWay:
		return nodeList(sides.From) + " ⇸ " + nodeList(sides.To)
	default:
		return nodeList(sides.From) + " ⇹ " + nodeList(sides.To)
	}
}

func nodeList(nodes []harness.NodeID) string {
	s := make([]string, len(nodes))
	for i, n := range nodes {
		s[i] = string(n)
	}
	return strings.Join(s, " ")
}

// formatLinks shows blocked links with both directions folded into one arrow and grouped by
// their first node: "n1 ⇹ n3 n4; n2 → n5".
func formatLinks(ls []harness.Link) string {
	have := make(map[harness.Link]bool, len(ls))
	for _, l := range ls {
		have[l] = true
	}

	type group struct {
		from  harness.NodeID
		arrow string
	}

	var order []group
	to := make(map[group][]harness.NodeID)
	seen := make(map[harness.Link]bool)
	for _, l := range ls {
		back := harness.Link{From: l.To, To: l.From}
		if seen[l] || seen[back] && have[back] {
			continue
		}
		seen[l] = true
		g := group{l.From, "⇸"}
		if have[back] {
			g.arrow = "⇹"
		}
		if _, ok := to[g]; !ok {
			order = append(order, g)
		}
		to[g] = append(to[g], l.To)
	}

	out := make([]string, len(order))
	for i, g := range order {
		out[i] = fmt.Sprintf("%s %s %s", g.from, g.arrow, nodeList(to[g]))
	}
	return strings.Join(out, "; ")
}

// valueText formats a whole value. It shows a cart as its ID and its items.
func valueText(value string) string {
	var v struct {
		ID    string   `json:"id"`
		Items []string `json:"items"`
	}
	switch {
	case json.Unmarshal([]byte(value), &v) != nil || v.ID != story.Value(value):
		return value
	case v.Items == nil:
		return v.ID
	}
	return v.ID + " {" + strings.Join(v.Items, " ") + "}"
}
