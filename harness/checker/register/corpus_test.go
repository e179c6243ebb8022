package register

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
)

// corpusDir returns the folder of histories with known verdicts in Porcupine's module.
func corpusDir(t testing.TB) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", "list", "-m", "-f", "{{.Dir}}",
		"github.com/anishathalye/porcupine").Output()
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(strings.TrimSpace(string(out)), "test_data")
}

// parseEtcdLog parses a log of Jepsen's etcd test. Each line has a process, a type, a function, and
// a value or an error.
func parseEtcdLog(t testing.TB, name string) (h []harness.Op) {
	t.Helper()
	f, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }() // it is only read

	open := map[int]harness.Op{}
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		line, ok := strings.CutPrefix(lines.Text(), "INFO  jepsen.util - ")
		var process int
		field := strings.Fields(line)
		if n, err := fmt.Sscan(field[0], &process); !ok || n != 1 || err != nil || len(field) < 4 {
			continue
		}

		op := harness.Op{
			Process: process, Kind: harness.Kind(field[1][1:]),
			Time: time.Duration(len(h)), Index: len(h),
		}

		value := strings.Join(field[3:], " ")
		if op.Kind == harness.Invoke {
			switch field[2] {
			case ":read":
				op.F = harness.Get
			case ":write":
				op.F, op.Value = harness.Put, value
			case ":cas":
				op.F = harness.CAS
				if _, err := fmt.Sscanf(value, "[%s %s", &op.Element, &op.Value); err != nil {
					t.Fatalf("%q: %v", value, err)
				}
				op.Value = strings.TrimSuffix(op.Value, "]")
			}
			open[process] = op
			h = append(h, op)
			continue
		}

		inv := open[process]
		op.F, op.Value, op.Element = inv.F, inv.Value, inv.Element
		switch {
		case op.Kind == harness.OK && op.F == harness.Get && value != "nil":
			op.Siblings = []harness.Sibling{{Value: value}}
		case value == ":timed-out":
			op.Error = value
		}
		h = append(h, op)
	}
	return h
}

// The verdicts are those of the module's own tests: of 102 runs against etcd, 23 are
// linearizable. (The log 095 is of a run that failed to start.)
func TestKnownVerdictsOfTheEtcdCorpus(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(corpusDir(t), "jepsen", "etcd_*.log"))
	if err != nil || len(files) != 103 {
		t.Fatalf("%d logs, %v; want 103 logs", len(files), err)
	}

	counts := map[harness.Verdict]int{}
	for _, name := range files {
		if strings.HasSuffix(name, "_095.log") {
			continue
		}
		f := Register().Check(t.Context(), parseEtcdLog(t, name))
		counts[f.Verdict]++
		for _, a := range f.Anomalies {
			if len(a.Story) == 0 || len(a.Ops) < 2 || len(a.Ops) > 48 { // an operation has up to two lines
				t.Errorf("%s: got %q and %d lines of evidence; want a story and 2 to 48 lines",
					filepath.Base(name), a.Story, len(a.Ops))
			}
		}
	}

	if counts[harness.Valid] != 23 || counts[harness.Invalid] != 79 {
		t.Errorf("got %v, want 23 linearizable and 79 not", counts)
	}
}
