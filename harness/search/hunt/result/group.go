package result

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/anomalykind"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/search/seeds"
	"cartwheel/harness/verdict/failure"
)

// Limits that keep a part small, however many seeds fail.
const (
	groupsMax           = 50   // groups per Kind.End; one extra group collects all further kinds
	descriptionBytesMax = 4000 // bytes kept of the description of a group's first failure
	cellBytesMax        = 400  // bytes kept of a cell in the table of that failure
	groupKeyBytesMax    = 160  // bytes of a message that are used to distinguish groups
)

// A Kind is what the seeds of a group have in common.
type Kind struct {
	// "invalid", "found" (expected failure), "unknown", "crashed", "hung", "diverged" or "not run"
	End     string `json:"end"`
	Checker string `json:"checker,omitempty"`
	// the kind of anomaly, or if no checker failed, the error message with numbers removed
	What string `json:"what,omitempty"`
	Site string `json:"site,omitempty"` // of a crash, see [harness.Anomaly]
	// On real nodes, the name of a failure, which alone identifies its group: "lost-write under
	// power".
	Name string `json:"name,omitempty"`
}

// String names the kind in one line.
func (k Kind) String() string {
	if k.Name != "" {
		return k.Name
	}
	words := []string{k.End, label.Checker(k.Checker), anomalykind.Singular(k.What), k.Site}
	if k.End == "found" {
		words[0] = harness.Plan{Control: true}.VerdictText(harness.Invalid)
	}
	return strings.Join(slices.DeleteFunc(words, func(w string) bool { return w == "" }), ": ")
}

// HasVerdict reports whether runs of this kind produced a verdict, and did not crash or hang.
func (k Kind) HasVerdict() bool {
	return slices.Contains([]string{"invalid", "found", "unknown"}, k.End)
}

// A Group is a set of seeds that failed in the same way. In a simulation, each seed that is not
// valid belongs to one group. On real nodes a run can have several failures, and its seed then
// belongs to the group of each failure.
type Group struct {
	Kind
	Count   int      `json:"count"`
	First   Example  `json:"first"`
	Problem string   `json:"says"`              // the problem of the first seed
	Samples []Sample `json:"samples,omitempty"` // in the order of their seeds
	// The first seed's example, for the page. Earlier releases stored none.
	Violation *harness.Anomaly `json:"violation,omitempty"`
	// On real nodes: the time that the part had used when the group's first seed was counted.
	After time.Duration `json:"after,omitempty"`
	// A kind of fault that the name does not mention may be the cause.
	MayHaveOtherCause bool `json:"unsure,omitempty"`
	// Why the first run does not show the fault in the name, see [failure.Failure.Caveat].
	Caveat string `json:"caveat,omitempty"`
	// The sorted workloads that have shown the failure, see [failure.Instance.Scope].
	Workloads []string `json:"workloads,omitempty"`
	// For a crash, the less exact forms of Site.
	Aliases []string `json:"aliases,omitempty"`
	// The name of a more basic failure that has explained this one in a run, and the number of runs
	// in which no failure has. See [Group.IsConsequenceOf].
	SameCauseAs string `json:"beside,omitempty"`
	RunsAlone   int    `json:"runs_alone,omitempty"`
	// On real nodes: the most violations that one run has had.
	Size int `json:"size,omitempty"`
	// What that run has suffered, see [failure.Instance].
	Harm string `json:"harm,omitempty"`
	// Set if the failure was only presumed in all its runs, see [harness.Anomaly].
	Question []string `json:"question,omitempty"`
	// In a hunt with a baseline, every failure that is not known has a comparison.
	Comparison Comparison `json:"comparison,omitzero"`
}

// An Example is a seed and the command that repeats it.
type Example struct {
	Seed   uint64 `json:"seed,string"`
	Repeat string `json:"repeat"`
	// The run's folder, relative to the hunt's, if it was kept.
	Run string `json:"run,omitempty"`
}

// classifyOutcome classifies a seed that is not valid.
func classifyOutcome(o seeds.Outcome) Kind {
	f := decodeSummary(o)
	switch {
	case o.End == seeds.Diverged:
		return Kind{End: o.End.String()}
	case o.End == seeds.Hung:
		return Kind{End: o.End.String(), What: firstCartwheelFunction(timeStallingGoroutines(o.Stderr))}
	case o.End == seeds.Crashed:
		what := strings.TrimSpace(normalizeMessage(o.Stderr) + " " + firstCartwheelFunction(o.Stderr))
		return Kind{End: o.End.String(), What: what}
	case o.Report.Error != "":
		return Kind{End: "not run", What: normalizeMessage(o.Report.Error)}
	}

	k := Kind{
		End: string(f.Verdict), Checker: f.Checker, Site: f.Site,
		What: cmp.Or(f.Anomaly, normalizeMessage(strings.Join(f.Reasons, "\n"))),
	}
	if f.Control && f.Verdict == harness.Invalid {
		k.End = "found"
	}
	return k
}

var (
	numberPattern = regexp.MustCompile(`0x[0-9a-f]+|[0-9]+(\.[0-9]+)?`)
	ourFrame      = regexp.MustCompile(`(?m)^cartwheel/(\S+)\(`)
)

// normalizeMessage returns the first line of a message without its numbers, which differ from seed
// to seed.
func normalizeMessage(message string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(message), "\n")
	return truncateUTF8(numberPattern.ReplaceAllString(line, "#"), groupKeyBytesMax)
}

