package report

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/internal/report/label"
	"cartwheel/internal/search/failure"
	"cartwheel/internal/search/hunt"
	"cartwheel/internal/text/plaintext"
)

// The statuses of failures that have occurred in a hunt.
const statusNew, statusKnown = "new", "known"

// A namedFailure is a failure on real nodes, of this hunt or an earlier one.
type namedFailure struct {
	Name, Status string
	Reason       string // why it is known
	Untried      string // why it could not have been seen
	Often        string
	Example      []string // what happened in its first run
	Notes        []string
	Run, Shrunk  string      // folders, relative to the hunt's
	Commands     [][2]string // each with its purpose
}

// Title returns the status and the name.
func (f namedFailure) Title() string {
	if f.Reason != "" {
		return fmt.Sprintf("%s: %s (%s)", f.Status, f.Name, f.Reason)
	}
	return f.Status + ": " + f.Name
}

// Message returns the title, what happened and how often, in one line.
func (f namedFailure) Message() string {
	if f.Often == "" {
		return f.Title() + story.With(". ", f.Untried)
	}
	return strings.Join(slices.Concat([]string{f.Title() + "."}, f.Example), " ") + " Seen " +
		f.Often + "."
}

// Class returns the CSS class, which is also the verdict for JUnit.
func (f namedFailure) Class() string {
	if f.Status == statusNew {
		return "invalid"
	}
	if f.Status != statusKnown {
		return "unseen"
	}
	return "accepted"
}

// Named returns the new failures, then the known ones, then those that did not occur.
func (p huntPage) Named() (all []namedFailure) {
	for _, known := range []bool{false, true} {
		for _, g := range p.Groups {
			if g.Name != "" && known == (p.Plan.Known[g.Name] != "") {
				all = append(all, p.named(g))
			}
		}
	}
	if p.Done < p.Plan.Parts { // the runs that were interrupted may have shown the others
		return all
	}
	names := slices.AppendSeq(slices.Sorted(maps.Keys(p.Plan.Earlier)), maps.Keys(p.Plan.Known))
	for _, name := range slices.Sorted(slices.Values(names)) {
		listed := func(f namedFailure) bool { return f.Name == name }
		if !slices.ContainsFunc(all, listed) && (p.Plan.Also[name] == "" || p.Plan.Known[name] != "") {
			status := "not seen" + story.With(" since ", p.Plan.Earlier[name].Last)
			all = append(all, namedFailure{
				Name: name, Status: status, Reason: p.Plan.Known[name], Untried: p.untried(name),
			})
		}
	}
	return all
}

// untried says which of the faults that a failure needs the hunt has not injected, or returns "".
func (p huntPage) untried(name string) string {
	kinds := failure.Parse(name).Kinds
	for row := range p.Tally.Tried {
		var f harness.Fault
		f.Kind, f.Name, _ = strings.Cut(strings.TrimPrefix(row, hunt.FaultRow("")), "=")
		kinds = slices.DeleteFunc(kinds, func(k string) bool {
			return k == failure.Kind(f) || k == "upgrade" && f.Name == k
		})
	}
	return story.With("No run had a verified fault of the kind ", strings.Join(kinds, " or "))
}

// Unnamed returns the other groups: unknown runs, and those of simulations.
func (p huntPage) Unnamed() []hunt.Group {
	return slices.DeleteFunc(slices.Clone(p.Groups), func(g hunt.Group) bool { return g.Name != "" })
}

func (p huntPage) named(g hunt.Group) namedFailure {
	f := namedFailure{Name: g.Name, Status: statusNew, Reason: p.Plan.Known[g.Name]}
	f.Run = g.First.Run
	f.Often = fmt.Sprintf("in %s, first seed %d after %v", p.Often(g), g.First.Seed,
		g.After.Round(time.Second)) + story.With("; first seen ", p.Plan.Earlier[g.Name].First)
	example := label.Lead(harness.Anomaly{Site: g.Site, Story: strings.Split(g.Says, "\n")})
	if f.Reason != "" {
		f.Status = statusKnown
		if g.What == "unexplained-exit" { // its name has only the status, which many bugs share
			f.Example = example
		}
		if p.lacksControl(g.Name) {
			f.Notes = []string{"no run had only other faults, so it may have hidden a new failure"}
		}
		if g.Unsure {
			f.Notes = append(f.Notes, "it came only after faults, so it may be another bug")
		}
		f.noteShrunk(g)
		return f
	}
	f.Example = example
	if g.Unsure {
		f.Notes = []string{"other kinds of fault came before it, too; this one is the likeliest cause"}
	}
	for _, note := range []string{p.resembles(g), p.novelty(g)} {
		if note != "" {
			f.Notes = append(f.Notes, note)
		}
	}
	f.noteShrunk(g)
	symptom := failure.Parse(g.Name).Symptom
	run := cmp.Or(f.Shrunk, f.Run)
	f.Commands = [][2]string{
		{"repeat", p.Command("replay", run)},
		{"keep as a test", p.Command("regress --anomaly "+plaintext.ShellWord(symptom)+" --save", run)},
		{"bug report", p.Command("export --issue", run)},
	}
	return f
}

func (f *namedFailure) noteShrunk(g hunt.Group) {
	for _, s := range g.Shapes() {
		f.Notes = append(f.Notes, s.Shape+": "+s.Size)
		f.Shrunk = cmp.Or(f.Shrunk, s.Shrunk)
	}
}

