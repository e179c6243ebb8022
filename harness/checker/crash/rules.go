package crash

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Rules add to the built-in patterns. Each pattern is a regular expression for one line of a log.
type Rules struct {
	// Patterns match lines that count as crashes, in addition to the built-in patterns.
	Patterns []string `json:"patterns,omitempty" yaml:"patterns"`
	// Ignore drops each report that has a matching line.
	Ignore []string `json:"ignore,omitempty" yaml:"ignore"`
	// Exits match lines with which the store announces a deliberate exit.
	Exits []string `json:"exits,omitempty" yaml:"exits"`
	// Logs are files on the nodes that are searched in addition to the nodes' output.
	Logs []string `json:"logs,omitempty" yaml:"logs"`
	// Events has patterns for events of the store that are only counted, by name.
	Events map[string]string `json:"events,omitempty"`
}

// Plus returns both sets of rules together.
func (r Rules) Plus(more Rules) Rules {
	events := map[string]string{}
	maps.Copy(events, r.Events)
	maps.Copy(events, more.Events)
	return Rules{
		slices.Concat(r.Patterns, more.Patterns), slices.Concat(r.Ignore, more.Ignore),
		slices.Concat(r.Exits, more.Exits),
		slices.Compact(slices.Sorted(slices.Values(slices.Concat(r.Logs, more.Logs)))), events,
	}
}

// Check calls report for each invalid entry, with its place, such as "patterns[0]".
func (r Rules) Check(report func(field string, err error)) {
	for i, patterns := range [][]string{r.Patterns, r.Ignore, r.Exits} {
		for at, pattern := range patterns {
			if err := checkPattern(pattern); err != nil {
				report(fmt.Sprintf("%s[%d]", []string{"patterns", "ignore", "exits"}[i], at), err)
			}
		}
	}
	for at, file := range r.Logs {
		if !path.IsAbs(file) || strings.HasSuffix(file, "/") || strings.ContainsAny(file, "*?{") {
			report(fmt.Sprintf("logs[%d]", at),
				fmt.Errorf("log file %q: write a file's whole path on the node, without wildcards", file))
		}
	}
}

// Ignores reports whether a pattern of Ignore matches a line.
func (r Rules) Ignores(line string) bool { return compilePatterns(r.Ignore).match(line) }

func checkPattern(pattern string) error {
	re, err := regexp.Compile(pattern)
	if err == nil && re.MatchString("") && re.MatchString("any other line") {
		err = errors.New("it matches every line")
	}
	if err != nil {
		return fmt.Errorf("pattern %q: %w", pattern, err)
	}
	return nil
}

// patterns are compiled expressions. Invalid ones are left out, see [Rules.Check].
type patterns []*regexp.Regexp

func compilePatterns(texts []string) (all patterns) {
	for _, text := range texts {
		if re, err := regexp.Compile(text); err == nil {
			all = append(all, re)
		}
	}
	return all
}

func (p patterns) match(line string) bool {
	return slices.ContainsFunc(p, func(re *regexp.Regexp) bool { return re.MatchString(line) })
}