// firstCartwheelFunction names the first cartwheel function in a stack dump.
func firstCartwheelFunction(stacks string) string {
	if m := ourFrame.FindStringSubmatch(stacks); m != nil {
		return "in " + truncateUTF8(m[1], groupKeyBytesMax)
	}
	return ""
}

// truncateUTF8 truncates text and makes it valid UTF-8, so that it survives a JSON round trip.
func truncateUTF8(text string, bytes int) string {
	if len(text) > bytes {
		text = text[:bytes] + "..."
	}
	return strings.ToValidUTF8(text, "?")
}

// mergeIntoGroups merges more into the group of the same kind, which it creates if needed, and
// returns that group. The seeds of more must come after the seeds that are already in groups.
func mergeIntoGroups(groups *[]Group, more Group) *Group {
	others, alike := Kind{End: more.End, What: "all other kinds"}, 0
	for i := range *groups {
		g := &(*groups)[i]
		same := g.Kind == more.Kind || g.Name != "" && g.Name == more.Name
		if same || g.Kind == others && alike >= groupsMax && more.Name == "" {
			g.merge(more)
			return g
		}
		if g.End == more.End {
			alike++
		}
	}

	// Named failures are exempt from this limit, because users need every name for their list of
	// known failures.
	if alike >= groupsMax && more.Name == "" {
		more.Kind = others
	}
	*groups = append(*groups, more)
	return &(*groups)[len(*groups)-1]
}

// merge adds a group of the same kind, whose seeds come later.
func (g *Group) merge(more Group) {
	if g.Count == 0 && more.Count > 0 { // g is from an earlier hunt, and has no example
		*g, more = more, *g
	}
	g.MayHaveOtherCause = g.MayHaveOtherCause && (more.MayHaveOtherCause || more.Count == 0)
	g.SameCauseAs = cmp.Or(g.SameCauseAs, more.SameCauseAs)
	if more.Count > 0 && more.Question == nil {
		g.Question = nil
	}
	if more.Count > 0 { // or else it only brings the result of shrinking, or an answer
		g.Count, g.RunsAlone = g.Count+more.Count, g.RunsAlone+more.RunsAlone
	}
	if more.Size > g.Size {
		g.Size, g.Harm = more.Size, more.Harm
	}
	g.Workloads = failure.Union(g.Workloads, more.Workloads)
	g.Samples = append(g.Samples, more.Samples...)
	if IsMoreUrgent(more.Comparison.Answer, g.Comparison.Answer) {
		g.copyComparison(more)
	}
}

// Add counts the next seed. It returns the group of the seed's first failure, or nil if the seed is
// valid.
func (p *Part) Add(o seeds.Outcome, repeat func(uint64) string) *Group {
	p.Tally.Add(o)
	p.Took += o.Took
	remark := DescribeProblem(o)
	if remark == "" {
		return nil
	}

	f := decodeSummary(o)
	after := cmp.Or(f.After, p.Took)
	if len(f.Failures) > 0 {
		return p.countRunInGroups(f.Failures, after)
	}

	seed := Example{o.Seed, cmp.Or(f.Repeat, repeat(o.Seed)), f.Run}
	g := mergeIntoGroups(&p.Groups, Group{
		Kind: classifyOutcome(o), Count: 1, First: seed, Problem: truncateUTF8(remark, descriptionBytesMax),
		Violation: f.Violation,
	})
	if g.Count == 1 && p.Plan.Target != "" {
		g.After = after
	}
	if g.Checker != "" && len(g.Samples) < p.Plan.Shrink {
		g.Samples = append(g.Samples, Sample{Example: seed})
	}
	return g
}

// countRunInGroups counts a run in the group of each of its failures, and returns the group of the
// first failure. The failures of one run often have the same cause, so at most one failure is
// selected for shrinking. A known failure is selected only if an earlier hunt has not finished
// shrinking it, and the run shows no new failure for the first time.
func (p *Part) countRunInGroups(failures []Group, after time.Duration) *Group {
	sampled := false
	unseen := slices.ContainsFunc(failures, func(f Group) bool {
		counted := slices.ContainsFunc(p.Groups, func(g Group) bool { return g.Name == f.Name })
		return f.Name != "" && p.Plan.Known[f.Name] == "" && !counted
	})

	for _, f := range failures {
		f.Count, f.After, f.Problem = 1, after, truncateUTF8(f.Problem, descriptionBytesMax)
		g := mergeIntoGroups(&p.Groups, f)
		before, _ := p.Plan.SeenBefore(*g)
		wanted := p.Plan.Known[g.Name] == "" || before.Shrinks > 0 && !unseen
		if !sampled && g.Name != "" && g.Count <= p.Plan.Shrink && wanted {
			g.Samples, sampled = append(g.Samples, Sample{Example: f.First}), true
		}
	}

	first := func(g Group) bool { return g.Name == failures[0].Name }
	return &p.Groups[slices.IndexFunc(p.Groups, first)]
}

// renameShrunkGroups gives the groups the names that shrinking has found.
func (p *Part) renameShrunkGroups() {
	names := map[string]string{}
	for _, g := range p.Groups {
		for _, s := range g.Samples {
			names[g.Name] = cmp.Or(names[g.Name], s.Rename)
		}
	}

	p.Tally.Grid.renameFailures(names)
	groups := p.Groups
	p.Groups = nil
	for _, g := range groups {
		if name := names[g.Name]; name != "" && name != g.Name {
			g.Name = name
			g.Caveat = "The name describes the smallest run. This example is from the first run, " +
				"which had other faults."
		}
		g.SameCauseAs = cmp.Or(names[g.SameCauseAs], g.SameCauseAs)
		mergeIntoGroups(&p.Groups, g)
	}
}
