package crash

import (
	"slices"
	"strings"
)

// A report is the lines of a log that describe one crash or exception.
type report struct {
	Incident
	rule  *rule
	lines []string
	stray int // how many lines at the end of lines are no part of a stack trace
	// later has the lines that followed, up to the next report. Some stores print their stack trace
	// only after many lines of ordinary text.
	later []string
	// reason is an earlier line that belongs to the report: why Erlang has failed to boot.
	reason string
}

// add adds a line to the report or to its later lines. It returns false if the line begins another
// report. r is the rule that matches the line, if any.
func (o *report) add(line string, r *rule) bool {
	if r != nil && r.joins == inner && isTraceback(o.lines[0]) && o.stray == 0 {
		r = nil // a Python exception such as json.decoder.JSONDecodeError looks like one of Java
	}
	if o.later == nil && o.takes(line, r) {
		return true
	}
	sameDeath := r != nil && r.joins == sequel && r != o.rule &&
		o.Type == Fatal && !recovered(o.lines)
	if r != nil && !sameDeath || o.rule == &custom || len(o.later) == laterMax {
		return false
	}
	o.later = append(o.later, line)
	return true
}

// takes adds a line to the report and returns true, or returns false if the report has ended. r is
// the rule that matches the line, if any.
func (o *report) takes(line string, r *rule) bool {
	chained := isTraceback(line) && len(o.lines) > 2 && chain.MatchString(o.lines[len(o.lines)-2])
	switch {
	case r == nil && o.stray == strayMax && !partOfTrace.MatchString(line):
		return false
	case r == nil && !partOfTrace.MatchString(line):
		o.stray++
		if last := o.lines[len(o.lines)-1]; !unindented(last) && last != "" &&
			slices.ContainsFunc(o.lines, isTraceback) {
			o.stray = 0 // Python's message comes last
		}
	case r == nil, chained, r.joins == inner && len(o.lines) <= strayMax,
		r.joins == sequel && o.Type != Exception && r != o.rule:
		if line != "" {
			o.stray = 0
		} else if o.stray > 0 && o.stray < strayMax {
			o.stray++
		}
	default:
		return false
	}
	if len(o.lines) == reportMax {
		o.lines = slices.Delete(o.lines, reportMax/2, reportMax/2+1)
	}
	o.lines = append(o.lines, line)
	return true
}

// head returns the report's first line, and the stack trace that directly follows that line.
func (o *report) head() []string {
	keep := len(o.lines) - o.stray
	if keep == 1 && strings.HasSuffix(o.lines[0], ":") { // the message is on the next line
		keep = min(2, len(o.lines))
	}
	lines := o.lines[:max(1, keep)]
	for len(lines) > 1 && lines[len(lines)-1] == "" {
		lines = lines[:len(lines)-1]
	}
	return lines
}

// whole returns the head of the report. If the head lacks a stack trace, whole adds the later
// lines up to the last one that describes the crash.
func (o *report) whole() []string {
	head := o.head()
	if o.reason != "" {
		return append([]string{o.reason}, head...)
	}
	if stackOf(strings.Join(head, "\n")).own {
		return head
	}
	all := slices.Concat(o.lines, o.later)
	text, end := strings.Join(all, "\n"), 0
	if format := stackOf(text).format; format != nil {
		for _, frame := range format.frame.FindAllStringIndex(text, -1) {
			end = frame[1]
		}
	} else if at := belowHeading.FindStringIndex(text); at != nil && heading.MatchString(head[0]) {
		end = at[1]
	}
	return all[:min(len(all), max(len(head), 1+strings.Count(text[:end], "\n")))]
}
