package main

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"time"

	"cartwheel/harness/screen"
	"cartwheel/internal/report/progress"
	"cartwheel/workloads/spec/mark"
)

// silenceMax is the longest time without output.
const silenceMax = 10 * time.Second

var (
	// runLine matches a line about a run, as package spec writes it. Ginkgo indents it.
	runLine = regexp.MustCompile(`^ *([\w.-]+) +([|~]) (.*)$`)
	// verdict matches the last event of a run.
	verdict = regexp.MustCompile(`^(VALID|INVALID|UNKNOWN|EXPECTED FAILURE): `)
)

// A process holds the output of one spec until its outcome is known.
type process struct {
	title   string
	failure []string // why the spec failed, as the suite reported it
	other   []string // shown if the spec fails without such a report, for example by a panic
	skipped bool
}

// A merger shows the output of specs that run at the same time. It is safe for concurrent use.
type merger struct {
	display *progress.Display
	now     func() time.Time
	began   time.Time

	mu       sync.Mutex
	printed  time.Time       // when the last line was shown
	status   string          // the latest event or progress of any run
	since    time.Time       // when status was set
	warnings map[string]bool // every run repeats them, but they are shown once

	head                  row // the longest table header of all suites
	rows                  []row
	failures              []string
	specs, passed, failed int
}

func newMerger(s *screen.Screen, now func() time.Time) *merger {
	return &merger{
		display: progress.NewDisplay(s, now), now: now, began: now(), printed: now(), since: now(),
		status: "linking the tests", head: headOf(mark.Head), warnings: make(map[string]bool),
	}
}

// reportSilence calls tick once a second, until stop is called.
func (m *merger) reportSilence() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var ticking sync.WaitGroup
	ticking.Go(func() {
		for ticks := time.Tick(time.Second); ; m.tick() {
			select {
			case <-ticks:
			case <-ctx.Done():
				return
			}
		}
	})
	return func() { cancel(); ticking.Wait() }
}

// tick prints the latest status if nothing else was printed for a while.
func (m *merger) tick() {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch age := m.now().Sub(m.since); {
	case m.now().Sub(m.printed) < silenceMax:
	case age < silenceMax:
		m.print(m.status)
	default:
		m.print(fmt.Sprintf("%s: %v so far", m.status, age.Round(time.Second)))
	}
}

func (m *merger) print(line string) {
	m.printed = m.now()
	fmt.Fprintln(m.display, line)
}

// expect adds to the number of specs that should run.
func (m *merger) expect(specs int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.specs += specs
}

// line handles a line of a spec's output.
func (m *merger) line(p *process, line string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch parts := runLine.FindStringSubmatch(line); {
	case parts != nil && parts[2] == mark.Progress:
		m.status, m.since = fmt.Sprintf("%-18s  %s", parts[1], parts[3]), m.now()
		if m.display.Status(parts[1], "", m.status) {
			m.printed = m.now()
		}
	case parts != nil:
		m.event(parts[1], parts[3])
	case strings.HasPrefix(line, mark.Failed):
		p.failure = append(p.failure, strings.TrimPrefix(line[len(mark.Failed):], " "))
	case line == mark.Head || line == mark.HeadOfStores:
		if head := headOf(line); len(head) > len(m.head) {
			m.head = head
		}
	case strings.HasPrefix(line, mark.Row+" "):
		m.rows = append(m.rows, rowOf(line))
	default:
		p.skipped = p.skipped || strings.HasPrefix(line, "Ran 0 of ") // Ginkgo's summary
		p.other = append(p.other, line)
	}
}

func (m *merger) event(run, text string) {
	if strings.HasPrefix(text, "!!!") {
		if !m.warnings[text] {
			m.warnings[text] = true
			m.print(text)
		}
		return
	}
	if strings.HasPrefix(text, "report: ") {
		return // the table shows it
	}
	m.status, m.since = fmt.Sprintf("%-18s  %s", run, text), m.now()
	if verdict.MatchString(text) {
		m.status = "waiting for the next run"
		m.display.Status(run, "")
	}
	m.print(fmt.Sprintf("%-18s  %s", run, text))
}

// exited records the outcome of a spec. err is that of its process.
func (m *merger) exited(p *process, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err == nil {
		if !p.skipped {
			m.passed++
		}
		return
	}
	m.failed++
	if len(p.failure) == 0 {
		m.print(strings.Join(p.other, "\n"))
		p.failure = []string{"", fmt.Sprintf("FAILED: %s: %v", p.title, err)}
	}
	m.failures = append(m.failures, p.failure...)
}

// end prints the table, why specs failed, and the summary. It returns an error if a spec failed.
func (m *merger) end() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.display.Close()
	if len(m.rows) > 0 {
		m.print("\n" + table(m.head, m.rows))
	}
	for _, line := range m.failures {
		m.print(line)
	}
	m.print(fmt.Sprintf("\nRan %d of %d specs in %v: %d passed, %d failed.", m.passed+m.failed,
		m.specs, m.now().Sub(m.began).Round(time.Second), m.passed, m.failed))
	success := m.passed > 0 && m.failed == 0
	if success {
		m.print(conclusion(m.rows))
	}
	if len(m.warnings) > 0 {
		m.print("The runs were simulated, because no Docker Engine answered.")
	}
	if report := pointLatest(m.rows); report != "" {
		m.print("Open the report:      " + report)
	}
	if success {
		m.print("Test your own store:  make install, then in its repository: cartwheel init")
	}
	if m.failed > 0 {
		return fmt.Errorf("%d of %d specs failed", m.failed, m.specs)
	}
	return nil
}
