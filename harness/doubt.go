package harness

// A DoubtKind names a cause of an [Unknown] verdict, such as "still-converging".
// docs/guides/UNKNOWN.md lists the kinds. Later releases may add further ones.
type DoubtKind string

// A Doubt is one reason why a run cannot be [Valid].
type Doubt struct {
	Kind    DoubtKind `json:"kind"`
	Checker string    `json:"checker,omitempty"` // that was undecided; empty: it is about the whole run
	Text    string    `json:"text"`              // for people; programs decide by Kind
}
