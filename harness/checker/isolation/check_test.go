package isolation

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"cartwheel/harness"
	"cartwheel/harness/finding"
	"cartwheel/harness/history/txn"
)

// parse reads a transaction from each line: its outcome, when it began and ended, optionally
// its process, and its micro-operations.
func parse(t *testing.T, text string) (h []harness.Op) {
	for line := range strings.Lines(text) {
		var kind harness.Kind
		var begin, end time.Duration
		head, steps, _ := strings.Cut(line, ":")
		if _, err := fmt.Sscan(head, &kind, &begin, &end); err != nil {
			t.Fatalf("%q: %v", line, err)
		}

		var all []string
		for step := range strings.SplitSeq(steps, ";") {
			f := strings.Fields(step)
			all = append(all, fmt.Sprintf("[%q,%q,%s]", f[0], f[1], strings.Join(f[2:], ",")))
		}

		args := []byte("[" + strings.Join(all, ",") + "]")
		inv := harness.Op{
			Index: len(h), Process: len(h) / 2, Time: begin, Kind: harness.Invoke, F: txn.Txn,
			Args: args,
		}
		if _, process, named := strings.Cut(head, " p"); named {
			if _, err := fmt.Sscan(process, &inv.Process); err != nil {
				t.Fatalf("%q: %v", line, err)
			}
		}

		done := inv
		done.Index, done.Time, done.Kind, done.Result = inv.Index+1, end, kind, args
		h = append(h, inv, done)
	}
	return h
}

func TestScripts(t *testing.T) {
	const script = "testdata/anomalies.txt"
	datadriven.RunTest(t, script, func(t *testing.T, d *datadriven.TestData) string {
		o := Options{Model: harness.ConsistencyModel(d.CmdArgs[0].Key), Registers: d.Cmd == "registers"}
		f := Checker(o).Check(t.Context(), parse(t, d.Input))
		out := fmt.Sprintf("%s: %s\n", f.Verdict, f.Summary)
		for _, a := range f.Anomalies {
			out = strings.Replace(out, ": "+a.Story[0], "", 1)
			out += a.Kind + ": " + strings.Join(a.Story, "\n  ") + "\n"
		}
		return out
	})
}

// Fifty transactions read from each other in a ring, and one more read closes a cycle of three.
func TestShortestCycleOfAComponentIsReported(t *testing.T) {
	const n = 50
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, "ok 0 1: append k%d 1; r k%d [1]", i, (i+n-1)%n)
		if i == 30 {
			text.WriteString("; r k32 [1]")
		}
		text.WriteString("\n")
	}
	f := Checker(Options{Model: harness.ReadCommitted}).Check(t.Context(), parse(t, text.String()))
	if len(f.Anomalies) != 1 || f.Anomalies[0].Kind != G1c || len(f.Anomalies[0].Cycle) != 3 {
		t.Errorf("got %+v, want one G1c cycle of 3 transactions", f.Anomalies)
	}
}

// Every transaction misses the append of every other one.
func TestGraphStaysLinearIfAllWritesAreLost(t *testing.T) {
	const n = 2000
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, "ok %d %d: r x null; append x %d\n", 2*i, 2*i+1, i)
	}

	a := &analysis{Model: harness.Serializable}
	if err := a.loadTransactions(parse(t, text.String())); err != nil {
		t.Fatal(err)
	}

	a.checkReads(finding.Collect(finding.Terms{}))
	d := a.buildGraph(models[0])
	if cycles := d.findCycles(t.Context(), modelsToDecide(models[0])); len(d.edges) > 10*n || len(cycles[0]) != 2 {
		t.Errorf("%d edges for %d transactions, with the cycles %v", len(d.edges), n, cycles)
	}
}

func TestCancelledCheckIsUnknown(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	h := parse(t, "ok 0 1: r x null; append y 1\nok 0 1: r y null; append x 1")
	f := Checker(Options{Model: harness.Serializable}).Check(ctx, h)
	if f.Verdict != harness.Unknown {
		t.Errorf("got %s: %s, want unknown", f.Verdict, f.Summary)
	}
}

func FuzzResult(f *testing.F) {
	f.Add(`[["r","x",[1,2]],["append","x",3]]`, `[["append","x",1],["append","x",2]]`, false)
	f.Add(`[["r",1,"a"],["w",1,{"b":2}]]`, `[["w",1,"a"],["r",1,null]]`, true)
	f.Fuzz(func(t *testing.T, first, second string, registers bool) {
		h := parse(t, "ok 0 1: r x null\nok 2 3: r x null")
		h[1].Result, h[3].Result = []byte(first), []byte(second)
		h[0].Args, h[2].Args = h[1].Result, h[3].Result
		o := Options{Model: harness.StrictSerializable, Registers: registers}
		f := Checker(o).Check(t.Context(), h)
		if f.Verdict == harness.Invalid && len(f.Anomalies) == 0 {
			t.Errorf("invalid without an anomaly: %s", f.Summary)
		}
	})
}
