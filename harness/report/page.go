package report

import (
	"cmp"
	"encoding/json"
	"fmt"
	"html"
	"html/template"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/trace"
	"cartwheel/harness/verdict/evidence"
)

// Limits of a page, so that a long run still opens on a phone.
const (
	anomaliesMax            = 12      // examples for each checker; the others are counted
	opRowsMax               = 400     // raw operations shown
	keyMatrixMax            = 24      // keys in the matrix of final states
	embeddedPictureBytesMax = 4 << 20 // bytes of a checker's picture to embed; a bigger one is linked
	failedProbesShownMax    = 6       // failing probes shown for each fault
	probesListedMax         = 4       // probes listed per phase of a fault; more are only counted
)

// A runPage is the data of the template page.html.
type runPage struct {
	Res        harness.Result
	Verdict    string // display name of the verdict
	Class      string // CSS class of the page and its verdict, see [verdictClass]
	Headline   string
	Proof      *Proof   // nil unless the run has a violation
	Reasons    []string // the reasons after the headline
	Warnings   []warningView
	Logs       bool         // the folder has a page of the logs
	Data       []namedValue // archives of the nodes' data, with their sizes
	Started    string
	Tiles      []summaryTile
	Steps      []stepView    // of a scenario
	StepsGraph template.HTML // see [analysis.drawSiblings]
	Findings   []findingView
	Pictures   []checkerPicture
	Timeline   *renderedPlot // the first plot
	Figures    []renderedPlot
	Versioned  bool // see analysis.hasSiblingsOrContexts
	Latency    []latencyRow
	Faults     []faultRow
	Avail      []availabilityRow
	Siblings   []siblingHistogramBar
	Matrix     *finalStateMatrix
	Ops        []opRow
	OpsCut     bool
	Trace      *lamportView
	Playback   *playbackData
	Stats      outcomeCounts
	Schedule   string
	Phases     []phaseRow
	Store      string   // the store's settings
	About      bool     // the folder has a page about the store
	OtherFiles []string // other files in the run's folder

	HistoryCopy string // see [historyCopyTag]
}

// A summaryTile is one figure under the headline.
type summaryTile struct{ Value, Label, Class string }

type findingView struct {
	harness.Finding
	Name    string // display name of the checker
	Class   string
	Label   string // display name of the verdict
	ID      string
	Figures []namedValue
	Groups  []anomalyGroupView
	Page    *runPage
}

// An anomalyGroupView shows the anomalies of one kind: the first example in full, the others
// folded.
type anomalyGroupView struct {
	Kind, Title string
	Examples    []anomalyView
	More        int // anomalies that are only counted
}

// IsCollapsible reports whether the finding is valid and has no anomalies, so that it can be
// folded.
func (v findingView) IsCollapsible() bool { return v.Verdict == harness.Valid && len(v.Anomalies) == 0 }

type namedValue struct{ Name, Value string }

type anomalyView struct {
	evidenceView
	Number   int
	IsFirst  bool          // the page begins with its table and its sentences
	Proof    []int         // invocation indices of its operations
	Drawing  template.HTML // diagram of its dependency cycle
	Lanes    template.HTML
	Copies   template.HTML
	Graph    template.HTML
	Caption  string   // caption of the graph
	CoreFile string   // see counterexampleFile
	Log      []string // the lines of its story that quote a log
	LogLink  string   // the link to it in the logs
	Logged   []string // see addLogExcerpts
}

// A checkerPicture is an HTML page that a checker drew.
type checkerPicture struct {
	Checker, Name, File string
	// the iframe's srcdoc attribute; empty if it is only linked
	Frame template.HTMLAttr
	data  []byte
}

type phaseRow struct{ Name, Window, Length string }

// isLive reports whether the run is under way.
func (p *runPage) isLive() bool { return p.Playback != nil && p.Playback.Live }

