package report

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2"

	"cartwheel/harness"
	"cartwheel/harness/trace"
)

// IndexFile is the page that Write makes in a run's folder.
const IndexFile = "index.html"

// historyFile is the run's history, in the same folder as the page.
const historyFile = "history.jsonl"

// Write writes index.html into a run's folder, along with the checkers' visualizations and the
// minimal history of each anomaly that has one. It replaces the files of an earlier report. The
// history may be empty. If the folder has a trace, the page shows the messages around the first
// anomaly.
func Write(dir string, res harness.Result, h []harness.Op) error {
	lines, err := trace.Load(dir)
	if err != nil {
		return fmt.Errorf("report of %s: %w", res.Plan.Suite, err)
	}
	p, err := newPage(res, h, lines)
	if err != nil {
		return fmt.Errorf("report of %s: %w", res.Plan.Suite, err)
	}
	for _, name := range []string{
		historyFile, "schedule.json", "verdict.json", "junit.xml",
		"trace.jsonl", "logs",
	} {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			p.Beside = append(p.Beside, name)
		}
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("report of %s: %w", res.Plan.Suite, err)
	}
	for _, e := range entries {
		p.About = p.About || e.Name() == storeFile
		if filepath.Ext(e.Name()) == harness.CaptureExt {
			p.Beside = append(p.Beside, e.Name())
		}
	}
	var logsErr error
	p.Logs, logsErr = writeLogs(dir, res, h)
	logsErr = errors.Join(logsErr, p.addExcerpts(dir, res, h))
	p.Data = archives(dir)
	page, err := fill("page.html", p)
	if err != nil {
		return fmt.Errorf("report of %s: %w", res.Plan.Suite, err)
	}
	errs := []error{replace(filepath.Join(dir, IndexFile), page), writeCores(dir, res, h), logsErr}
	for _, pic := range p.Pictures {
		errs = append(errs, replace(filepath.Join(dir, pic.File), pic.data))
	}
	return errors.Join(errs...)
}

// WriteFor writes the report of an imported history into dir, which it creates if needed. It also
// saves the history in our format.
func WriteFor(dir string, res harness.Result, h []harness.Op) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("save report: %w", err)
	}
	b, err := linesOf(h, func(harness.Op) bool { return true })
	if err != nil {
		return err
	}
	if err := replace(filepath.Join(dir, historyFile), b); err != nil {
		return err
	}
	return Write(dir, res, h)
}

// replace writes a file atomically.
func replace(path string, data []byte) error {
	if err := renameio.WriteFile(path, data, 0o644, renameio.WithTempDir(filepath.Dir(path))); err != nil {
		return fmt.Errorf("save report: %w", err)
	}
	return nil
}
