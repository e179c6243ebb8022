package page

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/report"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict/failure"
)

// The statuses of the failures that a hunt has found. With a baseline, one of the last four takes
// the place of statusNew.
const (
	statusNew        = "new"
	statusKnown      = "known"
	statusRegression = string(result.Regression)
	statusSuspected  = string(result.Suspected)
	statusUndecided  = string(result.Undecided)
	statusInBaseline = string(result.InBaseline)
)

func (p huntPage) failureStatus(g result.Group) string {
	switch {
	case p.Plan.Known[g.Name] != "":
		return statusKnown
	case p.hasBaseline(): // an interrupted hunt may have no answer yet
		return string(cmp.Or(g.Comparison.Answer, result.Undecided))
	}
	return statusNew
}

func failsHunt(status string) bool { return status == statusNew || status == statusRegression }

// A namedFailure is a failure on real nodes, of this hunt or an earlier one.
type namedFailure struct {
	Number       int // its position on the page, from 1
	Name, Status string
	FirstTime    bool     // it does not fail the hunt, but no earlier hunt has seen it
	Reason       string   // why the list of known failures accepts it
	Example      []string // what happened in its first run, see [evidence.Explain]
	Evidence     string   // what the comparison with the baseline has shown
	Frequency    string   // how often it occurred, or why it could not occur
	Notes        []string
	Run, Shrunk  string // folders, relative to the hunt's
	Commands     []huntCommand
	Accept       string // for a regression, the lines that accept it

	Related  []namedFailure // other names that probably belong to the same bug
	Relation string         // in Related: why the name belongs there

	group result.Group
	dir   string // the hunt's folder
}

// FailsHunt reports whether the failure makes the hunt invalid.
func (f namedFailure) FailsHunt() bool { return failsHunt(f.Status) }

// needsAction reports whether the failure keeps the hunt from passing.
func (f namedFailure) needsAction() bool { return f.FailsHunt() || f.Status == statusSuspected }

// Proof returns the example as the page of its run shows it, or nil if the failure needs none.
func (f namedFailure) Proof() *report.Proof {
	if f.Example == nil {
		return nil
	}

	isExample := func(a harness.Anomaly) bool { return result.DescribeAnomaly(a) == f.group.Problem }
	if f.Run != "" {
		if proof := report.LoadProof(f.dir, f.Run, isExample); proof != nil {
			return proof
		}
	}
	return report.NewProof(*cmp.Or(f.group.Violation, &harness.Anomaly{Story: f.statement()}))
}

// ProofOf returns the example of a simulated group, whose run is not kept. It may be nil.
func (huntPage) ProofOf(g result.Group) *report.Proof {
	if g.Violation == nil {
		return nil
	}
	return report.NewProof(*g.Violation)
}

// statement returns the first line of the example, if there is one.
func (f namedFailure) statement() []string { return f.Example[:min(1, len(f.Example))] }

// summaryLine returns the title of a failure, with what the reader cannot do without. An old failure
// needs no example, unless its name does not say what went wrong.
func (f namedFailure) summaryLine() string {
	line := f.Title()
	if len(f.Related) > 0 {
		line += ", and " + report.FormatCount(len(f.Related), "similar name", "similar names")
	}

	var details []string
	switch {
	case f.Status == statusKnown:
		details = slices.Concat(f.statement(), f.Notes)
	case f.needsAction() && f.group.Harm != "":
		details = []string{f.group.Harm}
	case f.needsAction(), failure.IsDegradation(f.Name):
		details = f.statement()
	case f.Status == statusUndecided:
		details = []string{f.Evidence}
	}
	return line + story.With(": ", strings.Join(details, " "))
}

// Title returns the status and the name.
func (f namedFailure) Title() string {
	title := f.Status + ": " + f.Name
	switch {
	case f.Reason != "":
		return title + " (" + f.Reason + ")"
	case f.FirstTime:
		return title + " (found for the first time)"
	}
	return title
}

// Message returns the title, what happened and how often, in one line.
func (f namedFailure) Message() string {
	sentences := slices.Concat([]string{f.Title() + "."}, f.statement(), []string{
		f.Evidence, f.Frequency, asSentence(story.With("also seen as: ", f.relatedNames())),
	})
	return strings.Join(slices.DeleteFunc(sentences, func(s string) bool { return s == "" }), " ")
}

// relatedNames lists the first of the other names of a failure. It leaves out the failure's own
// name without the workload, which would tell the reader nothing new.
func (f namedFailure) relatedNames() string {
	own := failure.Parse(f.Name)
	own.Workload = ""

	var names []string
	for _, r := range f.Related {
		if r.Name != own.String() {
			names = append(names, r.Name)
		}
	}
	return strings.Join(firstLines(names, relatedNamesMax, "further names"), "; ")
}

// Class returns the CSS class.
func (f namedFailure) Class() string {
	if f.FailsHunt() {
		return "invalid"
	}
	if f.Status == statusSuspected {
		return "unknown"
	}
	return "accepted"
}

