package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"cartwheel/workloads/spec/mark"
)

// A specGroup is the specs with one subject that run on the same cluster.
type specGroup struct{ subject, cluster string }

func (s spec) group() specGroup { return specGroup{s.subject, s.cluster} }

// printGroupIfEnded prints one line for the group of a spec, if that spec was its last.
func (m *outputMerger) printGroupIfEnded(last *specOutput) {
	count := func(specs []*specOutput) int {
		return len(slices.DeleteFunc(slices.Clone(specs), func(o *specOutput) bool { return o.group != last.group }))
	}
	expected := slices.DeleteFunc(slices.Clone(m.expected), func(s spec) bool { return s.group() != last.group })
	if count(m.ended) < len(expected) {
		return
	}

	failed, skipped := count(m.failures), count(m.skips)
	line := fmt.Sprintf("%d passed", len(expected)-failed-skipped)
	if failed > 0 {
		line += fmt.Sprintf(", %d failed", failed)
	}
	if skipped > 0 {
		line += fmt.Sprintf(", %d skipped", skipped)
	}

	where := "on real nodes"
	if last.wasSimulated() {
		where = "in simulation"
	}
	m.print(fmt.Sprintf("%s %s: %s", line, where, last.group.subject))
}

func (o *specOutput) wasSimulated() bool {
	return o.isSimulated || strings.HasPrefix(o.name, mark.SimulatedPrefix)
}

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
