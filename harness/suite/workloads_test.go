package suite

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"cartwheel/harness"
)

const workloadsFile = "../../docs/store/WORKLOADS.md"

var rewriteDocs = flag.Bool("rewrite", false, "regenerate the tables in docs/store/WORKLOADS.md and docs/dev/FAULTS.md")

const workloadsHead = `# Workloads

These are the workloads for the reference store. ` + "`--workload NAME`" + ` selects one.
A workload defines the operations of clients, the options of their requests, and the settings of the
nodes. You can vary and combine the names below:

- ` + "`cart.r1.w3.strict.blocking`" + ` overrides the quorums: R, W, ` +
	"`strict`" + ` or ` + "`sloppy`" + `, and read repair
  (` + "`async`" + `, ` + "`blocking`" + `, ` + "`none`" + ` or ` +
	"`sampled`" + `). Each part is optional. The checkers stay the same.
- ` + "`cart-deleted+session.r2`" + ` runs several workloads concurrently, each with its own keys and
  checkers. The nodes get the settings of all of them. Workloads without anti-entropy, and
  ` + "`session-library`" + `, can be combined only with workloads that have the same settings.

` + "`sim --workload all`" +
	` [picks such combinations at random](../dev/SIMULATION.md#what-a-seed-draws). The tables are generated from
the code (` + "`make golden`" + `). Start with these six:

## All workloads

A workload marked **expected failure** checks a guarantee that the store does not give in that
configuration. Its run must be invalid, which tests the checkers. If a required event could have
occurred under a run's faults and did not, the run is ` + "`unknown`" + `. Third-party stores have
[workloads of their own](../reference/CHECKS.md#workloads).

| workload | description | requests | node settings | required events |
| --- | --- | --- | --- | --- |
`

// docs/store/WORKLOADS.md must match the workloads; -rewrite regenerates it.
func TestGoldenWorkloads(t *testing.T) {
	var b strings.Builder
	first, all, _ := strings.Cut(workloadsHead, "## All workloads")
	b.WriteString(first + "| workload | question |\n| --- | --- |\n")
	for _, q := range Questions() {
		if _, err := Workload(q.Workload); err != nil {
			t.Error(err)
		}
		fmt.Fprintf(&b, "| `%s` | %s |\n", q.Workload, q.Asks)
	}

	b.WriteString("\n## All workloads" + all)
	for _, name := range Workloads() {
		w, err := Workload(name)
		if err != nil {
			t.Fatal(err)
		}
		if w.Name != name || w.Doc == "" {
			t.Errorf("%s calls itself %q: %q; want the same name and a description", name, w.Name, w.Doc)
		}
		title := "`" + name + "`"
		if w.Control {
			title += " **expected failure**"
		}
		var events []string
		for _, e := range w.Events {
			events = append(events, e.Name)
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s | %s |\n",
			title, w.Doc, describeRequestOptions(w), describeNodeSettings(w.Store), strings.Join(events, "; "))
	}

	const byHand = "\n## Writing a workload"
	text, err := os.ReadFile(workloadsFile)
	_, rest, _ := strings.Cut(string(text), byHand)
	b.WriteString(byHand + rest)
	if *rewriteDocs {
		if err := os.WriteFile(workloadsFile, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if err != nil || string(text) != b.String() {
		t.Errorf("%s is not what the workloads say (%v): run 'make golden' and read the diff", workloadsFile, err)
	}
}

// describeRequestOptions describes a workload's request options. Options that it does not set come
// from the key's bucket.
func describeRequestOptions(w harness.Workload) string {
	var words []string
	if w.Read.R > 0 || w.Write.W > 0 {
		words = append(words, fmt.Sprintf("R=%d W=%d", w.Read.R, w.Write.W))
	}

	switch {
	case w.Read.Strict && w.Write.Strict:
		words = append(words, "strict")
	case w.Read.R > 0:
		words = append(words, "sloppy")
	}

	if w.Read.Repair != "" {
		words = append(words, "repair "+w.Read.Repair)
	}
	if w.Write.Durability != "" {
		words = append(words, "durability "+w.Write.Durability)
	}
	if w.Write.Attempts > 1 {
		words = append(words, fmt.Sprintf("%d attempts", w.Write.Attempts))
	}
	if len(words) == 0 {
		return "by the bucket"
	}
	return strings.Join(words, ", ")
}

// describeNodeSettings describes a workload's non-default node settings.
func describeNodeSettings(o harness.StoreOptions) string {
	var words []string
	if o.NoAntiEntropy {
		words = append(words, "no anti-entropy")
	}
	if o.HintBytes > 0 {
		words = append(words, fmt.Sprintf("room for %d B of hints", o.HintBytes))
	}

	if o.HintRate > 0 {
		words = append(words, fmt.Sprintf("%d B of hints a second", o.HintRate))
	}
	if o.FlushAfter > 0 {
		words = append(words, fmt.Sprintf("flushes after %v", o.FlushAfter))
	}
	if o.TombstoneInterval > 0 {
		words = append(words, fmt.Sprintf("collects tombstones every %v", o.TombstoneInterval))
	}
	return strings.Join(words, ", ")
}
