package report

import (
	"bytes"
	"encoding/xml"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"cartwheel/harness"
	"cartwheel/harness/dev/batchtest"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/verdict/evidence"
)

var keep = flag.String("keep", "", "folder to leave the fixture's report in, for looking at it")

// writeReport makes a report and returns its page.
func writeReport(t *testing.T, res harness.Result, h []harness.Op) (dir, html string) {
	t.Helper()
	dir = t.TempDir()
	if err := Write(dir, res, batch.Of(h)); err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(filepath.Join(dir, IndexFile))
	if err != nil {
		t.Fatal(err)
	}
	return dir, string(data)
}

func TestWriteBatchesWritesTheSamePageAsWrite(t *testing.T) {
	f := newFixture()
	_, want := writeReport(t, f.result(), f.lines)

	dir := t.TempDir()
	if err := Write(dir, f.result(), batchtest.Spill(t, f.lines, 1)); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(filepath.Join(dir, IndexFile))
	if diff := cmp.Diff(want, string(got)); err != nil || diff != "" {
		t.Errorf("got the error %v, and these differences (-want +got):\n%s", err, diff)
	}
}

func TestPageContainsAllSections(t *testing.T) {
	f := newFixture()
	res := f.result()
	dir, html := writeReport(t, res, f.lines)
	if *keep != "" {
		if err := Write(*keep, res, batch.Of(f.lines)); err != nil {
			t.Fatal(err)
		}
	}

	for name, want := range map[string]string{
		"verdict":             `<b class="verdict">invalid</b>`,
		"headline":            "An acknowledged write was lost",
		"further reason":      "The copies of 1 of 5 keys differ.",
		"story":               "the two writes are concurrent",
		"lanes":               `<svg class="lanes"`,
		"graph":               `<svg class="graph"`,
		"lost write in lanes": `class="call ok lost"`,
		"lost write in graph": `class="copies lost"`,
		"token's journey":     `class="token"`,
		"stand-in":            "for n1",
		"fault band":          `id="fault-f2"`,
		"failing probe":       "15.000 s: n2-&gt;n1 open: yes ✗",
		"value in full":       "v3 {milk flour}",
		"unseen event":        `<td>siblings were merged</td><td class="n bad">0</td>`,
		"one-way arrow":       "n2 ⇸ n1 n3",
		"both-way arrow":      "n1 n2 ⇹ n3 n4 n5",
		"differing copies":    `<td class="cell s1" title="n3: v3">B</td>`,
		"repeat":              "--nemesis partition,pause --time 30s --seed 4711",
		"latency table":       "p99.9",
		"embedded picture":    "srcdoc=\"&lt;!doctype html&gt;",
		"options":             "R=2, W=2",
	} {
		if !strings.Contains(html, want) {
			t.Errorf("%s: the page lacks %q", name, want)
		}
	}

	if n := strings.Count(html, `class="plot"`); n != 3 {
		t.Errorf("got %d plots, want 3", n)
	}

	picture, err := os.ReadFile(filepath.Join(dir, "porcupine.html"))
	if err != nil || !bytes.Contains(picture, []byte("drawn")) {
		t.Errorf("porcupine.html: got %q, %v, want the checker's picture", picture, err)
	}
}

// A link to an operation or a fault must lead somewhere on the page.
func TestLinksLeadSomewhere(t *testing.T) {
	f := newFixture()
	_, html := writeReport(t, f.result(), f.lines)
	links := regexp.MustCompile(`href="#([^"]+)"`).FindAllStringSubmatch(html, -1)
	if len(links) < 30 {
		t.Fatalf("got %d links within the page, want at least those of the proof", len(links))
	}
	for _, l := range links {
		if n := strings.Count(html, fmt.Sprintf(`id="%s"`, l[1])); n != 1 {
			t.Errorf("#%s: got %d targets, want 1", l[1], n)
		}
	}
}

