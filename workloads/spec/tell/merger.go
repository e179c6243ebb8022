package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"cartwheel/harness/screen"
	"cartwheel/internal/report/progress"
	"cartwheel/workloads/spec/mark"
)

// quietMax is the longest time without output.
const quietMax = 10 * time.Second

// An event is a line of "go test -json"; see "go doc test2json" and "go help buildjson".
type event struct{ Action, Package, Test, Output string }

func (e event) test() string { return e.Package + " " + e.Test }

var (
	// a run's line, as package spec writes it; Ginkgo indents it
	runLine = regexp.MustCompile(`^ *([\w.-]+) +([|~]) (.*)$`)
	// what stays for the end: the summaries of Ginkgo and of "go test"
	summed = regexp.MustCompile(`^(Ran \d+ of \d+ Specs|SUCCESS!|FAIL! |ok  \t|FAIL\t)`)
)

// A merger shows the output of suites.
type merger struct {
	display *progress.Display
	now     func() time.Time

	last  time.Time       // when a line was shown
	since time.Time       // when what happens now began
	doing string          // what happens now
	seen  map[string]bool // warnings, which each run has

	begun     map[string]string   // lines that have no end yet, by package
	kept      map[string][]string // output that matters if its test fails
	head      row                 // of the table: the longest of all suites
	rows      []row
	failed    []string
	explained map[string]bool // packages of which failed has something
	summary   []string
}

func newMerger(s *screen.Screen, now func() time.Time) *merger {
	return &merger{
		display: progress.NewDisplay(s, now), now: now, last: now(), since: now(),
		doing: "linking the tests", head: headOf(mark.Head),
		seen: make(map[string]bool), begun: make(map[string]string),
		kept: make(map[string][]string), explained: make(map[string]bool),
	}
}

// read shows all that r has, and at its end the table and the summaries.
func (t *merger) read(r io.Reader) error {
	lines := make(chan string)
	var broken error
	var reading sync.WaitGroup
	defer reading.Wait()
	reading.Go(func() {
		defer close(lines)
		in := bufio.NewReader(r) // a line may be long
		for {
			line, err := in.ReadString('\n')
			if line != "" {
				lines <- line
			}
			if err != nil {
				if !errors.Is(err, io.EOF) {
					broken = fmt.Errorf("read the tests' output: %w", err)
				}
				return
			}
		}
	})
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case line, more := <-lines:
			if !more {
				t.end()
				return broken
			}
			t.line(line)
		case <-tick.C:
			t.wait()
		}
	}
}

// wait prints the latest status if nothing else was printed for a while.
func (t *merger) wait() {
	switch age := t.now().Sub(t.since); {
	case t.now().Sub(t.last) < quietMax:
	case age < quietMax:
		t.print(t.doing)
	default:
		t.print(fmt.Sprintf("%s: %v so far", t.doing, age.Round(time.Second)))
	}
}

func (t *merger) print(line string) {
	t.last = t.now()
	fmt.Fprintln(t.display, line)
}

// line takes a line of "go test -json". Others are shown as they are.
func (t *merger) line(text string) {
	var e event
	if json.Unmarshal([]byte(text), &e) != nil {
		t.print(strings.TrimRight(text, "\n"))
		return
	}
	switch e.Action {
	case "build-output":
		t.print(strings.TrimRight(e.Output, "\n"))
	case "output":
		whole := t.begun[e.Package] + e.Output
		if line, ended := strings.CutSuffix(whole, "\n"); ended {
			t.output(e, line)
			whole = ""
		}
		t.begun[e.Package] = whole
	case "fail":
		if !t.explained[e.Package] { // otherwise the suite has said why
			for _, line := range t.kept[e.test()] {
				t.print(line)
			}
		}
		delete(t.kept, e.test())
	case "pass", "skip":
		delete(t.kept, e.test())
	}
}

func (t *merger) output(e event, line string) {
	switch m := runLine.FindStringSubmatch(line); {
	case m != nil && m[2] == mark.Progress:
		t.doing, t.since = fmt.Sprintf("%-18s  %s", m[1], m[3]), t.now()
		if t.display.Status(m[1], "", t.doing) {
			t.last = t.now()
		}
	case m != nil:
		t.event(m[1], m[3])
	case summed.MatchString(line):
		t.summary = append(t.summary, line)
	case strings.HasPrefix(line, mark.Failed):
		t.explained[e.Package] = true
		t.failed = append(t.failed, strings.TrimPrefix(line[len(mark.Failed):], " "))
	case line == mark.Head || line == mark.HeadOfStores:
		if head := headOf(line); len(head) > len(t.head) {
			t.head = head
		}
	case strings.HasPrefix(line, mark.Row+" "):
		t.rows = append(t.rows, rowOf(line))
	default:
		t.kept[e.test()] = append(t.kept[e.test()], line)
	}
}

func (t *merger) event(run, text string) {
	if strings.HasPrefix(text, "!!!") {
		if !t.seen[text] {
			t.seen[text] = true
			t.print(text)
		}
		return
	}
	if strings.HasPrefix(text, "report: ") {
		return // the table has it
	}
	t.doing, t.since = fmt.Sprintf("%-18s  %s", run, text), t.now()
	if verdict.MatchString(text) {
		t.doing = "waiting for the next run"
		t.display.Status(run, "")
	}
	t.print(fmt.Sprintf("%-18s  %s", run, text))
}

// verdict finds the last event of a run.
var verdict = regexp.MustCompile(`^(VALID|INVALID|UNKNOWN|EXPECTED FAILURE): `)

// end shows the table, why specs failed, and last the suites' own summaries.
func (t *merger) end() {
	t.display.Close()
	if len(t.rows) > 0 {
		t.print("\n" + table(t.head, t.rows))
		pointLatest(t.rows)
	}
	for _, line := range slices.Concat(t.failed, []string{""}, t.summary) {
		t.print(line)
	}
}
