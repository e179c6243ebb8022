package main

import (
	"slices"
	"strings"
)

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