// The page must work offline, and its drawings must be well-formed XML.
func TestPageIsSelfContained(t *testing.T) {
	f := newFixture()
	_, html := writeReport(t, f.result(), f.lines)
	outside := regexp.MustCompile(`(?:src|href)="(https?:)?//|@import|url\((?:["']?)https?:`)
	if got := outside.FindString(html); got != "" {
		t.Errorf("the page asks the network: %q", got)
	}

	for _, svg := range regexp.MustCompile(`(?s)<svg.*?</svg>`).FindAllString(html, -1) {
		d := xml.NewDecoder(strings.NewReader(svg))
		for {
			if _, err := d.Token(); err == io.EOF {
				break
			} else if err != nil {
				t.Fatalf("%v in %.300s", err, svg)
			}
		}
		if got := regexp.MustCompile(`#[0-9A-F]{6}\b`).FindString(svg); got != "" {
			t.Errorf("a plot has the fixed colour %s, which does not adapt to dark mode", got)
		}
	}
}

// Keys, values and errors come from a store under test: they are data, never markup.
func TestHostileTextIsShownAsText(t *testing.T) {
	const evil = `"><script>alert(1)</script>&`
	f := newFixture()
	res := f.result()
	for i := range f.lines {
		f.lines[i].Value += evil
		f.lines[i].Key += evil
		f.lines[i].Element += evil
		f.lines[i].Error += evil
		for j := range f.lines[i].Siblings {
			f.lines[i].Siblings[j].Value += evil
		}
	}

	for i := range res.Findings {
		for j := range res.Findings[i].Anomalies {
			res.Findings[i].Anomalies[j].Key += evil
			res.Findings[i].Anomalies[j].Story[0] += evil
		}
	}

	for i := range res.Faults {
		res.Faults[i].Fault.Name += evil
	}

	res.Reasons[0] += evil
	_, html := writeReport(t, res, f.lines)
	if i := strings.Index(html, "<script>alert"); i >= 0 {
		t.Errorf("markup got through: %q", html[max(0, i-200):i+40])
	}
	if n := strings.Count(html, "<script"); n != 2 { // the playback's data and its script
		t.Errorf("%d scripts, want 2", n)
	}
}

func TestIncompleteResultsStillHaveAPage(t *testing.T) {
	f := newFixture()
	dangling := f.result()
	dangling.Findings[1].Anomalies[0].Ops = []int{-1, 999_999}
	for _, c := range []struct {
		name string
		res  harness.Result
		h    []harness.Op
		want string
	}{
		{"nothing at all", harness.Result{Verdict: harness.Unknown}, nil, "Nothing can be said"},
		{"no history", f.result(), nil, "An acknowledged write was lost"},
		{"proof that is not in the history", dangling, f.lines[:40], "the two writes are concurrent"},
		{"an invocation only", harness.Result{
			Verdict: harness.Unknown,
			Reasons: []string{"killed"},
		}, f.lines[:1], "killed"},
		{
			"valid without reasons",
			harness.Result{Verdict: harness.Valid},
			f.lines,
			"Every check passed",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			if _, html := writeReport(t, c.res, c.h); !strings.Contains(html, c.want) {
				t.Errorf("the page lacks %q", c.want)
			}
		})
	}
}

// A summary may end with the first anomaly's explanation. The page must show that only once
// in its header, and once below.
func TestExplanationAppearsOnce(t *testing.T) {
	const story = "The milk was acknowledged and is gone."
	_, html := writeReport(t, harness.Result{
		Verdict: harness.Invalid, Reasons: []string{"lost-writes: 1 lost-write in 2 writes: " + story},
		Findings: []harness.Finding{{
			Checker: "lost-writes", Verdict: harness.Invalid,
			Summary:   "1 lost-write in 2 writes: " + story,
			Anomalies: []harness.Anomaly{{Kind: "lost-write", Key: "cart", Story: []string{story}}},
		}},
	}, nil)

	header, _, _ := strings.Cut(html, "</header>")
	if !strings.Contains(header, story) || strings.Count(html, story) != 1 {
		t.Errorf("got the story %d times, want it once, in the header", strings.Count(html, story))
	}
	if !strings.Contains(html, "<span>lost-writes: 1 lost-write in 2 writes</span>") {
		t.Error("the headline lacks what was found")
	}
}

