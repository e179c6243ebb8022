package report

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"cartwheel/harness"
)

// counterexampleFile returns the file name of a core: a minimal history that still shows an
// anomaly.
func counterexampleFile(number int) string { return fmt.Sprintf("core-%d.jsonl", number) }

var counterexampleName = regexp.MustCompile(`^core-\d+\.jsonl$`)

// numberCounterexamples numbers the anomalies that have a core, across all findings, starting at 1.
func numberCounterexamples(res harness.Result) map[*harness.Anomaly]int {
	out := make(map[*harness.Anomaly]int)
	for _, f := range res.Findings {
		for i := range f.Anomalies {
			if a := &f.Anomalies[i]; len(a.Core) > 0 {
				out[a] = len(out) + 1
			}
		}
	}
	return out
}

// counterexampleLinesMax is the length of the longest core that reports show.
const counterexampleLinesMax = 40

// hasLongCounterexample reports whether the counterexample to show is the checker's own evidence. A
// core also has all that those operations depend on, such as every context up to a final value.
func hasLongCounterexample(an harness.Anomaly) bool {
	return len(an.Ops) > 0 && len(an.Core) > max(counterexampleLinesMax, len(an.Ops))
}

// writeCounterexamples writes the core files, replacing those of an earlier report.
func writeCounterexamples(dir string, res harness.Result, h []harness.Op) error {
	entries, err := os.ReadDir(dir)
	errs := []error{err}
	for _, e := range entries {
		if counterexampleName.MatchString(e.Name()) {
			errs = append(errs, os.Remove(filepath.Join(dir, e.Name())))
		}
	}
	for a, number := range numberCounterexamples(res) {
		var core bytes.Buffer
		err := writeLines(&core, h, func(op harness.Op) bool { return slices.Contains(a.Core, op.Index) })
		errs = append(errs, err, writeFileAtomically(filepath.Join(dir, counterexampleFile(number)), core.Bytes()))
	}
	return errors.Join(errs...)
}

// writeLines writes the operations that keep selects as JSON lines.
func writeLines(w io.Writer, h []harness.Op, keep func(harness.Op) bool) error {
	lines := json.NewEncoder(w)
	lines.SetEscapeHTML(false)
	for _, op := range h {
		if keep(op) {
			if err := lines.Encode(op); err != nil {
				return fmt.Errorf("write operation %d: %w", op.Index, err)
			}
		}
	}
	return nil
}
