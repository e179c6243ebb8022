package anomalykind

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// A Kind is one row of the table. Callers must not change its slices.
type Kind struct {
	ID string // as in [cartwheel/harness.Anomaly.Kind]
	// Name is a countable noun. "(s)" marks where its plural differs; "(y|ies)" gives both endings.
	Name string

	// Causes lists the kinds that can cause this one. If a key has both an effect and its cause, the
	// effect is taken to be the same violation as another checker sees it. The checkers of both must
	// call [cartwheel/harness/finding.Collector.NoteKey].
	Causes []string
	// EarlierIDs lists the less exact kinds under which earlier releases reported this one.
	EarlierIDs []string

	RestsOnFailedRequests bool // its evidence is that requests have failed
	IsPhantom             bool // no client has written the anomaly's Element to its key
	StopsNode             bool // it keeps a node from serving
	// IsDegradation marks something that a run could not do. Only hunts report it, and by its id.
	IsDegradation bool

	// section and meaning give the kind's row in docs/reference/ANOMALIES.md, in Markdown. The
	// variants of cycles, degradations and the kinds of the reference store have no row.
	section, meaning string
}

var allKinds = slices.Concat(severeKinds, moderateKinds, mildKinds)

// Of returns the kind with an id, or the zero Kind if the table lacks it.
func Of(id string) Kind {
	if i := indexOf(allKinds, id); i >= 0 {
		return allKinds[i]
	}
	return Kind{}
}

func indexOf(kinds []Kind, id string) int {
	return slices.IndexFunc(kinds, func(k Kind) bool { return k.ID == id })
}

// Singular returns the display name for one anomaly of a kind: "lost write".
func Singular(id string) string { return inflect(id, "$1") }

// Plural returns the display name for several anomalies of a kind: "lost writes".
func Plural(id string) string { return inflect(id, "$2") }

var pluralEnding = regexp.MustCompile(`\((?:(\w+)\|)?(\w+)\)`)

func inflect(id, ending string) string {
	return cmp.Or(pluralEnding.ReplaceAllString(Of(id).Name, ending), id)
}

// CompareSeverity orders the ids of kinds from the most to the least harmful. A kind that the table
// lacks is moderate, unless its id begins with "lost-".
func CompareSeverity(a, b string) int { return cmp.Compare(severityRank(a), severityRank(b)) }

func severityRank(id string) int {
	if Of(id).ID == "" && strings.HasPrefix(id, "lost-") {
		id = "lost-element"
	}

	if indexOf(severeKinds, id) >= 0 || indexOf(mildKinds, id) >= 0 {
		return indexOf(allKinds, id)
	}
	return len(severeKinds) // the place of the first moderate kind
}