func TestFindingsPrecedeTheTimelineAndAreGrouped(t *testing.T) {
	f := newFixture()
	res := f.result()
	stale := func(key string, faults ...string) harness.Anomaly {
		return harness.Anomaly{
			Kind: "stale-read", Key: key, Faults: append([]string{}, faults...),
			Story: []string{"A read of " + key + " was stale.", "Details of " + key + "."},
		}
	}

	res.Findings = []harness.Finding{{
		Checker: "steady", Verdict: harness.Invalid, Summary: "7 stale-read in 9 gets",
		Counts:    map[string]int{"stale-read": 7},
		Anomalies: []harness.Anomaly{stale("a", "f3"), stale("b")},
	}}

	evidence.AddTables(res, f.lines)
	var text strings.Builder
	if err := WriteText(&text, res); err != nil {
		t.Fatal(err)
	}

	_, html := writeReport(t, res, f.lines)
	for got, wants := range map[string][]string{
		text.String(): {
			"faults:", "session guarantees: 7 stale reads in 9 gets",
			"7 stale reads (stale-read), for example:", "A read of a was stale.",
			"f3 ", "a partition cut the links from n2 to n1, n3", "Details of a.", "A read of b was stale.",
		},
		html: {
			`href="#fault-f3"`, "Details of a.", `id="findings"`, "<h4>7 stale reads", `<details class="example" open>`,
			`<details class="example">`, "Details of b.", "5 more of this kind", `id="timeline"`,
		},
	} {
		for _, want := range wants {
			var found bool
			if _, got, found = strings.Cut(got, want); !found {
				t.Fatalf("%q is missing or out of order", want)
			}
		}
	}
}

func TestPageOmitsSiblingsForStoreWithoutThem(t *testing.T) {
	f := newFixture()
	res := f.result()
	res.Plan.Terms.Model, res.Events = "eventual", nil
	res.Findings = res.Findings[1:2]
	res.Findings[0].Anomalies[0].Story = []string{"It was lost."}
	for i, op := range f.lines {
		f.lines[i].Context, f.lines[i].Siblings = nil, op.Siblings[:min(1, len(op.Siblings))]
	}
	_, html := writeReport(t, res, f.lines)
	_, body, _ := strings.Cut(html, "</style>")
	if got := regexp.MustCompile(`(?i).{0,40}(sibling|context)`).FindString(body); got != "" {
		t.Errorf("the page says %q, want no mention of siblings or contexts", got)
	}
}

func TestLongHistoryKeepsThePageSmall(t *testing.T) {
	f := newFixture()
	short, long := f.lines, make([]harness.Op, 0, 8*len(f.lines))
	for round := range 8 {
		for _, op := range short {
			op.Index, op.Process = len(long), op.Process+1000*round
			op.Time += time.Duration(round) * 40 * time.Second
			long = append(long, op)
		}
	}

	_, html := writeReport(t, f.result(), long)
	if len(html) > 2<<20 {
		t.Errorf("got a page of %d bytes for %d lines, want at most 2 MiB", len(html), len(long))
	}
	if n := strings.Count(html, `id="op-`); n > 2*opRowsMax+50 {
		t.Errorf("got %d rows of operations, want about %d at most", n/2, opRowsMax)
	}
}

func TestTextContainsAllSections(t *testing.T) {
	f := newFixture()
	res := f.result()
	res.Dir = "results/x"
	var buf bytes.Buffer
	if err := WriteText(&buf, res); err != nil {
		t.Fatal(err)
	}

	got := buf.String()
	if !strings.HasPrefix(got, "INVALID: An acknowledged write was lost") {
		t.Errorf("the verdict does not come first:\n%s", got)
	}
	if !strings.HasSuffix(got, "report: results/x/index.html\n") {
		t.Errorf("the page does not come last:\n%s", got)
	}
	if strings.Contains(got, "\x1b") {
		t.Error("colours without a terminal")
	}

	for _, want := range []string{
		"the two writes are concurrent", "1 lost write (lost-write):\n  1. key cart:17, value eggs",
		"evidence: operations ",
		"NOT VERIFIED", "n2->n1 was open during the fault", "444 packets dropped",
		"0  siblings were merged",
		"repeat: cartwheel test",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the text lacks %q:\n%s", want, got)
		}
	}
}

