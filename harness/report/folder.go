package report

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"github.com/google/renameio/v2"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/report/logs"
	"cartwheel/internal/output"
)

// The kinds of the files in a report.
var (
	reportKind  = PageKind("a report", `[^<]*: [^<]*, seed \d+`)
	logsKind    = PageKind("a page of logs", `Logs: [^<]*`)
	pictureKind = output.NewKind("a checker's picture", `(?s).{0,500}<title>Porcupine</title>`)
	historyKind = output.NewKind("a history that cartwheel has written",
		`\{"index":\d+,"time":-?\d+,"process":-?\d+,"kind":`)
)

var (
	pictureName = regexp.MustCompile(`^(porcupine|picture-\d+)\.html$`)

	// historyCopyTag is where page.html has the checksum of the history's copy. The checksum is
	// empty if the history beside the page is an original.
	historyCopyTag = regexp.MustCompile(`<meta name="history-copy" content="([0-9a-f]*)">`)
)

// A Folder is the place that a user has chosen for the report of an existing history.
type Folder struct {
	Dir string
	// History is the file that is checked, or the folder that has it.
	History string
	// Imported says that the history is from another tool, so the report needs a converted copy.
	Imported bool
}

// Check returns [output.ErrRefused] if the report would replace anything but the files of an
// earlier report, or if the folder belongs to another run.
func (f Folder) Check() error {
	entries, err := os.ReadDir(f.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return output.Refuse(f.Dir, "is not a folder that can be read")
	}

	_, err = os.Lstat(f.path("verdict.json"))
	isRun := err == nil
	if isRun && !output.IsSameFile(f.source(), f.path(historyFile)) {
		return output.Refuse(f.Dir, "is the folder of a run with another history")
	}

	if err := reportKind.Check(f.path(IndexFile)); err != nil {
		return err
	}
	page, _ := os.ReadFile(f.path(IndexFile)) // without a page, the folder has no earlier report

	for _, e := range entries {
		path := f.path(e.Name())
		var kind output.Kind
		switch name := e.Name(); {
		case name == historyFile && f.needsCopy(), counterexampleName.MatchString(name):
			kind = historyKind
		case pictureName.MatchString(name):
			kind = pictureKind
		case name == logs.PageFile:
			kind = logsKind
		default:
			continue
		}

		if output.IsSameFile(path, f.source()) {
			return output.Refuse(path, "is the history to check")
		}
		if err := kind.Check(path); err != nil {
			return err
		}
		if !isRun && len(page) == 0 || e.Name() == historyFile && !isCopyFor(page, path) {
			return output.Refuse(path, "is not part of an earlier report")
		}
	}
	return logs.CheckMergedParts(f.Dir)
}

// isCopyFor reports whether a history is the copy that was made for a page. The pages of earlier
// releases do not say, and their histories count as copies.
func isCopyFor(page []byte, history string) bool {
	tag := historyCopyTag.FindSubmatch(page)
	if tag == nil {
		return true
	}
	sum := sha256.New()
	return copyFile(sum, history) == nil && hex.EncodeToString(sum.Sum(nil)) == string(tag[1])
}

// Write writes the report as [Write] does, unless [Folder.Check] refuses. It creates the folder if
// needed, and copies the history into it. h is what has been read from the history.
func (f Folder) Write(res harness.Result, h *batch.History) error {
	if err := f.Check(); err != nil {
		return err
	}
	if !f.needsCopy() {
		return Write(f.Dir, res, h)
	}

	checksum, err := replaceHistoryFile(f.Dir, func(w io.Writer) error {
		if !h.InMemory() {
			return copyFile(w, f.source())
		}
		lines, _ := h.All() // the source may be a pipe
		return writeLines(w, lines, func(harness.Op) bool { return true })
	})
	if err != nil {
		return fmt.Errorf("save report: %w", err)
	}
	return writeFiles(f.Dir, res, h, checksum)
}

func (f Folder) path(name string) string { return filepath.Join(f.Dir, name) }

// source returns the file of the history that is checked.
func (f Folder) source() string {
	if info, err := os.Stat(f.History); err == nil && info.IsDir() {
		return filepath.Join(f.History, historyFile)
	}
	return f.History
}

// needsCopy reports whether the report gets a copy of the history. A history in our format that is
// in the folder already needs none.
func (f Folder) needsCopy() bool {
	return f.Imported || !output.IsSameFile(filepath.Dir(f.source()), f.Dir)
}

// replaceHistoryFile replaces the history in a folder atomically, and creates the folder if needed.
// A history may be large, so it is not collected in memory first.
func replaceHistoryFile(dir string, write func(io.Writer) error) (checksum string, err error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	file, err := renameio.NewPendingFile(filepath.Join(dir, historyFile), renameio.WithTempDir(dir),
		renameio.WithPermissions(0o644))
	if err != nil {
		return "", err
	}
	defer func() { _ = file.Cleanup() }() // an earlier error matters more

	sum := sha256.New()
	buffered := bufio.NewWriter(io.MultiWriter(file, sum))
	if err := cmp.Or(write(buffered), buffered.Flush()); err != nil {
		return "", err
	}
	return hex.EncodeToString(sum.Sum(nil)), file.CloseAtomicallyReplace()
}

func copyFile(w io.Writer, path string) error {
	from, err := os.Open(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(w, from)
	return errors.Join(err, from.Close())
}
