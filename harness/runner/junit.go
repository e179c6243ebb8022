package runner

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"io"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/internal/plaintext"
)

type junitSuite struct {
	XMLName  xml.Name    `xml:"testsuite"`
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Errors   int         `xml:"errors,attr"`
	Time     string      `xml:"time,attr"`
	Stamp    string      `xml:"timestamp,attr"`
	Cases    []junitCase `xml:"testcase"`
}

type junitCase struct {
	Class   string    `xml:"classname,attr"`
	Name    string    `xml:"name,attr"`
	Failure *junitBad `xml:"failure,omitempty"`
	Error   *junitBad `xml:"error,omitempty"`
	Out     string    `xml:"system-out,omitempty"`
}

type junitBad struct {
	Message string `xml:"message,attr"`
	Text    string `xml:",chardata"`
}

// JUnit writes a result as JUnit XML for CI systems. Each checker is a test case, and so is the
// run as a whole. Invalid is a failure and unknown an error, so neither counts as a pass. What a
// control run had to find is no failure.
func JUnit(w io.Writer, res harness.Result) error {
	s := junitSuite{Name: res.Plan.Suite, Stamp: res.Started.UTC().Format("2006-01-02T15:04:05")}
	for _, p := range res.Phases {
		s.Time = fmt.Sprintf("%.3f", p.End.Seconds())
	}
	add := func(name string, v harness.Verdict, message, text string) {
		c := junitCase{Class: "cartwheel." + res.Plan.Suite, Name: name}
		bad := &junitBad{Message: plaintext.Line(message), Text: plaintext.Lines(text)}
		switch {
		case v == harness.Valid:
		case v == harness.Invalid && res.Found():
			c.Out = harness.WordFound + ": " + bad.Message
		case v == harness.Invalid:
			c.Failure = bad
			s.Failures++
		default:
			c.Error = bad
			s.Errors++
		}
		s.Tests++
		s.Cases = append(s.Cases, c)
	}
	for _, f := range res.Findings {
		var story []string
		for _, a := range f.Anomalies {
			story = append(story, fmt.Sprintf("%s, key %s:", a.Kind, plaintext.Line(a.Key)))
			for _, s := range a.Story {
				story = append(story, "  "+plaintext.Line(s))
			}
		}
		add(f.Checker, f.Verdict, f.Summary, strings.Join(story, "\n"))
	}
	headline := ""
	if len(res.Reasons) > 0 {
		headline = res.Reasons[0]
	}
	var lines []string
	for _, r := range slices.Concat(res.Reasons, []string{"repeat: " + res.Plan.Repeat}) {
		lines = append(lines, plaintext.Indent(r, "  | "))
	}
	add("verdict", res.Verdict, headline, strings.Join(lines, "\n"))
	var buf bytes.Buffer
	buf.WriteString(xml.Header)
	enc := xml.NewEncoder(&buf)
	enc.Indent("", "  ")
	if err := enc.Encode(s); err != nil {
		return fmt.Errorf("encode junit: %w", err)
	}
	buf.WriteByte('\n')
	if _, err := w.Write(buf.Bytes()); err != nil {
		return fmt.Errorf("write junit: %w", err)
	}
	return nil
}
