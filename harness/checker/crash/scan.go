package crash

import (
	"crypto/sha256"
	"slices"
	"strings"
	"time"

	"cartwheel/internal/plaintext"
)

// Limits of a report.
const (
	reportLinesMax = 400 // lines
	laterLinesMax  = 150 // lines after a report that are searched for its stack trace
	strayLinesMax  = 4   // lines in a row that are no part of a trace, such as other threads' output
	// reportSpan is the longest time from a report's first line to its last line, and from an
	// exception to the exit that the exception has caused.
	reportSpan = 2 * time.Second
)

// Limits that keep a history small, for each log. Further reports are only counted.
const (
	distinctStacksMax = 50  // different stack traces of each type
	examplesMax       = 3   // reports with equal stacks that keep their text
	repeatsMax        = 500 // crashes with equal stacks
	lastLinesKept     = 8   // lines before an exit
)

// cachedTracesMax is how many stack traces of exceptions a scanner recognizes without parsing them
// again.
const cachedTracesMax = 1000

// A Scanner finds the reports in one log. Its memory is bounded.
type Scanner struct {
	// Mask, if set, removes secrets from the lines that incidents quote.
	Mask func(string) string
	// Renumber, if set, maps the number of a line to its number in the saved file. Only
	// [Scanner.Finish] calls it.
	Renumber func(int) int
	// Times, if set, lets the scanner find [Scanner.RecurringErrors].
	Times *FaultTimes

	log                            string
	patterns, ignore, exitPatterns patterns
	processExits                   []Incident // the exits of the node's processes, in the order of time
	seesRestarts                   bool
	events                         map[string]patterns

	openReport         *logReport
	earlierReports     []*logReport // the last reports, which may be the cause of the open one
	recentLines        []string     // the last lines
	lastLine           int
	exitsPassed        int // how many exits in ends the scanner has passed, see attachLinesToExits
	found              []Incident
	stacks             map[Type]map[string]*repeatCount
	repeatsByTraceHash map[[sha256.Size]byte]*repeatCount // by the hash of an exception's stack trace
	bursts             map[string][]EventBurst            // by event
	errors             map[string]*errorTally             // by [errorShape]
}

type repeatCount struct{ count, last int } // last is an index in found

// Scanner returns a scanner for the named log. ends are the exits of the node. The scanner adds the
// last lines of the log to each exit that has no text yet. Unless seesRestarts is set, a process
// may have ended without an entry in ends.
func (r Rules) Scanner(log string, ends []Incident, seesRestarts bool) *Scanner {
	events := map[string]patterns{}
	for name, pattern := range r.Events {
		events[name] = compilePatterns([]string{pattern})
	}

	return &Scanner{
		log:                log,
		patterns:           compilePatterns(r.Patterns),
		ignore:             compilePatterns(r.Ignore),
		exitPatterns:       compilePatterns(r.Exits),
		processExits:       ends,
		seesRestarts:       seesRestarts,
		stacks:             map[Type]map[string]*repeatCount{},
		events:             events,
		errors:             map[string]*errorTally{},
		bursts:             map[string][]EventBurst{},
		repeatsByTraceHash: map[[sha256.Size]byte]*repeatCount{},
	}
}

var (
	// pythonChainLine matches what Python prints between the tracebacks of one exception.
	pythonChainLine = re(`^(During handling of the above|The above exception was)`)
	// erlangBootFailure matches what Erlang prints before it writes the crash dump of a failed
	// start.
	erlangBootFailure = re(`^(init terminating in do_boot|Runtime terminating during boot)`)

	// What terminals, syslog and journalctl add to a line.
	colourCodes  = re("\x1b\\[[0-9;]*m")
	syslogPrefix = re(`^(?:[A-Z][a-z]{2} [ \d]\d [\d:.]{8,}|\d{4}-\d\d-\d\dT\S+) \S+ [^\s:]+\[\d+\]:( |$)`)
)

