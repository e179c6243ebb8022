package index

import (
	"fmt"
	"time"

	"cartwheel/harness/finding/story"
)

// FaultsMax is the maximum number of faults that an explanation lists.
const FaultsMax = 4

// FaultsDuring returns a sentence for each fault that was active in a time interval.
func (x *Index) FaultsDuring(from, to time.Duration) []string {
	var out []string
	for _, f := range x.Faults {
		if f.Overlaps(from, to) && len(out) < FaultsMax {
			out = append(out, fmt.Sprintf("Between %s and %s there was %s.", story.Time(from), story.Time(to), f))
		}
	}
	if len(out) == 0 {
		out = append(out, fmt.Sprintf("There was no fault between %s and %s.", story.Time(from), story.Time(to)))
	}
	return out
}

// DescribeAnswer describes a response and its siblings, for use in explanations.
func (k *Key) DescribeAnswer(a *Answer) string {
	inv, done := k.Lines[a.Inv], k.Lines[a.Done]
	return fmt.Sprintf("%s of key %s ended at %s and showed %s",
		story.Subject(inv), k.Name, story.Time(done.Time), story.Siblings(done.Siblings))
}

// FirstMissing returns the earliest invoked write in all that the answer does not cover.
func (k *Key) FirstMissing(a *Answer, all Vector) *Write {
	first := int32(None)
	for c, n := range all {
		if pos := a.Covered.At(int32(c)); pos < n {
			if i := k.Chains[c][pos]; first == None || i < first {
				first = i
			}
		}
	}
	return &k.Writes[first]
}
