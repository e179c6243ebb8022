package suite

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"cartwheel/harness"
)

const workloadsFile = "../../docs/WORKLOADS.md"

var rewriteDocs = flag.Bool("rewrite", false, "write docs/WORKLOADS.md anew from the workloads")

const workloadsHead = `# Workloads

What clients do in a run. ` + "`--workload NAME`" + ` chooses one. A workload has three parts: what clients
do, what their requests ask for, and settings of the nodes. Each name below is one case, and you
can make others:

- ` + "`cart.r1.w3.strict.blocking`" + ` asks for other quorums: R, W, ` +
	"`strict`" + ` or ` + "`sloppy`" + `, and the repair
  (` + "`async`" + `, ` + "`blocking`" + `, ` + "`none`" + ` or ` +
	"`sampled`" + `). Each word is optional. The checkers stay the same.
- ` + "`cart-deleted+session.r2`" + ` plays several at the same time, each on keys of its own and judged by its
  own checkers. Nodes get the settings of all. Workloads without anti-entropy, and
  ` + "`session-library`" + `, run only with those that have equal settings.

` + "`sim --workload all`" + ` [draws such cases](HUNTS.md#what-a-seed-draws). The tables are generated from
the code (` + "`make golden`" + `). These six are where to begin:

## All workloads

**Broken** workloads ask for something that the store does not promise under these terms. They must
be found invalid, and so test the checkers. If an event in the last column could have happened under
a run's faults and did not, the run is ` + "`unknown`" + `. Other stores have
[workloads of their own](YOUR-STORE.md#what-clients-do).

| workload | what | requests | store | events that must be seen |
| --- | --- | --- | --- | --- |
`

// TestGoldenWorkloads holds docs/WORKLOADS.md to the workloads; -rewrite writes it.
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
			t.Errorf("%s calls itself %q: %q", name, w.Name, w.Doc)
		}
		title := "`" + name + "`"
		if w.Control {
			title += " **broken**"
		}
		var events []string
		for _, e := range w.Events {
			events = append(events, e.Name)
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s | %s |\n", title, w.Doc, terms(w), setUp(w.Store),
			strings.Join(events, "; "))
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
		t.Errorf("%s is not what the workloads say (%v): run 'make golden' and read the diff",
			workloadsFile, err)
	}
}

// terms are a workload's quorums; what is not said is up to the key's bucket.
func terms(w harness.Workload) string {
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

// setUp is how a workload wants the nodes, where that is not the default.
func setUp(o harness.StoreOptions) string {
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
