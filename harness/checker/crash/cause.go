package crash

import (
	"regexp"
	"slices"
	"strings"
	"time"
)

// A followUpReportRule is a report that only follows from an earlier report of the same process.
// The crash is named after the earlier report.
type followUpReportRule struct{ effect, cause *regexp.Regexp }

var followUpReports = []followUpReportRule{
	{ // Erlang stops when the supervisors of a crashed process have given up.
		re(`^.*(Kernel pid terminated|Crash dump )`),
		re(`CRASH REPORT|crasher:| terminating|^\{"Kernel pid terminated`),
	},
	{ // In Rust, a panic spreads to the threads that wait for its thread or share a lock with it.
		re(`^.*panicked at.*\n?.*(Any \{ \.\. \}|JoinError::Panic|PoisonError|cannot unwind|` +
			`panic in a destructor)|^fatal runtime error|^(\S+: line .*)?Aborted`),
		re(`panicked at`),
	},
	{ // A C library aborts, and the runtime that has called the library reports the signal.
		re(`^(SIGABRT: |Fatal Python error: Aborted)`),
		re(`Assertion |^terminate called`),
	},
}

const (
	// followUpDelayMax is how long a process may take from a report to its consequence.
	followUpDelayMax = 5 * time.Second
	// earlierReportsMax is how many reports are kept as possible causes.
	earlierReportsMax = 16
)

// assignSignature gives a report its signature, which is that of its cause if the report is a
// consequence.
func (s *Scanner) assignSignature(o *logReport) {
	text := s.textWithoutSecrets(o)
	o.Signature = signatureOf(text)
	i := slices.IndexFunc(followUpReports, func(c followUpReportRule) bool { return c.effect.MatchString(text) })
	if i < 0 {
		return
	}

	c := followUpReports[i]
	for _, earlier := range slices.Backward(s.earlierReports) {
		if !earlier.precedes(o.Incident, followUpDelayMax) || s.hasExitBetween(earlier.Incident, o.Incident) {
			return
		}
		isCause, text := c.cause.MatchString(earlier.lines[0]), s.textWithoutSecrets(earlier)
		hasPlace := parseStack(text).inStoreCode || rustPanic.MatchString(text)
		switch {
		case earlier.Type == Fatal && isCause:
			o.Signature, o.Consequence = earlier.Signature, true
			return
		case earlier.Type == Fatal: // an earlier process has died, and a wrapper has restarted it
			return
		case isCause && hasPlace && !c.effect.MatchString(text):
			o.Signature = signatureOf(text)
			return
		}
	}
}

// textWithoutSecrets returns the whole text of a report, without secrets.
func (s *Scanner) textWithoutSecrets(o *logReport) string {
	return strings.Join(s.maskSecrets(o.linesThroughTrace()), "\n")
}

// hasExitBetween reports whether the node's process has exited between two lines of its log.
func (s *Scanner) hasExitBetween(first, second Incident) bool {
	return slices.ContainsFunc(s.processExits, func(end Incident) bool {
		return end.Type == Exit && first.At <= end.At-end.Lag && end.At+outputLagMax < second.At-second.Lag
	})
}
