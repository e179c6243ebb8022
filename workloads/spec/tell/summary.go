package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"cartwheel/harness/report"
)

// finish prints why specs failed and the summary, and writes the page of the job into the results
// folder. It returns the error that has stopped the job, joined with [outputMerger.specsError].
func (m *outputMerger) finish(command, results string, stopErr error) error {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.display.Close()
	err := errors.Join(stopErr, m.specsError())
	sortRows(m.rows)
	updateLatestLink(m.rows)

	// Only the table has the settings of third-party stores.
	if len(m.rows) > 0 && (err != nil || len(m.header) > cellsMin) {
		m.print("\n" + formatTable(m.header, m.rows))
	}

	job := report.Job{
		Command: command, Ended: time.Now(), Passed: err == nil, Summary: m.summarize(err == nil),
		Failures: describeFailures(m.failures, results), Groups: describeSpecs(m.expected, m.ended, results),
	}
	for _, f := range job.Failures {
		m.print("\n" + strings.Join(f.Lines, "\n"))
	}
	m.print("\n" + strings.Join(job.Summary, "\n"))

	if stopErr != nil {
		job.Failures = append(job.Failures, report.JobFailure{Lines: []string{"The job was stopped", stopErr.Error()}})
	}
	if writeErr := report.WriteJob(results, job); writeErr != nil {
		return errors.Join(err, writeErr)
	}

	m.print("Open the report:      " + relativePath(filepath.Join(results, report.IndexFile)))
	if err == nil {
		m.print("Test your own store:  make install, then in its repository: cartwheel init")
	}
	return err
}

// specsError returns an error if a spec has failed, or if no run has been checked.
func (m *outputMerger) specsError() error {
	switch {
	case len(m.failures) > 0:
		return fmt.Errorf("%d of %d specs failed", len(m.failures), len(m.expected))
	case m.passed == 0 && len(m.skips) > 0:
		return errors.New("nothing was tested, because every selected spec was skipped")
	case m.passed == 0:
		return errors.New("nothing was tested")
	case len(m.rows) == 0:
		return errors.New("nothing was tested, because no spec has started a run")
	}
	return nil
}

func (m *outputMerger) summarize(hasPassed bool) []string {
	took := m.now().Sub(m.began).Round(time.Second)
	lines := append([]string{fmt.Sprintf("Ran %d of %d specs in %v: %d passed, %d failed.",
		m.passed+len(m.failures), len(m.expected), took, m.passed, len(m.failures))}, formatSkips(m.skips)...)

	if hasPassed {
		lines = append(lines, summarizeRuns(m.rows))
	}
	if len(m.warnings) > 0 {
		lines = append(lines, "The runs were simulated, because no Docker Engine answered.")
	}
	return lines
}