func newPage(a *analysis, lines []trace.Line) (*runPage, error) {
	res := a.res
	evidence.AddTables(res, a.ops) // earlier releases stored none

	p := &runPage{
		Res:     res,
		Verdict: res.Word(),
		Class:   verdictClass(res, res.Verdict),
		Started: "an unknown time",
		Stats:   outcomeCounts(res.Stats),
		Store:   storeOptions(res.Plan),
	}

	p.Headline, p.Reasons = headline(res)
	p.Headline = withoutExample(p.Headline, res.Findings)
	for i, reason := range p.Reasons {
		p.Reasons[i] = withoutExample(reason, res.Findings)
	}
	if !res.Started.IsZero() {
		p.Started = res.Started.UTC().Format("2006-01-02 15:04:05 UTC")
	}

	var err error
	if p.Figures, err = a.drawPlots(); err != nil {
		return nil, err
	}
	if len(p.Figures) > 0 {
		p.Timeline, p.Figures = &p.Figures[0], p.Figures[1:]
	}

	schedule, err := json.MarshalIndent(res.Plan.Schedule, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("encode schedule: %w", err)
	}

	p.Schedule = string(schedule)
	p.Latency, p.Avail = a.latencyRows(), a.availabilityRows()
	if p.Versioned = a.hasSiblingsOrContexts; p.Versioned {
		p.Siblings = a.siblingHistogram()
	}

	p.Matrix = a.newFinalStateMatrix()
	p.Findings, p.Warnings = a.findingViews(), warningViews(res)
	for i := range p.Findings {
		p.Findings[i].Page = p
	}

	p.Pictures = checkerPictures(res)
	p.Faults, p.Steps = a.faultRows(), a.stepViews()
	p.Proof = a.newProof(firstViolation(res))
	if p.Steps != nil && p.Proof == nil { // a violation has pictures of its own
		p.StepsGraph = a.drawSiblings()
	}
	p.Ops, p.OpsCut = a.opRows()
	linked := make(map[int]bool, len(p.Ops))
	for _, row := range p.Ops {
		linked[row.Index] = true
	}

	p.Trace, p.Playback = a.drawLamportDiagram(lines, linked), a.newPlayback()
	for _, ph := range res.Phases {
		p.Phases = append(p.Phases, phaseRow{
			string(ph.Phase), formatSpan(ph.Start, ph.End),
			story.Duration(ph.End - ph.Start),
		})
	}

	if p.isLive() { // a running test has no statistics yet
		for r := range a.requests.All() {
			p.Stats.add(r.Done.Kind)
		}
	}

	p.Tiles = a.summaryTiles(p)
	return p, nil
}

// headline is the verdict in one sentence, and the further reasons.
func headline(res harness.Result) (string, []string) {
	if len(res.Reasons) > 0 {
		return res.Reasons[0], slices.Clone(res.Reasons[1:])
	}
	switch res.Verdict {
	case harness.Valid:
		return "Every check passed, every fault was verified and every required event occurred.", nil
	case harness.Invalid:
		return "A checker found a violation.", nil
	}
	return "Nothing can be said about this run.", nil
}

// withoutExample removes the example from a reason. Runs stored by earlier releases have such
// examples.
func withoutExample(reason string, findings []harness.Finding) string {
	for _, f := range findings {
		if f.Doubt != doubt.DoubtfulAnswer { // the page has no other proof of such a violation at its top
			reason = label.WithoutExample(reason, f)
		}
	}
	return reason
}

func (a *analysis) summaryTiles(p *runPage) []summaryTile {
	verified, planned := countVerifiedFaults(a.res)
	anomalies := 0
	for _, f := range a.res.Findings {
		anomalies += anomalyCount(f)
	}

	colour := func(good bool) string {
		if good {
			return "good"
		}
		return "bad"
	}

	tiles := []summaryTile{
		{GroupDigits(p.Stats.Total()), "operations", ""},
		{p.Stats.Percent(), "acknowledged", ""},
	}
	if !p.isLive() {
		tiles = append(tiles, summaryTile{
			GroupDigits(anomalies), "violations", colour(anomalies == 0 || a.res.Found()),
		})
	}

	if planned > 0 && !p.isLive() {
		tiles = slices.Insert(tiles, 2, summaryTile{
			fmt.Sprintf("%d of %d", verified, planned),
			"faults verified", colour(verified == planned),
		})
	}

	if len(p.Avail) > 1 && p.Avail[1].All.Total() > 0 {
		tiles = append(tiles, summaryTile{p.Avail[1].All.Percent(), "acknowledged during faults", ""})
	}
	if n := len(p.Siblings); n > 0 {
		tiles = append(tiles, summaryTile{GroupDigits(p.Siblings[n-1].Siblings), "most siblings in a read", ""})
	}
	return tiles
}

// MainFindings returns the findings that decide the verdict.
func (p *runPage) MainFindings() []findingView {
	return slices.DeleteFunc(slices.Clone(p.Findings), p.isAside)
}

// OtherFindings returns the findings that the page folds away.
func (p *runPage) OtherFindings() []findingView {
	return slices.DeleteFunc(slices.Clone(p.Findings), func(v findingView) bool { return !p.isAside(v) })
}

