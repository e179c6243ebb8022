package result

import (
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/verdict/evidence"
	"cartwheel/harness/verdict/failure"
)

// GroupOf returns the group for a failure of one run on real nodes. Count and After are set when
// the run is added to its part.
func GroupOf(f failure.Failure, first Example) Group {
	g := Group{
		End: string(harness.Invalid), Checker: f.Checker, What: f.Kind, Site: f.Site,
		Name:              f.Name,
		First:             first,
		Problem:           DescribeAnomaly(f.Anomaly),
		Violation:         abridgeAnomaly(f.Anomaly),
		Caveat:            f.Caveat(),
		MayHaveOtherCause: f.Unsure,
		SameCauseAs:       f.ConsequenceOf,
		Size:              f.Size,
		Harm:              truncateUTF8(f.Harm, descriptionBytesMax),
		Aliases:           f.Aliases,

		Question: f.Question,
	}

	if f.ConsequenceOf == "" {
		g.RunsAlone = 1
	}
	for _, in := range f.Instances() {
		g.Workloads = append(g.Workloads, in.Scope())
		if in.Question == nil {
			g.Question = nil
		}
	}
	g.Workloads = failure.Union(g.Workloads)
	return g
}

// DescribeAnomaly returns the Problem of a group whose example is the anomaly.
func DescribeAnomaly(a harness.Anomaly) string {
	return truncateUTF8(strings.Join(evidence.Explain(a), "\n"), descriptionBytesMax)
}

// abridgeAnomaly returns the sentences and the table of an anomaly, within the limits of a part.
func abridgeAnomaly(a harness.Anomaly) *harness.Anomaly {
	short := &harness.Anomaly{Kind: a.Kind, Key: truncateUTF8(a.Key, cellBytesMax), Site: a.Site}
	if len(a.Story) > 0 {
		short.Story = strings.Split(truncateUTF8(strings.Join(a.Story, "\n"), descriptionBytesMax), "\n")
	}
	if a.Table != nil {
		short.Table = new(*a.Table)
		short.Table.Rows = slices.Clone(a.Table.Rows)
		for i := range short.Table.Rows {
			r := &short.Table.Rows[i]
			r.What, r.Result = truncateUTF8(r.What, cellBytesMax), truncateUTF8(r.Result, cellBytesMax)
		}
	}
	return short
}

// IsConsequenceOf reports whether another failure explains the group's failure. One run with both
// may be chance, so at least half of the group's runs must have had an explanation.
func (g Group) IsConsequenceOf(other Group) bool {
	return g.SameCauseAs == other.Name && g.Name != other.Name && 2*g.RunsAlone <= g.Count
}

// Symptom returns the symptom of the group's first run. For a known failure it may differ from the
// symptom in the group's name, because an entry can have several names.
func (g Group) Symptom() failure.Symptom {
	return failure.Symptom{Kind: g.What, Site: g.Site, Aliases: g.Aliases}
}

// EarlierNames returns the names that earlier hunts may have given a failure, beginning with the
// present name. A crash may have been named after a less exact site. A known failure may have had
// any name of its entry in the list of known failures. Each of those names is also returned without
// its workload, because the workload may have been added only when the failure was listed.
func (p Plan) EarlierNames(g Group) []string {
	names := []string{g.Name}
	s := failure.Parse(g.Name)
	for _, s.Symptom = range g.Symptom().Names()[1:] {
		names = append(names, s.String())
	}
	if p.Known[g.Name] != "" {
		names = append(names, failure.NameWithWorkload(g.Name, ""))
	}

	for _, name := range slices.Sorted(maps.Keys(p.KnownAliases)) {
		if p.KnownAliases[name] == g.Name {
			names = append(names, name, failure.NameWithWorkload(name, ""))
		}
	}
	return names
}

// SeenBefore returns what earlier hunts have recorded about a failure. The size is the largest
// under any of the failure's names. A name with several kinds of fault may have had only one of
// them before, because earlier releases chose one, and because shrinking removes needless faults.
func (p Plan) SeenBefore(g Group) (before Seen, found bool) {
	names, s := p.EarlierNames(g), failure.Parse(g.Name)
	for _, kind := range s.Kinds {
		s.Kinds = []string{kind}
		names = append(names, s.String())
	}

	for _, name := range names {
		if !found {
			before, found = p.Earlier[name]
		}
		before.Size = max(before.Size, p.Earlier[name].Size)
	}
	return before, found
}
