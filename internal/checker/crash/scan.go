package crash

import (
	"slices"
	"strings"
	"time"
)

// Limits of a report.
const (
	reportMax = 400 // lines
	strayMax  = 4   // lines in a row that are no part of a trace, such as other threads' output
	// from its first line to its last, and from an exception to the exit that it has caused
	reportSpan = 2 * time.Second
)

// Limits that keep a history small, for each log. Further reports are only counted.
const (
	stacksMax     = 50  // different stack traces of each type
	examplesMax   = 3   // reports with equal stacks that keep their text
	repeatsMax    = 500 // crashes with equal stacks
	lastLinesKept = 8   // before an exit
)

// A Scanner finds the reports in one log. Its memory is bounded.
type Scanner struct {
	// Mask, if set, removes secrets from the lines that incidents quote.
	Mask func(string) string

	log                     string
	patterns, ignore, exits patterns
	ends                    []Incident // of the node's processes, in the order of time
	seesRestarts            bool
	events                  map[string]patterns

	open     *report
	recent   []string // the last lines
	lastLine int
	ended    int // of ends, those that have their last lines
	found    []Incident
	stacks   map[Type]map[string]*tally
	bursts   map[string][]Burst // by event
}

type report struct {
	Incident
	rule  *rule
	lines []string
	stray int // at the end of lines
}

type tally struct{ count, last int } // last is an index in found

// Scanner returns a scanner for the log with a name. ends are the exits of the node; it adds
// their last lines to those that have none. Unless seesRestarts is set, a process may have
// ended without such an exit.
func (r Rules) Scanner(log string, ends []Incident, seesRestarts bool) *Scanner {
	events := map[string]patterns{}
	for name, pattern := range r.Events {
		events[name] = compile([]string{pattern})
	}
	return &Scanner{
		log: log, patterns: compile(r.Patterns), ignore: compile(r.Ignore), exits: compile(r.Exits),
		ends: ends, seesRestarts: seesRestarts, stacks: map[Type]map[string]*tally{},
		events: events, bursts: map[string][]Burst{},
	}
}

var (
	// chain matches what Python prints between the tracebacks of one exception.
	chain = re(`^(During handling of the above|The above exception was)`)

	// What terminals, syslog and journalctl add to a line.
	colour = re("\x1b\\[[0-9;]*m")
	syslog = re(`^(?:[A-Z][a-z]{2} [ \d]\d [\d:.]{8,}|\d{4}-\d\d-\d\dT\S+) \S+ [^\s:]+\[\d+\]:( |$)`)
)

func undecorated(line string) string {
	if strings.Contains(line, "\x1b") {
		line = colour.ReplaceAllString(line, "")
	}
	if i := strings.Index(line, "]:"); i > 0 && i < 120 {
		line = line[len(syslog.FindString(line)):]
	}
	return strings.TrimRight(line, "\r\n")
}

var custom = rule{is: Fatal}

// Add takes the next line, with its number in the log. It was printed up to lag before at.
func (s *Scanner) Add(number int, at, lag time.Duration, text string) {
	here := Incident{At: at, Lag: lag, Log: s.log, Line: number}
	line := undecorated(text)
	s.passExits(at - lag)
	s.countEvents(here, line)
	if strings.TrimSpace(line) != "" {
		s.recent = append(s.recent[max(0, len(s.recent)+1-lastLinesKept):], line)
		s.lastLine = number
	}
	if s.exits.match(line) {
		s.announce(here)
	}
	r := ruleFor(line)
	here.Custom = s.patterns.match(line)
	if here.Custom && (r == nil || r.is == Exception) {
		r = &custom
	}
	if o := s.open; o != nil && here.At-here.Lag <= o.At+reportSpan && o.takes(line, r) {
		return
	}
	s.close()
	if r == nil {
		return
	}
	here.Type = r.is
	if n := len(s.found); r.joins == sequel && n > 0 {
		last := s.found[n-1]
		dying := last.Type == Fatal || last.Type == Sanitizer || last.Type == Announcement
		loop := ruleFor(last.Message) == r
		if dying && !loop && last.precedes(here, reportSpan) {
			return
		}
	}
	s.open = &report{Incident: here, rule: r, lines: []string{line}}
}

// takes adds a line to the report, unless the report has ended. r is the line's rule, if any.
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

// close ends the open report.
func (s *Scanner) close() {
	o := s.open
	if s.open = nil; o == nil {
		return
	}
	keep := len(o.lines) - o.stray
	if keep == 1 && strings.HasSuffix(o.lines[0], ":") { // the message is on the next line
		keep = min(2, len(o.lines))
	}
	lines := o.lines[:max(1, keep)]
	for len(lines) > 1 && lines[len(lines)-1] == "" {
		lines = lines[:len(lines)-1]
	}
	switch {
	case recovered(lines) && !s.patterns.match(lines[0]):
		o.Type = Exception
	case ofMainThread(lines) && !s.seesRestarts:
		o.Type = Fatal
	}
	if slices.ContainsFunc(lines, s.ignore.match) {
		if o.Type != Exception || ofMainThread(lines) {
			s.announce(o.Incident)
		}
		return
	}
	o.describe(s.masked(lines))
	s.keep(o.Incident)
}

// masked masks lines together, and before they are clipped: either could split a secret.
func (s *Scanner) masked(lines []string) []string {
	if s.Mask == nil {
		return lines
	}
	return strings.Split(s.Mask(strings.Join(lines, "\n")), "\n")
}

// announce notes that an exit is allowed, if one follows.
func (s *Scanner) announce(in Incident) {
	in.Type = Announcement
	n := len(s.found)
	again := n > 0 && s.found[n-1].Type == Announcement && in.At-s.found[n-1].At < time.Second
	if !again && s.beforeExit(in, announcedWithin) {
		s.found = append(s.found, in)
	}
}

func (s *Scanner) beforeExit(in Incident, d time.Duration) bool {
	return slices.ContainsFunc(s.ends, func(end Incident) bool {
		return in.precedes(end, d) || end.Type == ChildExit && end.precedes(in, reportSpan)
	})
}

// keep adds a report to those found, or counts it as a repetition.
func (s *Scanner) keep(in Incident) {
	if s.stacks[in.Type] == nil {
		s.stacks[in.Type] = map[string]*tally{}
	}
	stacks := s.stacks[in.Type]
	if stacks[in.Stack] == nil && len(stacks) >= stacksMax {
		in.Stack, in.Site = "others", "other places"
	}
	t := stacks[in.Stack]
	if t == nil {
		t = new(tally)
		stacks[in.Stack] = t
	}
	// Each crash needs its time, because a fault may explain some and not others.
	needed := in.Type != Exception || s.beforeExit(in, reportSpan)
	if t.count >= examplesMax && (!needed || t.count >= repeatsMax) {
		s.found[t.last].Repeats++
		return
	}
	if t.count++; t.count > examplesMax {
		in.Text = nil
	}
	t.last, s.found = len(s.found), append(s.found, in)
}

// passExits gives their last lines to the exits before a time.
func (s *Scanner) passExits(at time.Duration) {
	for ; s.ended < len(s.ends) && s.ends[s.ended].At < at; s.ended++ {
		if end := &s.ends[s.ended]; end.Log == "" && len(s.recent) > 0 {
			end.Log, end.Line, end.Text = s.log, s.lastLine, excerpt(s.masked(s.recent))
		}
	}
}

// Finish returns the reports of the log.
func (s *Scanner) Finish() []Incident {
	s.close()
	s.passExits(forever)
	return s.found
}