// isAside holds for measurements, for checks that a scenario's steps do not exercise, and on a
// failing page for every check that has passed.
func (p *runPage) isAside(v findingView) bool {
	isUnexercised := v.Unchecked && p.Steps != nil
	return v.Verdict == harness.Valid && (p.Proof != nil || v.Informational || v.Unsatisfied || isUnexercised)
}

// FoldsStatistics reports whether the reader has come for a violation or for the steps of a scenario,
// and not for the run's figures.
func (p *runPage) FoldsStatistics() bool { return p.Proof != nil || p.Steps != nil }

// FinalStateTitle names the matrix of the final reads.
func (p *runPage) FinalStateTitle() string { return story.Capital(finalStateTitle(p.Res.Plan)) }

// Claims returns the claims that the list of checks does not already show.
func (p *runPage) Claims() []harness.ClaimResult { return label.ClaimsBeyondSummaries(p.Res) }

// findingViews lists violations first, then inconclusive checks.
func (a *analysis) findingViews() []findingView {
	rank := map[harness.Verdict]int{harness.Invalid: 0, harness.Unknown: 1, harness.Valid: 2}
	out := make([]findingView, 0, len(a.res.Findings))
	numbers := numberCounterexamples(a.res)
	for _, f := range a.res.Findings {
		v := findingView{
			Finding: f, Name: label.Finding(f), Class: findingClass(a.res, f),
			ID: "finding-" + f.Checker,
		}
		v.Summary, v.Label = label.FindingSummary(f), classLabel(v.Class)
		v.Class = strings.ReplaceAll(v.Class, " ", "-")
		for _, k := range slices.Sorted(maps.Keys(f.Figures)) {
			v.Figures = append(v.Figures, namedValue{strings.ReplaceAll(k, "_", " "), figureText(f.Figures[k])})
		}

		for _, g := range groupAnomalies(f) {
			gv := anomalyGroupView{Kind: g.kind, Title: g.title(), More: g.count - len(g.examples)}
			for i, an := range g.examples {
				av := anomalyView{
					Anomaly: *an,
					HasPage: true,
					Number:  i + 1,
					Proof:   a.evidenceInvocations(*an),
					Lanes:   a.drawLaneDiagram(*an),
					Copies:  a.drawCopies(*an),
					IsFirst: an == firstViolation(a.res),
					Drawing: drawCycle(an.Cycle),
				}

				av.Story, av.Log = splitQuotedLogs(*an)
				av.LogLink = a.logLink(*an)
				if a.hasSiblingsOrContexts && an.Site == "" {
					av.Graph, av.Caption = a.drawCausalGraph(*an)
				}
				if number := numbers[an]; number > 0 {
					av.CoreFile = counterexampleFile(number)
				}
				gv.Examples = append(gv.Examples, av)
			}
			v.Groups = append(v.Groups, gv)
		}
		out = append(out, v)
	}

	slices.SortStableFunc(out, func(x, y findingView) int {
		return cmp.Compare(rank[x.Verdict], rank[y.Verdict])
	})
	return out
}

// evidenceInvocations returns the invocation indices of an anomaly's operations, without
// duplicates.
func (a *analysis) evidenceInvocations(an harness.Anomaly) []int {
	var out []int
	for _, i := range an.Ops {
		if c := a.callByLine[i]; c != nil && !slices.Contains(out, c.inv.Index) {
			out = append(out, c.inv.Index)
		}
	}
	return out
}

func figureText(v float64) string {
	if v == float64(int64(v)) {
		return GroupDigits(int(v))
	}
	return fmt.Sprintf("%.4g", v)
}

// checkerPictures collects the checkers' visualizations. The first is named porcupine.html, where
// users expect it, and any others picture-N.html.
func checkerPictures(res harness.Result) []checkerPicture {
	var out []checkerPicture
	for _, f := range res.Findings {
		if len(f.Picture) == 0 {
			continue
		}
		pic := checkerPicture{
			Checker: f.Checker, Name: label.Finding(f), File: "porcupine.html", data: f.Picture,
		}
		if len(out) > 0 {
			pic.File = fmt.Sprintf("picture-%d.html", len(out)+1)
		}
		if len(f.Picture) <= embeddedPictureBytesMax {
			pic.Frame = template.HTMLAttr(`srcdoc="` + html.EscapeString(string(f.Picture)) + `"`)
		}
		out = append(out, pic)
	}
	return out
}
