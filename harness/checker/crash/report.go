package crash

import (
	"slices"
	"strings"
)

// A logReport is the lines of a log that describe one crash or exception.
type logReport struct {
	Incident
	rule       *reportStartRule
	lines      []string
	strayLines int // how many lines at the end of lines are no part of a stack trace
	// laterLines has the lines that followed, up to the next report. Some stores print their stack
	// trace only after many lines of ordinary text.
	laterLines []string
	// bootFailureLine is an earlier line that belongs to the report: why Erlang has failed to boot.
	bootFailureLine string
}

// add adds a line to the report or to its later lines. It returns false if the line begins another
// report. r is the rule that matches the line, if any.
func (o *logReport) add(line string, r *reportStartRule) bool {
	if r != nil && r.joins == joinsException && isTraceback(o.lines[0]) && o.strayLines == 0 {
		r = nil // a Python exception such as json.decoder.JSONDecodeError looks like one of Java
	}
	if o.laterLines == nil && o.tryAppend(line, r) {
		return true
	}
	sameDeath := r != nil && r.joins == joinsFatalReport && r != o.rule && o.Type == Fatal && !isRecoveredPanic(o.lines)
	if r != nil && !sameDeath || o.rule == &customRule || len(o.laterLines) == laterLinesMax {
		return false
	}
	o.laterLines = append(o.laterLines, line)
	return true
}

// tryAppend adds a line to the report and returns true, or returns false if the report has ended. r
// is the rule that matches the line, if any.
func (o *logReport) tryAppend(line string, r *reportStartRule) bool {
	chained := isTraceback(line) && len(o.lines) > 2 && pythonChainLine.MatchString(o.lines[len(o.lines)-2])
	switch {
	case r == nil && o.strayLines == strayLinesMax && !partOfTrace.MatchString(line):
		return false
	case r == nil && !partOfTrace.MatchString(line):
		o.strayLines++
		if last := o.lines[len(o.lines)-1]; !isUnindented(last) && last != "" &&
			slices.ContainsFunc(o.lines, isTraceback) {
			o.strayLines = 0 // Python's message comes last
		}
	case r == nil, chained, r.joins == joinsException && len(o.lines) <= strayLinesMax,
		r.joins == joinsFatalReport && o.Type != Exception && r != o.rule:
		if line != "" {
			o.strayLines = 0
		} else if o.strayLines > 0 && o.strayLines < strayLinesMax {
			o.strayLines++
		}
	default:
		return false
	}

	if len(o.lines) == reportLinesMax {
		o.lines = slices.Delete(o.lines, reportLinesMax/2, reportLinesMax/2+1)
	}
	o.lines = append(o.lines, line)
	return true
}

// headLines returns the report's first line, and the stack trace that directly follows that line.
func (o *logReport) headLines() []string {
	keep := len(o.lines) - o.strayLines
	if keep == 1 && strings.HasSuffix(o.lines[0], ":") { // the message is on the next line
		keep = min(2, len(o.lines))
	}
	lines := o.lines[:max(1, keep)]
	for len(lines) > 1 && lines[len(lines)-1] == "" {
		lines = lines[:len(lines)-1]
	}
	return lines
}

// linesThroughTrace returns the head of the report. If the head lacks a stack trace,
// linesThroughTrace adds the later lines up to the last one that describes the crash.
func (o *logReport) linesThroughTrace() []string {
	head := o.headLines()
	if o.bootFailureLine != "" {
		return append([]string{o.bootFailureLine}, head...)
	}
	if parseStack(strings.Join(head, "\n")).inStoreCode {
		return head
	}

	all := slices.Concat(o.lines, o.laterLines)
	text, end := strings.Join(all, "\n"), 0
	if format := parseStack(text).format; format != nil {
		for _, frame := range format.frame.FindAllStringIndex(text, -1) {
			end = frame[1]
		}
	} else if at := messageBelowHeading.FindStringIndex(text); at != nil && genericHeading.MatchString(head[0]) {
		end = at[1]
	}
	return all[:min(len(all), max(len(head), 1+strings.Count(text[:end], "\n")))]
}
