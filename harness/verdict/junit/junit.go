package junit

import (
	"encoding/xml"
	"fmt"
	"io"
	"time"

	"github.com/jstemmer/go-junit-report/v2/junit"

	"cartwheel/harness"
	"cartwheel/harness/finding/label"
	"cartwheel/internal/plaintext"
)

// A Suite is a list of test cases.
type Suite struct {
	junit.Testsuite
	Class string // class name of the test cases that are added
}

// New returns an empty suite with the given duration.
func New(name string, took time.Duration) *Suite {
	return &Suite{junit.Testsuite{Name: name, Time: fmt.Sprintf("%.3f", took.Seconds())}, name}
}

// ForRun returns a suite with the times of a run, and the command that repeats it.
func ForRun(name string, res harness.Result) *Suite {
	var took time.Duration
	for _, p := range res.Phases {
		took = max(took, p.End)
	}
	s := New(name, took)
	// a property, since CI systems need test names to be stable across runs
	if res.Plan.Repeat != "" {
		s.AddProperty("repeat", plaintext.Line(res.Plan.Repeat))
	}
	if !res.Started.IsZero() {
		s.SetTimestamp(res.Started)
	}
	return s
}

// Add adds a test case. It fails if the verdict is "invalid" or "unknown", and is skipped for the
// further results of [label.FindingOutcome].
func (s *Suite) Add(name, verdict, message, details string) {
	c := junit.Testcase{Classname: s.Class, Name: plaintext.Line(name)}
	why := &junit.Result{Message: plaintext.Line(message), Type: verdict, Data: plaintext.EscapeMultiline(details)}
	switch harness.Verdict(verdict) {
	case harness.Invalid:
		c.Failure = why
	case harness.Unknown:
		c.Error = why
	case label.NotChecked, label.NotSatisfied:
		why.Message = verdict + ": " + why.Message
		c.Skipped = why
	default:
		c.SystemOut = &junit.Output{Data: why.Message}
	}
	s.AddTestcase(c)
}

// AddUncheckedClaims adds a test case for each claim that was not checked. It is an error if the
// run should have checked it. The tests of the checkers already show the claims that held or were
// violated.
func (s *Suite) AddUncheckedClaims(claims []harness.ClaimResult) {
	for _, c := range claims {
		switch name := "claim: " + label.Claim(c); {
		case c.Missed():
			s.Add(name, string(harness.Unknown), label.NotChecked+": "+c.Detail, "")
		case c.Outcome == harness.ClaimNotChecked, c.Outcome == harness.ClaimNotClaimed:
			s.Add(name, label.NotChecked, c.Detail, "")
		}
	}
}

// Write writes a document whose root is the suite.
func (s *Suite) Write(w io.Writer) error { return writeXML(w, "testsuite", s.Testsuite) }

// WriteAll writes a document whose root is a list of suites.
func WriteAll(w io.Writer, suites ...*Suite) error {
	var all junit.Testsuites
	for i, s := range suites {
		s.ID = i
		all.AddSuite(s.Testsuite)
	}
	return writeXML(w, "testsuites", all)
}

func writeXML(w io.Writer, root string, v any) error {
	enc := xml.NewEncoder(w)
	enc.Indent("", "\t")
	_, err := io.WriteString(w, xml.Header)
	if err == nil {
		err = enc.EncodeElement(v, xml.StartElement{Name: xml.Name{Local: root}})
	}
	if err == nil {
		_, err = io.WriteString(w, "\n")
	}
	if err != nil {
		return fmt.Errorf("write JUnit: %w", err)
	}
	return nil
}
