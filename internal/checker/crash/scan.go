package crash

import (
	"crypto/sha256"
	"slices"
	"strings"
	"time"

	"cartwheel/internal/text/plaintext"
)

// Limits of a report.
const (
	reportMax = 400 // lines
	laterMax  = 150 // lines after a report that are searched for its stack trace
	strayMax  = 4   // lines in a row that are no part of a trace, such as other threads' output
	// reportSpan is the longest time from a report's first line to its last line, and from an
	// exception to the exit that the exception has caused.
	reportSpan = 2 * time.Second
)

// Limits that keep a history small, for each log. Further reports are only counted.
const (
	stacksMax     = 50  // different stack traces of each type
	examplesMax   = 3   // reports with equal stacks that keep their text
	repeatsMax    = 500 // crashes with equal stacks
	lastLinesKept = 8   // lines before an exit
)

// tracesMax is how many stack traces of exceptions a scanner recognizes without parsing them again.
const tracesMax = 1000

// A Scanner finds the reports in one log. Its memory is bounded.
type Scanner struct {
	// Mask, if set, removes secrets from the lines that incidents quote.
	Mask func(string) string
	// Renumber, if set, maps the number of a line to its number in the saved file. Only
	// [Scanner.Finish] calls it.
	Renumber func(int) int

	log                     string
	patterns, ignore, exits patterns
	ends                    []Incident // the exits of the node's processes, in the order of time
	seesRestarts            bool
	events                  map[string]patterns

	open     *report
	earlier  []*report // the last reports, which may be the cause of the open one
	recent   []string  // the last lines
	lastLine int
	ended    int // how many exits in ends the scanner has passed, see passExits
	found    []Incident
	stacks   map[Type]map[string]*tally
	traces   map[[sha256.Size]byte]*tally // by the hash of an exception's stack trace
	bursts   map[string][]Burst           // by event
}

type tally struct{ count, last int } // last is an index in found

// Scanner returns a scanner for the named log. ends are the exits of the node. The scanner adds the
// last lines of the log to each exit that has no text yet. Unless seesRestarts is set, a process
// may have ended without an entry in ends.
func (r Rules) Scanner(log string, ends []Incident, seesRestarts bool) *Scanner {
	events := map[string]patterns{}
	for name, pattern := range r.Events {
		events[name] = compile([]string{pattern})
	}
	return &Scanner{
		log: log, patterns: compile(r.Patterns), ignore: compile(r.Ignore), exits: compile(r.Exits),
		ends: ends, seesRestarts: seesRestarts, stacks: map[Type]map[string]*tally{},
		events: events, bursts: map[string][]Burst{}, traces: map[[sha256.Size]byte]*tally{},
	}
}

var (
	// chain matches what Python prints between the tracebacks of one exception.
	chain = re(`^(During handling of the above|The above exception was)`)
	// failedBoot matches what Erlang prints before it writes the crash dump of a failed start.
	failedBoot = re(`^(init terminating in do_boot|Runtime terminating during boot)`)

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

// Add takes the next line, with its number in the log. The line was printed between the times
// at-lag and at.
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
	if o := s.open; o != nil && here.At-here.Lag <= o.At+reportSpan &&
		!s.exitBetween(o.Incident, here) && o.add(line, r) {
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
		if dying && !loop && last.precedes(here, reportSpan) && !s.exitBetween(last, here) {
			return
		}
	}
	s.open = &report{Incident: here, rule: r, lines: []string{line}}
	if n := len(s.recent); r.joins == sequel && n > 1 && failedBoot.MatchString(s.recent[n-2]) {
		s.open.reason = s.recent[n-2]
	}
}

// close ends the open report.
func (s *Scanner) close() {
	o := s.open
	if s.open = nil; o == nil {
		return
	}
	lines := o.head()
	switch {
	case recovered(lines) && !s.patterns.match(lines[0]):
		o.Type = Exception
	case ofMainThread(lines) && !s.seesRestarts:
		o.Type = Fatal
	}
	mayBeCrash := o.Type != Exception || s.beforeExit(o.Incident, reportSpan)
	if mayBeCrash {
		lines = o.whole()
	}
	if slices.ContainsFunc(lines, s.ignore.match) {
		if o.Type != Exception || ofMainThread(lines) {
			s.announce(o.Incident)
		}
		return
	}
	if mayBeCrash {
		s.keepCrash(o, s.masked(lines))
	} else {
		s.keepException(o, lines)
	}
	s.earlier = append(s.earlier[max(0, len(s.earlier)+1-earlierMax):], o)
}

