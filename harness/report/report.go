package report

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/trace"
)

// IndexFile is the page that Write makes in a run's folder.
const IndexFile = "index.html"

// historyFile is the run's history, in the same folder as the page.
const historyFile = "history.jsonl"

// Write writes index.html into a run's folder, along with the checkers' visualizations and the
// minimal history of each anomaly that has one. It replaces the files of an earlier report. The
// history may be empty. If the folder has a trace, the page shows the messages around the first
// anomaly.
func Write(dir string, res harness.Result, h *batch.History) error {
	lines, err := trace.Load(dir)
	if err != nil {
		return fmt.Errorf("report of %s: %w", res.Plan.Suite, err)
	}

	a := newAnalysis(res, h)
	p, err := newPage(a, lines)
	if err != nil {
		return fmt.Errorf("report of %s: %w", res.Plan.Suite, err)
	}

	for _, name := range []string{
		historyFile, "schedule.json", "verdict.json", "junit.xml",
		"trace.jsonl", "logs",
	} {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			p.OtherFiles = append(p.OtherFiles, name)
		}
	}

	entries, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("report of %s: %w", res.Plan.Suite, err)
	}

	for _, e := range entries {
		p.About = p.About || e.Name() == storePageFile
		if filepath.Ext(e.Name()) == harness.CaptureExt {
			p.OtherFiles = append(p.OtherFiles, e.Name())
		}
	}

	var logsErr error
	p.Logs, logsErr = writeLogsPage(dir, res, a.ops)
	logsErr = errors.Join(logsErr, p.addLogExcerpts(dir, a))
	p.Data = dataArchives(dir)
	page, err := RenderPage(templateFiles, "page.html", p)
	if err != nil {
		return fmt.Errorf("report of %s: %w", res.Plan.Suite, err)
	}

	errs := []error{
		writeFileAtomically(filepath.Join(dir, IndexFile), page), writeCounterexamples(dir, res, a.ops), logsErr,
	}
	for _, pic := range p.Pictures {
		errs = append(errs, writeFileAtomically(filepath.Join(dir, pic.File), pic.data))
	}
	return errors.Join(errs...)
}

// WriteForImported writes the report of an imported history into dir, which it creates if needed.
// It also saves the history in our format.
func WriteForImported(dir string, res harness.Result, h []harness.Op) error {
	if err := saveHistory(dir, h); err != nil {
		return err
	}
	return Write(dir, res, batch.Of(h))
}

func saveHistory(dir string, h []harness.Op) error {
	return replaceHistoryFile(dir, func(w io.Writer) error {
		return writeLines(w, h, func(harness.Op) bool { return true })
	})
}

// replaceHistoryFile replaces the history in a folder atomically, and creates the folder if needed.
// A history may be large, so it is not collected in memory first.
func replaceHistoryFile(dir string, write func(io.Writer) error) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("save report: %w", err)
	}
	file, err := renameio.NewPendingFile(filepath.Join(dir, historyFile), renameio.WithTempDir(dir),
		renameio.WithPermissions(0o644))
	if err != nil {
		return fmt.Errorf("save report: %w", err)
	}
	defer func() { _ = file.Cleanup() }() // an earlier error matters more

	buffered := bufio.NewWriter(file)
	if err := cmp.Or(write(buffered), buffered.Flush()); err != nil {
		return fmt.Errorf("save report: %w", err)
	}
	return file.CloseAtomicallyReplace()
}

func writeFileAtomically(path string, data []byte) error {
	if err := renameio.WriteFile(path, data, 0o644, renameio.WithTempDir(filepath.Dir(path))); err != nil {
		return fmt.Errorf("save report: %w", err)
	}
	return nil
}

// CopyHistory copies a history file, or the one in a run's folder, into dir, which it creates if
// needed. h is what has been read from the file.
func CopyHistory(dir, path string, h *batch.History) error {
	if h.InMemory() { // path may be a pipe
		lines, _ := h.All()
		return saveHistory(dir, lines)
	}

	if info, err := os.Stat(path); err == nil && info.IsDir() {
		path = filepath.Join(path, historyFile)
	}
	from, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("save report: %w", err)
	}
	defer func() { _ = from.Close() }() // the file was only read

	return replaceHistoryFile(dir, func(w io.Writer) error {
		_, err := io.Copy(w, from)
		return err
	})
}
