package result

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"cartwheel/harness/search/seeds"
	"cartwheel/harness/search/shrink"
)

// A Sample is a failing seed selected for shrinking. Smallest is zero until it has been shrunk.
type Sample struct {
	Example
	Smallest
}

// Smallest describes the smallest run that was found for a failure, or why there is none.
type Smallest struct {
	Shape string `json:"shape,omitempty"` // "get, put under partition"
	Size  string `json:"size,omitempty"`
	// the shrunk run's folder, relative to the hunt's, if it was kept
	Shrunk string `json:"shrunk,omitempty"`
	// On real nodes: the failure's new name, if the shrunk run shows that the original name was
	// wrong.
	Rename string `json:"rename,omitempty"`
	// On real nodes: Unfinished means that shrinking ran out of time or was interrupted. NeedsFault
	// means that the failure is taken to need a fault, usually because runs without faults have
	// passed.
	Unfinished bool `json:"unfinished,omitempty"`
	NeedsFault bool `json:"needs_fault,omitempty"`
}

// SummarizeShrunkRun describes a shrunk run. Its shape lists the kinds of operations and faults
// that remain. Counts, nodes and times are omitted, because they depend more on the seed than on
// the bug.
func SummarizeShrunkRun(o shrink.Outcome) Smallest {
	var ops, faults []string
	for _, s := range o.Case.Steps {
		ops = append(ops, s.F)
	}

	for _, f := range o.Case.Schedule {
		faults = append(faults, f.Kind)
	}

	list := func(kinds []string, none string) string {
		slices.Sort(kinds)
		return cmp.Or(strings.Join(slices.Compact(kinds), ", "), none)
	}

	s := Smallest{
		Shape: list(ops, "no operation") + " under " + list(faults, "no fault"),
		Size:  o.Case.Size().String(),
	}
	if !o.Minimal {
		s.Size += "; may shrink further"
	}
	return s
}

// decodeShrinkReport decodes the report of a shrinking worker.
func decodeShrinkReport(o seeds.Outcome) Smallest {
	var s Smallest
	if json.Unmarshal(o.Report.Data, &s) != nil || s.Shape == "" {
		why := cmp.Or(o.Report.Error, "the search "+o.End.String())
		return Smallest{Shape: "could not be shrunk", Size: truncateUTF8(why, groupKeyBytesMax)}
	}
	return s
}

// A Shape stands for the samples of a group that shrank to the same kinds of operations and
// faults.
type Shape struct {
	Sample     // the first sample with this shape
	Count  int // samples with this shape
	Of     int // samples of the group that were shrunk
}

// Shapes groups the samples that were shrunk, the most frequent shape first.
func (g Group) Shapes() []Shape {
	var shapes []Shape
	shrunk := slices.DeleteFunc(slices.Clone(g.Samples), func(s Sample) bool { return s.Shape == "" })
	for _, s := range shrunk {
		i := slices.IndexFunc(shapes, func(known Shape) bool { return known.Shape == s.Shape })
		if i < 0 {
			i, shapes = len(shapes), append(shapes, Shape{Sample: s, Of: len(shrunk)})
		}
		shapes[i].Count++
	}
	slices.SortStableFunc(shapes, func(a, b Shape) int { return b.Count - a.Count })
	return shapes
}
