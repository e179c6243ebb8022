package harness

// An Answer is what a node has replied to a request, in the store's own words. Only clients that
// interpret a description of the store's API report it.
type Answer struct {
	// Form is equal for the answers to one function that have the same status and fields, apart from
	// the parts that change from request to request.
	Form  string      `json:"form"`
	Doubt AnswerDoubt `json:"doubt,omitempty"`

	// A history has the other fields only for the first few answers of each form.
	Request string   `json:"request,omitempty"`
	Text    string   `json:"text,omitempty"`
	Advice  []string `json:"advice,omitempty"` // how the user can remove the doubt, in lines
}

// An AnswerDoubt says why the outcome of an operation may not be what its answer has meant.
type AnswerDoubt string

// Doubts about an answer.
const (
	// AnswerUndescribed means that the answer is neither described nor usual for the healthy store,
	// so that the outcome is a guess.
	AnswerUndescribed AnswerDoubt = "undescribed"
	// AnswerAmbiguous means that the store is known to give this answer both for a missing key and
	// for a failed read. The outcome is that of a missing key.
	AnswerAmbiguous AnswerDoubt = "ambiguous"
	// AnswerUnreadable means that the node has reported no error, but that the client could not
	// decode its answer. The outcome is that of an error.
	AnswerUnreadable AnswerDoubt = "unreadable"
)

// AnswerDoubt returns the doubt about the operation's answer, or "".
func (o Op) AnswerDoubt() AnswerDoubt {
	if o.Answer == nil {
		return ""
	}
	return o.Answer.Doubt
}
