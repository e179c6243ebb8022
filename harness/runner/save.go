package runner

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/google/renameio/v2"

	"cartwheel/harness"
	"cartwheel/harness/runner/monitor"
	"cartwheel/harness/verdict/junit"
	"cartwheel/internal/output"
)

// Files in a run's folder. docs/reference/RUN-FILES.md explains them.
const (
	historyFile  = "history.jsonl"
	scheduleFile = "schedule.json"
	verdictFile  = "verdict.json"
	junitFile    = "junit.xml"
	stacksFile   = "goroutines.txt"
	logsDir      = "logs"
	dataDir      = "data"
)

// createRunDir makes the folder <stamp>-<suite>-<seed> and points the link "latest" at it.
func createRunDir(root string, at time.Time, p harness.Plan) (string, error) {
	dir, err := output.NewFolder(root, at, fmt.Sprintf("%s-%d", sanitizeFileName(p.Suite), p.Seed))
	PointLatest(dir)
	return dir, err
}

// sanitizeFileName replaces characters that are not safe in a file name.
func sanitizeFileName(s string) string {
	return string(bytes.Map(func(r rune) rune {
		switch {
		case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9', r == '-', r == '_', r == '.':
			return r
		default:
			return '-'
		}
	}, []byte(s)))
}

// saveVerdict writes a result into its run's folder, for programs and for CI systems.
func saveVerdict(res harness.Result) error {
	var xml bytes.Buffer
	return errors.Join(
		saveJSON(filepath.Join(res.Dir, verdictFile), res),
		junit.WriteRun(&xml, res),
		saveFile(filepath.Join(res.Dir, junitFile), xml.Bytes()),
	)
}

// saveJSON writes a JSON file atomically.
func saveJSON(path string, v any) error {
	var buf bytes.Buffer
	enc := json.NewEncoder(&buf)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	if err := enc.Encode(v); err != nil {
		return fmt.Errorf("encode %s: %w", filepath.Base(path), err)
	}
	return saveFile(path, buf.Bytes())
}

func saveFile(path string, data []byte) error {
	if err := renameio.WriteFile(path, data, 0o644, renameio.WithTempDir(filepath.Dir(path))); err != nil {
		return fmt.Errorf("save: %w", err)
	}
	return nil
}

// faultsOrEmpty returns an empty list instead of nil, because people edit the file.
func faultsOrEmpty(fs []harness.Fault) []harness.Fault {
	if fs == nil {
		return []harness.Fault{}
	}
	return fs
}

// saveLogs saves the logs that no monitor has saved. A missing log is reported, but does not change
// the verdict.
func (r *runState) saveLogs(ctx context.Context) {
	fetcher, ok := r.opts.Cluster.(harness.LogFetcher)
	if !ok {
		return
	}

	dir := filepath.Join(r.recording.Dir, logsDir)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		r.opts.Logger.Warn("logs were not kept", "err", err)
		return
	}

	for _, n := range r.allClientNodes() {
		path := filepath.Join(dir, sanitizeFileName(string(n))+".log")
		if _, err := os.Stat(path); err == nil {
			continue
		}
		var err error
		if harness.Simulated(r.recording.Plan.Backend) {
			if err = saveNodeOutput(ctx, fetcher.Logs, n, path); err == nil {
				err = monitor.WriteLineTimesForSimLog(path, *r.epoch.Load())
			}
		} else {
			err = saveNodeOutput(ctx, func(ctx context.Context, n harness.NodeID, to io.Writer) error {
				var log strings.Builder
				fetchErr := fetcher.Logs(ctx, n, &log)
				_, err := io.WriteString(to, r.opts.Secrets.Mask(log.String()))
				return errors.Join(fetchErr, err)
			}, n, path)
		}
		if err != nil {
			r.opts.Logger.Warn("log was not kept", "node", n, "err", err)
		}
	}
}

// savePacketCaptures saves the recorded packets of all nodes, if any. Missing ones are reported,
// but do not change the verdict.
func (r *runState) savePacketCaptures(ctx context.Context) {
	capturer, ok := r.opts.Cluster.(harness.Capturer)
	if !ok || !capturer.Captures() {
		return
	}

	nodes := r.nodes
	if added, ok := r.opts.Cluster.(harness.Resizer); ok {
		nodes = slices.Concat(nodes, added.Spares())
	}

	for _, n := range nodes {
		path := filepath.Join(r.recording.Dir, sanitizeFileName(string(n))+harness.CaptureExt)
		if err := saveNodeOutput(ctx, capturer.Capture, n, path); err != nil {
			r.opts.Logger.Warn("packets were not kept", "node", n, "err", err)
			_ = os.Remove(path) // an incomplete file would look complete
		}
	}
}

// saveNodeOutput saves what write produces for a node, such as its log, to a file.
func saveNodeOutput(
	ctx context.Context, write func(context.Context, harness.NodeID, io.Writer) error, n harness.NodeID, path string,
) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	f, err := os.Create(path)
	if err != nil {
		return fmt.Errorf("create file: %w", err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	return write(ctx, n, f)
}