// lacksControl reports whether all runs had the faults that a failure needs, although the hunt has
// others.
func (p huntPage) lacksControl(name string) bool {
	kinds := failure.Parse(name).Kinds
	controlled := func(kind string) bool {
		runs := p.Tally.Tried[hunt.FaultRow(kind)].Runs
		return runs < p.Tally.Seeds-p.Tally.Cut
	}
	other := func(row string) bool {
		kind, isFault := strings.CutPrefix(row, hunt.FaultRow(""))
		return isFault && !slices.Contains(kinds, kind)
	}
	return len(kinds) > 0 && !slices.ContainsFunc(kinds, controlled) &&
		slices.ContainsFunc(p.Plan.Offered, other)
}

// resembles says which other failure a new one is most like, or returns "".
func (p huntPage) resembles(g hunt.Group) string {
	if g.Beside != "" {
		return "its run ties it to " + g.Beside + ", which may be the same bug"
	}
	known := failure.Known{Failures: p.Plan.Known, Also: p.Plan.Also}
	for _, name := range known.Names() {
		if failure.Parse(name).Symptom == failure.Parse(g.Name).Symptom {
			return "it resembles the known " + known.EntryOf(name) + ", but its evidence does not fit"
		}
	}
	return ""
}

// novelty says whether a failure that no earlier hunt has seen may be a regression, or returns "".
func (p huntPage) novelty(g hunt.Group) string {
	switch _, seen := p.Plan.Earlier[g.Name]; {
	case seen, p.Plan.Image == "", p.Plan.EarlierImage == "":
		return ""
	case p.Plan.Image == p.Plan.EarlierImage:
		return "the last hunt had the same image and settings, so this is a late discovery"
	}
	return "the store's image or settings have changed since the last hunt, so this may be a regression"
}

// Command returns a command for a run of the hunt, as typed where the hunt was started.
func (p huntPage) Command(words, run string) string {
	return fmt.Sprintf("%s %s %s", plaintext.ShellWord(cmp.Or(p.Program, "cartwheel")), words,
		plaintext.ShellWord(filepath.Join(p.Folder, run)))
}

// text returns the lines below the title.
func (p huntPage) text(f namedFailure) string {
	if f.Untried != "" {
		return "  " + f.Untried + "\n"
	}
	if f.Often == "" {
		return ""
	}
	lines := slices.Concat(f.Example, []string{"seen " + f.Often}, f.Notes)
	lines = append(lines, "report: "+filepath.Join(p.Folder, f.Run, IndexFile))
	if f.Shrunk != "" {
		lines = append(lines, "smallest run: "+filepath.Join(p.Folder, f.Shrunk, IndexFile))
	}
	for _, c := range f.Commands {
		lines = append(lines, c[0]+": "+c[1])
	}
	return "  " + strings.Join(lines, "\n  ") + "\n"
}

func (p huntPage) newNames() (names []string) {
	for _, f := range p.Named() {
		if f.Status == statusNew {
			names = append(names, f.Name)
		}
	}
	return names
}

// entries groups the names of the new failures by their probable bug.
func (p huntPage) entries() (entries [][]string) {
	isNew := p.newNames()
	for _, g := range p.Groups {
		if !slices.Contains(isNew, g.Name) {
			continue
		}
		names := []string{g.Name}
		for _, name := range failure.Implied(g.Name) {
			s := failure.Parse(name)
			row := hunt.WorkloadRow(s.Workload)
			if len(s.Kinds) > 0 {
				row = hunt.FaultRow(s.Kinds[0])
			}
			if slices.Contains(p.Plan.Offered, row) {
				names = append(names, name)
			}
		}
		related := func(other string) bool {
			return other == g.Beside || slices.Contains(names, other) ||
				failure.Explains(other, g.Name) || failure.Explains(g.Name, other)
		}
		i := slices.IndexFunc(entries, func(entry []string) bool {
			return slices.ContainsFunc(entry, related)
		})
		if i < 0 {
			i = len(entries)
			entries = append(entries, nil)
		}
		for _, name := range names {
			if !slices.Contains(entries[i], name) && p.Plan.Known[name]+p.Plan.Also[name] == "" {
				entries[i] = append(entries[i], name)
			}
		}
	}
	return slices.DeleteFunc(entries, func(names []string) bool { return len(names) == 0 })
}

// Paste returns the lines that make the new failures known.
func (p huntPage) Paste() (lines string) {
	for _, names := range p.entries() {
		lines += failure.Entry(names[0], names[1:]...)
	}
	if lines == "" {
		return ""
	}
	return "# To accept a failure until it is fixed, add its lines to " +
		cmp.Or(p.Plan.KnownFile, failure.KnownFile) + ":\n" + lines
}

// targetHeadline says what is new, and then how the runs ended.
func (p huntPage) targetHeadline() string {
	lead, t := "", p.Tally
	names := p.newNames()
	if len(names) > 2 {
		lead = fmt.Sprintf("%s, and %d more new failures; ", names[0], len(names)-1)
	} else if len(names) > 0 {
		lead = strings.Join(names, " and ") + "; "
	}
	counts := []string{fmt.Sprint(t.Valid, " valid")}
	add := func(n int, what string) {
		if n > 0 {
			counts = append(counts, fmt.Sprint(n, " ", what))
		}
	}
	add(t.Failures, "failed")
	add(t.Known, "with known failures")
	add(t.Unknown-t.Thin, "unknown")
	add(t.Thin, "that lacked a check, an event or the effect of a fault")
	add(t.Cut, "cut off")
	text := fmt.Sprintf("%s%s, %s in %v: %s", lead, p.Plan.Target, story.Count(t.Seeds, "run", "runs"),
		p.Took.Round(time.Second), strings.Join(counts, ", "))
	if lead == "" { // a pass is worth only as much as was tried
		text += p.coverage() + p.omitted()
	}
	return text
}