// keepCrash keeps a report that a process may have died of. lines are its whole, masked text.
func (s *Scanner) keepCrash(o *report, lines []string) {
	o.describe(s.masked(o.head()))
	o.Text = excerpt(lines)
	if heading.MatchString(o.Message) {
		o.Message = plaintext.Clip(messageOf(strings.Join(lines, "\n")), widthMax)
	}
	s.sign(o)
	// Keep many equal crashes, because a fault may explain some of them and not others.
	s.keep(o.Incident, repeatsMax)
}

// keepException keeps a report that the process has survived. A store may log the same stack trace
// for each request, so repetitions are counted without being parsed.
func (s *Scanner) keepException(o *report, lines []string) {
	trace := slices.DeleteFunc(slices.Clone(lines), unindented)
	hash := sha256.Sum256([]byte(strings.Join(trace, "\n")))
	if t := s.traces[hash]; t != nil && t.count >= examplesMax {
		s.found[t.last].Repeats++
		return
	}
	o.describe(s.masked(lines))
	t := s.keep(o.Incident, examplesMax)
	if len(s.traces) < tracesMax && slices.ContainsFunc(trace, position.MatchString) {
		s.traces[hash] = t
	}
}

// masked removes secrets from lines. It masks the lines as one text, because a secret may span
// several lines. Call it before clipping, which could cut a secret in two.
func (s *Scanner) masked(lines []string) []string {
	if s.Mask == nil {
		return lines
	}
	return strings.Split(s.Mask(strings.Join(lines, "\n")), "\n")
}

// announce records that a line of the log allows the process to exit. It records nothing if no exit
// follows, or if the same exit has just been announced.
func (s *Scanner) announce(in Incident) {
	in.Type = Announcement
	n := len(s.found)
	again := n > 0 && s.found[n-1].Type == Announcement && in.At-s.found[n-1].At < time.Second &&
		!slices.ContainsFunc(s.ends, func(end Incident) bool {
			return end.within(s.found[n-1].At, in.At)
		})
	if !again && s.beforeExit(in, announcedWithin) {
		s.found = append(s.found, in)
	}
}

func (s *Scanner) beforeExit(in Incident, d time.Duration) bool {
	return slices.ContainsFunc(s.ends, func(end Incident) bool {
		return in.precedes(end, d) || end.Type == ChildExit && end.precedes(in, reportSpan)
	})
}

// keep adds a report to those found. After limit equal reports, it only counts a repetition.
func (s *Scanner) keep(in Incident, limit int) *tally {
	if s.stacks[in.Type] == nil {
		s.stacks[in.Type] = map[string]*tally{}
	}
	stacks := s.stacks[in.Type]
	key := in.identity()
	if stacks[key] == nil && len(stacks) >= stacksMax {
		key, in.Stack, in.Site = "others", "others", "other places"
	}
	t := stacks[key]
	if t == nil {
		t = new(tally)
		stacks[key] = t
	}
	if t.count >= limit {
		s.found[t.last].Repeats++
		return t
	}
	if t.count++; t.count > examplesMax {
		in.Text = nil
	}
	t.last, s.found = len(s.found), append(s.found, in)
	return t
}

// passExits attaches the most recent lines of the log to each exit that happened before the given
// time and has no lines yet.
func (s *Scanner) passExits(at time.Duration) {
	for ; s.ended < len(s.ends) && s.ends[s.ended].At < at; s.ended++ {
		if end := &s.ends[s.ended]; end.Log == "" && len(s.recent) > 0 {
			end.Log, end.Line, end.Text = s.log, s.lastLine, excerpt(s.masked(s.recent))
		}
	}
}

// CutShort tells the scanner that the rest of the log was not read. The remaining exits are marked
// as Unread, because the missing lines may explain them.
func (s *Scanner) CutShort() {
	for ; s.ended < len(s.ends); s.ended++ {
		s.ends[s.ended].Unread = true
	}
}

// Finish returns the reports of the log.
func (s *Scanner) Finish() []Incident {
	s.close()
	s.passExits(forever)
	if s.Renumber == nil {
		return s.found
	}
	for _, incidents := range [][]Incident{s.found, s.ends} {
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
