package report

import (
	"errors"
	"fmt"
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
// anomaly. For a folder that the user has chosen, see [Folder].
func Write(dir string, res harness.Result, h *batch.History) error {
	return writeFiles(dir, res, h, "")
}

// writeFiles is [Write] with the checksum of the folder's history, if that history is a copy.
func writeFiles(dir string, res harness.Result, h *batch.History, historyCopy string) error {
	lines, err := trace.Load(dir)
	if err != nil {
		return fmt.Errorf("report of %s: %w", res.Plan.Suite, err)
	}

	a := newAnalysis(res, h)
	p, err := newPage(a, lines)
	if err != nil {
		return fmt.Errorf("report of %s: %w", res.Plan.Suite, err)
	}

	p.HistoryCopy = historyCopy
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

func writeFileAtomically(path string, data []byte) error {
	if err := renameio.WriteFile(path, data, 0o644, renameio.WithTempDir(filepath.Dir(path))); err != nil {
		return fmt.Errorf("save report: %w", err)
	}
	return nil
}
