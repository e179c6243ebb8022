package main

import (
	"cmp"
	"slices"
	"strings"
)

// formatFailures explains one failure for each cause, and only names the others.
func formatFailures(failed []*specOutput) (lines []string) {
	for _, group := range groupBy(failed, func(o *specOutput) string { return cmp.Or(o.cause, o.title) }) {
		lines = append(lines, group[0].failure...)
		if len(group) > 1 {
			lines = append(lines, "  the same cause failed: "+joinNames(group[1:]))
		}
	}
	return lines
}

// formatSkips says what the skipped specs need.
func formatSkips(skipped []*specOutput) (lines []string) {
	for _, group := range groupBy(skipped, func(o *specOutput) string { return o.needs }) {
		lines = append(lines, "Skipped, needs "+group[0].needs+": "+joinNames(group))
	}
	return lines
}

// groupBy groups specs with equal keys, in the order of their first occurrence.
func groupBy(specs []*specOutput, key func(*specOutput) string) (groups [][]*specOutput) {
	for _, o := range specs {
		if i := slices.IndexFunc(groups, func(g []*specOutput) bool { return key(g[0]) == key(o) }); i >= 0 {
			groups[i] = append(groups[i], o)
		} else {
			groups = append(groups, []*specOutput{o})
		}
	}
	return groups
}

func joinNames(specs []*specOutput) string {
	var names []string
	for _, o := range specs {
		names = append(names, o.name)
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ", ")
}