func stripDecorations(line string) string {
	if strings.Contains(line, "\x1b") {
		line = colourCodes.ReplaceAllString(line, "")
	}
	if i := strings.Index(line, "]:"); i > 0 && i < 120 {
		line = line[len(syslogPrefix.FindString(line)):]
	}
	return strings.TrimRight(line, "\r\n")
}

var customRule = reportStartRule{typ: Fatal}

// Add takes the next line, with its number in the log. The line was printed between the times
// at-lag and at.
func (s *Scanner) Add(number int, at, lag time.Duration, text string) {
	atLine := Incident{At: at, Lag: lag, Log: s.log, Line: number}
	line := stripDecorations(text)
	s.attachLinesToExits(at - lag)
	s.countEvents(atLine, line)
	s.countError(atLine, line)
	if strings.TrimSpace(line) != "" {
		s.recentLines = append(s.recentLines[max(0, len(s.recentLines)+1-lastLinesKept):], line)
		s.lastLine = number
	}
	if s.exitPatterns.match(line) {
		s.recordAnnouncedExit(atLine)
	}

	r := builtinRuleFor(line)
	atLine.Custom = s.patterns.match(line)
	if atLine.Custom && (r == nil || r.typ == Exception) {
		r = &customRule
	}
	if o := s.openReport; o != nil && atLine.At-atLine.Lag <= o.At+reportSpan &&
		!s.hasExitBetween(o.Incident, atLine) && o.add(line, r) {
		return
	}

	s.closeReport()
	if r == nil {
		return
	}

	atLine.Type = r.typ
	if n := len(s.found); r.joins == joinsFatalReport && n > 0 {
		last := s.found[n-1]
		dying := last.Type == Fatal || last.Type == Sanitizer || last.Type == AnnouncedExit
		loop := builtinRuleFor(last.Message) == r
		if dying && !loop && last.precedes(atLine, reportSpan) && !s.hasExitBetween(last, atLine) {
			return
		}
	}

	s.openReport = &logReport{Incident: atLine, rule: r, lines: []string{line}}
	if n := len(s.recentLines); r.joins == joinsFatalReport && n > 1 &&
		erlangBootFailure.MatchString(s.recentLines[n-2]) {
		s.openReport.bootFailureLine = s.recentLines[n-2]
	}
}

func (s *Scanner) closeReport() {
	o := s.openReport
	if s.openReport = nil; o == nil {
		return
	}

	lines := o.headLines()
	switch {
	case isRecoveredPanic(lines) && !s.patterns.match(lines[0]):
		o.Type = Exception
	case isMainThreadException(lines) && !s.seesRestarts:
		o.Type = Fatal
	}

	mayBeCrash := o.Type != Exception || s.precedesExit(o.Incident, reportSpan)
	if mayBeCrash {
		lines = o.linesThroughTrace()
	}
	if slices.ContainsFunc(lines, s.ignore.match) {
		if o.Type != Exception || isMainThreadException(lines) {
			s.recordAnnouncedExit(o.Incident)
		}
		return
	}

	if mayBeCrash {
		s.keepCrash(o, s.maskSecrets(lines))
	} else {
		s.keepSurvivedException(o, lines)
	}
	s.earlierReports = append(s.earlierReports[max(0, len(s.earlierReports)+1-earlierReportsMax):], o)
}

// keepCrash keeps a report that a process may have died of. lines are its whole, masked text.
func (s *Scanner) keepCrash(o *logReport, lines []string) {
	o.fillFromReport(s.maskSecrets(o.headLines()))
	o.Text = excerpt(lines)
	if genericHeading.MatchString(o.Message) {
		o.Message = plaintext.Truncate(messageOf(strings.Join(lines, "\n")), lineWidthMax)
	}
	s.assignSignature(o)
	// Keep many equal crashes, because a fault may explain some of them and not others.
	s.keepIncident(o.Incident, repeatsMax)
}

