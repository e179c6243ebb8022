package main

import (
	"slices"
	"strconv"
	"strings"
)

// formatSkips says why specs were skipped.
func formatSkips(skipped []*specOutput) (lines []string) {
	for _, group := range groupBy(skipped, (*specOutput).skipReason) {
		lines = append(lines, "Skipped, "+group[0].skipReason()+": "+joinNames(group))
	}
	return lines
}

func (o *specOutput) skipReason() string {
	if o.needs != "" {
		return "needs " + o.needs
	}
	return "says " + strconv.Quote(o.skipMessage)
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
