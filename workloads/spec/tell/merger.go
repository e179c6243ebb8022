package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"time"

	"cartwheel/harness/report/progress"
	"cartwheel/internal/screen"
	"cartwheel/workloads/spec/mark"
)

// silenceMax is the longest time without output.
const silenceMax = 10 * time.Second

var (
	// runLinePattern matches a line about a run, as package spec writes it. Ginkgo indents it.
	runLinePattern = regexp.MustCompile(`^ *([\w./-]+) +([|~]) (.*)$`)
	// stepLinePattern matches what Ginkgo prints for a call of By.
	stepLinePattern = regexp.MustCompile(`^ *STEP: (.*) @ `)
	// verdictLinePattern matches the last event of a run.
	verdictLinePattern = regexp.MustCompile(`^(VALID|INVALID|UNKNOWN|EXPECTED FAILURE): `)
	// failurePattern matches those verdicts that may fail a spec.
	failurePattern = regexp.MustCompile(`^(INVALID|UNKNOWN): `)
)

// A specOutput holds the output of one spec until its outcome is known.
type specOutput struct {
	title        string
	group        specGroup
	name         string   // of its run, once that is known
	cause, needs string   // see [mark.Cause] and [mark.Needs]
	skipMessage  string   // see [mark.Skipped]
	failure      []string // why the spec failed, as the suite reported it
	otherLines   []string // shown if the spec fails without such a report, for example by a panic
	row          tableRow // of its last run; nil if it has none
	isSimulated  bool
	skipped      bool
	hasVerdict   bool // a run of the spec has ended
}

// An outputMerger shows the output of specs that run at the same time. It is safe for concurrent
// use.
type outputMerger struct {
	display *progress.Display
	now     func() time.Time
	began   time.Time

	mu          sync.Mutex
	printedAt   time.Time       // when the last line was shown
	status      string          // the latest event or progress of any run
	statusSince time.Time       // when status was set
	warnings    map[string]bool // every run repeats them, but they are shown once

	header                 tableRow // the longest table header of all suites
	rows                   []tableRow
	expected               []spec
	ended, failures, skips []*specOutput
	passed                 int
}

func newOutputMerger(s *screen.Screen, now func() time.Time) *outputMerger {
	return &outputMerger{
		display: progress.NewDisplay(s, now), now: now, began: now(), printedAt: now(), statusSince: now(),
		status: "linking the tests", header: parseHeader(mark.Head), warnings: make(map[string]bool),
	}
}

// startStatusTicker calls printStatusIfSilent once a second, until stop is called.
func (m *outputMerger) startStatusTicker() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var ticking sync.WaitGroup
	ticking.Go(func() {
		for ticks := time.Tick(time.Second); ; m.printStatusIfSilent() {
			select {
			case <-ticks:
			case <-ctx.Done():
				return
			}
		}
	})
	return func() { cancel(); ticking.Wait() }
}

// printStatusIfSilent prints the latest status if nothing else was printed for a while.
func (m *outputMerger) printStatusIfSilent() {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch age := m.now().Sub(m.statusSince); {
	case m.now().Sub(m.printedAt) < silenceMax:
	case age < silenceMax:
		m.print(m.status)
	default:
		m.print(fmt.Sprintf("%s: %v so far", m.status, age.Round(time.Second)))
	}
}

func (m *outputMerger) print(line string) {
	m.printedAt = m.now()
	fmt.Fprintln(m.display, line)
}

// notef prints a line that is about no single run.
func (m *outputMerger) notef(format string, args ...any) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.print(fmt.Sprintf(format, args...))
}

// addExpectedSpecs adds to the specs that should run.
func (m *outputMerger) addExpectedSpecs(specs []spec) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.expected = append(m.expected, specs...)
}

// handleLine handles a line of a spec's output.
func (m *outputMerger) handleLine(o *specOutput, line string) {
	m.mu.Lock()
	defer m.mu.Unlock()

	switch parts := runLinePattern.FindStringSubmatch(line); {
	case parts != nil && parts[2] == mark.Progress:
		m.status, m.statusSince = fmt.Sprintf("%-20s  %s", parts[1], parts[3]), m.now()
		if m.display.Status(parts[1], "", m.status) {
			m.printedAt = m.now()
		}
	case parts != nil:
		o.name, o.hasVerdict = parts[1], o.hasVerdict || verdictLinePattern.MatchString(parts[3])
		m.handleEvent(o.name, parts[3])
	case stepLinePattern.MatchString(line):
		m.handleEvent(o.name, "step: "+stepLinePattern.FindStringSubmatch(line)[1])
	case strings.HasPrefix(line, mark.Cause):
		o.cause = line[len(mark.Cause):]
	case strings.HasPrefix(line, mark.Needs):
		o.needs = line[len(mark.Needs):]
	case strings.HasPrefix(line, mark.Skipped):
		o.skipMessage = line[len(mark.Skipped):]
	case strings.HasPrefix(line, mark.Failed):
		o.failure = append(o.failure, strings.TrimPrefix(line[len(mark.Failed):], " "))
	case line == mark.Head || line == mark.HeadOfStores:
		if head := parseHeader(line); len(head) > len(m.header) {
			m.header = head
		}
	case strings.HasPrefix(line, mark.Row+" "):
		o.row = parseRow(line)
		m.rows = append(m.rows, o.row)
	default:
		o.skipped = o.skipped || strings.HasPrefix(line, "Ran 0 of ") // Ginkgo's summary
		o.otherLines = append(o.otherLines, line)
	}
}

func (m *outputMerger) handleEvent(run, text string) {
	if strings.HasPrefix(text, "!!!") {
		if !m.warnings[text] {
			m.warnings[text] = true
			m.print(text)
		}
		return
	}
	if strings.HasPrefix(text, "report: ") {
		return // the page of the job links to it
	}

	m.status, m.statusSince = fmt.Sprintf("%-20s  %s", run, text), m.now()
	if verdictLinePattern.MatchString(text) {
		m.status = "waiting for the next run"
		m.display.Status(run, "")
	}
	// A simulated run is over in a moment, and the line of its group says that it has passed.
	if strings.HasPrefix(run, mark.SimulatedPrefix) && !failurePattern.MatchString(text) {
		return
	}
	m.print(fmt.Sprintf("%-20s  %s", run, text))
}

// recordExit records the outcome of a spec. err is that of its process.
func (m *outputMerger) recordExit(o *specOutput, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.ended = append(m.ended, o)
	defer m.printGroupIfEnded(o)

	if err == nil && o.skipped && o.hasVerdict {
		err = errors.New("the spec was skipped after its run had begun")
	}
	if err == nil {
		if o.skipped {
			m.skips = append(m.skips, o)
		} else {
			m.passed++
		}
		return
	}

	if len(o.failure) == 0 {
		m.print(strings.Join(o.otherLines, "\n"))
		o.failure = []string{"", fmt.Sprintf("FAILED: %s: %v", o.title, err)}
	}
	m.failures = append(m.failures, o)
}