// keepSurvivedException keeps a report that the process has survived. A store may log the same
// stack trace for each request, so repetitions are counted without being parsed.
func (s *Scanner) keepSurvivedException(o *logReport, lines []string) {
	trace := slices.DeleteFunc(slices.Clone(lines), isUnindented)
	hash := sha256.Sum256([]byte(strings.Join(trace, "\n")))
	if c := s.repeatsByTraceHash[hash]; c != nil && c.count >= examplesMax {
		s.found[c.last].Repeats++
		return
	}
	o.fillFromReport(s.maskSecrets(lines))
	c := s.keepIncident(o.Incident, examplesMax)
	if len(s.repeatsByTraceHash) < cachedTracesMax && slices.ContainsFunc(trace, sourcePosition.MatchString) {
		s.repeatsByTraceHash[hash] = c
	}
}

// maskSecrets removes secrets from lines. It masks the lines as one text, because a secret may span
// several lines. Call it before clipping, which could cut a secret in two.
func (s *Scanner) maskSecrets(lines []string) []string {
	if s.Mask == nil {
		return lines
	}
	return strings.Split(s.Mask(strings.Join(lines, "\n")), "\n")
}

// recordAnnouncedExit records that a line of the log allows the process to exit. It records nothing
// if no exit follows, or if the same exit has just been announced.
func (s *Scanner) recordAnnouncedExit(in Incident) {
	in.Type = AnnouncedExit
	n := len(s.found)
	again := n > 0 && s.found[n-1].Type == AnnouncedExit && in.At-s.found[n-1].At < time.Second &&
		!slices.ContainsFunc(s.processExits, func(end Incident) bool {
			return end.isWithin(s.found[n-1].At, in.At)
		})
	if !again && s.precedesExit(in, announcementToExitMax) {
		s.found = append(s.found, in)
	}
}

func (s *Scanner) precedesExit(in Incident, d time.Duration) bool {
	return slices.ContainsFunc(s.processExits, func(end Incident) bool {
		return in.precedes(end, d) || end.Type == ChildExit && end.precedes(in, reportSpan)
	})
}

// keepIncident adds a report to those found. After limit equal reports, it only counts a
// repetition.
func (s *Scanner) keepIncident(in Incident, limit int) *repeatCount {
	if s.stacks[in.Type] == nil {
		s.stacks[in.Type] = map[string]*repeatCount{}
	}

	stacks := s.stacks[in.Type]
	key := in.deduplicationKey()
	if stacks[key] == nil && len(stacks) >= distinctStacksMax {
		key, in.Stack, in.Site = "others", "others", "other places"
	}

	c := stacks[key]
	if c == nil {
		c = new(repeatCount)
		stacks[key] = c
	}
	if c.count >= limit {
		s.found[c.last].Repeats++
		return c
	}
	if c.count++; c.count > examplesMax {
		in.Text = nil
	}

	c.last, s.found = len(s.found), append(s.found, in)
	return c
}

// attachLinesToExits attaches the most recent lines of the log to each exit that happened before
// the given time and has no lines yet.
func (s *Scanner) attachLinesToExits(at time.Duration) {
	for ; s.exitsPassed < len(s.processExits) && s.processExits[s.exitsPassed].At < at; s.exitsPassed++ {
		if end := &s.processExits[s.exitsPassed]; end.Log == "" && len(s.recentLines) > 0 {
			end.Log, end.Line, end.Text = s.log, s.lastLine, excerpt(s.maskSecrets(s.recentLines))
		}
	}
}

// CutShort tells the scanner that the rest of the log was not read. The remaining exits are marked
// as Unread, because the missing lines may explain them.
func (s *Scanner) CutShort() {
	for ; s.exitsPassed < len(s.processExits); s.exitsPassed++ {
		s.processExits[s.exitsPassed].Unread = true
	}
}

// Finish returns the reports of the log.
func (s *Scanner) Finish() []Incident {
	s.closeReport()
	s.attachLinesToExits(forever)
	if s.Renumber == nil {
		return s.found
	}

	for _, incidents := range [][]Incident{s.found, s.processExits} {
		for i, in := range incidents {
			if in.Log == s.log {
				incidents[i].Line = s.Renumber(in.Line)
			}
		}
	}

	for _, bursts := range s.bursts {
		for i, b := range bursts {
			bursts[i].Line = s.Renumber(b.Line)
		}
	}
	return s.found
}