// A report must say if a bug was seeded, so that nobody takes it for a real one.
func TestSeededBugIsNamed(t *testing.T) {
	res := harness.Result{Verdict: harness.Invalid, Plan: harness.Plan{Suite: "cart", Backend: "sim", Mutant: "M48"}}
	dir := t.TempDir()
	var told strings.Builder
	if err := errors.Join(Write(dir, res, batch.Of(nil)), WriteText(&told, res)); err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(dir, "index.html"))
	if err != nil || !strings.Contains(string(page), "bug M48 seeded in the store") {
		t.Errorf("%v; the page does not name the bug", err)
	}
	if !strings.Contains(told.String(), "bug M48 is seeded in the store") {
		t.Errorf("the text does not name the bug:\n%s", &told)
	}
}

// No output may call the expected failure of a control run invalid.
func TestExpectedFailureIsNotCalledInvalid(t *testing.T) {
	res := newFixture().result()
	res.Plan.Control = true
	dir := t.TempDir()
	var told strings.Builder
	if err := errors.Join(Write(dir, res, batch.Of(nil)), WriteText(&told, res)); err != nil {
		t.Fatal(err)
	}
	if !strings.HasPrefix(told.String(), "EXPECTED FAILURE: An acknowledged write was lost") ||
		strings.Contains(told.String(), "INVALID") {
		t.Errorf("the text says\n%s\nwant EXPECTED FAILURE and no INVALID", &told)
	}

	page, err := os.ReadFile(filepath.Join(dir, "index.html"))
	if err != nil || !strings.Contains(string(page), `<body class="found">`) || !strings.Contains(string(page),
		`<b class="verdict">expected failure</b>`) || strings.Contains(string(page), ">invalid<") {
		t.Errorf("%v; the page calls it invalid", err)
	}

	writeRunFolder(t, filepath.Join(dir, "control"), res)
	runs, err := listRuns(os.DirFS(dir))
	if err != nil {
		t.Fatal(err)
	}

	for only, want := range map[string]int{"found": 1, "invalid": 0, "": 1} {
		if got := len(newRunListPage(dir, os.DirFS(dir), runs, only).Figures); got != want {
			t.Errorf("%d runs are %q, want %d", got, only, want)
		}
	}
}

func TestPlanListsSettingsAndFaults(t *testing.T) {
	var buf bytes.Buffer
	if err := WritePlan(&buf, newFixture().result().Plan); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"nemesis partition,pause", "seed 4711", "5 nodes, 10 clients",
		"f3   partition one-way", "15.00s-19.20s", "n2 ⇸ n1 n3", "repeat: cartwheel test",
	} {
		if !strings.Contains(buf.String(), want) {
			t.Errorf("the plan lacks %q:\n%s", want, buf.String())
		}
	}
}

func TestTextReportsAWriterThatFails(t *testing.T) {
	r, w := io.Pipe()
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	if err := WriteText(w, newFixture().result()); err == nil {
		t.Error("got no error from a closed pipe")
	}
}

func TestPlanNamesTheKindsThatItsScheduleLacks(t *testing.T) {
	var buf bytes.Buffer
	if err := WritePlan(&buf, harness.Plan{
		Nemesis:  "power=all,clock=bump,./fault.sh",
		Schedule: []harness.Fault{{Kind: "power", Name: "all"}, {Kind: "script", Name: "./fault.sh"}},
	}); err != nil {
		t.Fatal(err)
	}
	if got := buf.String(); strings.Count(got, "left out") != 1 ||
		!strings.Contains(got, "left out: clock: no such fault") {
		t.Errorf("want only the clock left out:\n%s", got)
	}
}