func (p huntPage) newNamedFailure(g result.Group) namedFailure {
	before, seen := p.Plan.SeenBefore(g)
	f := namedFailure{
		Name:      g.Name,
		Status:    p.failureStatus(g),
		Reason:    p.Plan.Known[g.Name],
		Run:       g.First.Run,
		Evidence:  asSentence(g.Comparison.Evidence),
		Frequency: p.describeFrequency(g, before),
		Notes:     p.failureNotes(g),
		group:     g,
		dir:       p.Folder,
	}

	for _, s := range g.Shapes() {
		f.Shrunk = cmp.Or(f.Shrunk, s.Shrunk)
	}
	if f.Status != statusKnown {
		f.FirstTime = !f.needsAction() && g.Count > 0 && len(p.Plan.Earlier) > 0 && !seen && !p.wasSymptomSeenBefore(g)
		f.Commands = p.commands(f)
	}

	// A known failure needs no example, unless it may be another bug. The name of an unexplained
	// exit has only the exit status, which many bugs share.
	doubtful := g.What == "unexplained-exit" || p.failureSizeWarning(g) != ""
	if g.Problem != "" && (f.Status != statusKnown || doubtful) {
		f.Example = strings.Split(g.Problem, "\n")
	}
	return f
}

// wasSymptomSeenBefore reports whether an earlier hunt had a failure's symptom under any name. Which
// fault and which workload a name mentions is often chance.
func (p huntPage) wasSymptomSeenBefore(g result.Group) bool {
	for name := range p.Plan.Earlier {
		if haveSameSymptom(name, g.Name) {
			return true
		}
	}
	return false
}

func haveSameSymptom(name, other string) bool {
	return failure.Parse(name).Symptom == failure.Parse(other).Symptom
}

// describeFrequency says how often, where and since when a failure has occurred.
func (p huntPage) describeFrequency(g result.Group, before result.Seen) string {
	if g.Count == 0 && g.First.Run != "" { // a degradation, which only its replays count
		return ""
	}
	if g.Count == 0 {
		return "Carried over from an earlier hunt" + story.With(", and last seen on ", before.Last) + "."
	}

	text := fmt.Sprintf("Seen in %s, first seed %d after %v", p.Frequency(g), g.First.Seed, g.After.Round(time.Second))
	if g.Size > 1 {
		text += ", with up to " + report.GroupDigits(g.Size) + " violations in one run of a workload"
	}
	if !slices.Equal(g.Workloads, []string{failure.Parse(g.Name).Workload}) {
		text += story.With(". Workloads: ", strings.TrimPrefix(strings.Join(g.Workloads, ", "), ", "))
	}
	return text + story.With(". First seen on ", before.First) + "."
}

// asSentence capitalizes a clause, and ends it with a period.
func asSentence(clause string) string {
	if clause == "" {
		return ""
	}
	letters := []rune(strings.TrimSuffix(clause, ".") + ".")
	return strings.ToUpper(string(letters[:1])) + string(letters[1:])
}

// UnseenFailures returns the known failures and the failures of earlier hunts that did not occur.
func (p huntPage) UnseenFailures() (all []namedFailure) {
	if p.Done < p.Plan.Parts { // the runs that were interrupted may have shown them
		return nil
	}
	earlier, known := maps.Clone(p.Plan.Earlier), maps.Clone(p.Plan.Known)
	for _, g := range p.Groups {
		delete(known, g.Name)
		for _, name := range p.Plan.EarlierNames(g) {
			delete(earlier, name)
		}
		maps.DeleteFunc(earlier, func(name string, _ result.Seen) bool { return haveSameSymptom(name, g.Name) })
	}
	if !p.hasBaseline() { // then no run was searched for degradations
		maps.DeleteFunc(known, func(name, _ string) bool { return failure.IsDegradation(name) })
	}

	for _, name := range p.knownFailures().Names() { // an entry stands for all its names
		delete(earlier, name)
		delete(earlier, failure.NameWithWorkload(name, ""))
	}
	names := failure.Union(slices.Collect(maps.Keys(earlier)), slices.Collect(maps.Keys(known)))
	for _, name := range names {
		before, _ := p.Plan.SeenBefore(result.Group{Name: name})
		all = append(all, namedFailure{
			Name: name, Status: "not seen" + story.With(" since ", before.Last), Reason: known[name],
			Frequency: p.untriedFaultsNote(name),
		})
	}
	return all
}

// untriedFaultsNote says which of the faults that a failure needs the hunt has not injected, or
// returns "".
func (p huntPage) untriedFaultsNote(name string) string {
	kinds := failure.Parse(name).Kinds
	for row := range p.Tally.Tried {
		var f harness.Fault
		f.Kind, f.Name, _ = strings.Cut(strings.TrimPrefix(row, result.FaultRowName("")), "=")
		kinds = slices.DeleteFunc(kinds, func(k string) bool {
			return k == failure.FaultKind(f) || k == "upgrade" && f.Name == k
		})
	}
	return asSentence(story.With("no run had a verified fault of the kind ", strings.Join(kinds, " or ")))
}

// UnnamedGroups returns the other groups: unknown runs, and those of simulations.
func (p huntPage) UnnamedGroups() []result.Group {
	return slices.DeleteFunc(slices.Clone(p.Groups), func(g result.Group) bool { return g.Name != "" })
}
