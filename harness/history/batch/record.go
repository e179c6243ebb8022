package batch

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
)

// An encodedLine is a line in the temporary file. Only the process that wrote it reads it, so the
// format may change freely. It begins with the line's position in the history, in big-endian order
// so that records sort as strings, and with its key.
type encodedLine string

const positionBytes = 5

// rareFields are stored as JSON, which is several times slower.
type rareFields struct {
	Request  *harness.Request  `json:",omitzero"`
	Fault    *harness.Fault    `json:",omitzero"`
	Evidence *harness.Evidence `json:",omitzero"`
	Flaws    []harness.Flaw    `json:",omitzero"`
}

func hasRareFields(op *harness.Op) bool {
	return op.Request != nil || op.Fault != nil || op.Evidence != nil || op.Flaws != nil
}

func appendRecord(out []byte, position int, op *harness.Op, t *lineType) ([]byte, error) {
	for i := range positionBytes {
		out = append(out, byte(position>>(8*(positionBytes-1-i))))
	}
	out = appendText(out, op.Key)
	out = appendNumbers(out, int64(t.id), int64(op.Index-position), int64(op.Line-position),
		int64(op.Time), int64(op.Process), int64(len(op.Siblings)))
	for _, s := range op.Siblings {
		out = appendBool(appendText(appendText(out, s.Value), s.Write), s.Tombstone)
	}
	out = appendText(out, op.Value)

	// Most lines have none of the remaining fields, and end here.
	length := len(op.Element) + len(op.Error) + len(op.State) + len(op.Write) + len(op.StoredKey) +
		len(op.Context) + len(op.Token) + len(op.Args) + len(op.Result) + len(op.ErrorKind) +
		len(op.KeyForm) + len(op.ValueForm)
	if length == 0 && !op.Blamed && !op.GivenUp && op.TTL == 0 && !hasNestedFields(op) && !hasRareFields(op) {
		return out, nil
	}

	for _, text := range [...]string{
		op.Element, op.Error, op.State, op.Write, op.StoredKey, op.KeyForm, op.ValueForm, string(op.ErrorKind),
	} {
		out = appendText(out, text)
	}
	for _, data := range [...][]byte{op.Context, op.Token, op.Args, op.Result} {
		out = appendText(out, data)
	}
	out = appendNumbers(appendBool(appendBool(out, op.Blamed), op.GivenUp), int64(op.TTL))
	out = appendNestedFields(out, op)

	if !hasRareFields(op) {
		return out, nil
	}

	rare, err := json.Marshal(rareFields{op.Request, op.Fault, op.Evidence, op.Flaws})
	if err != nil {
		return out, fmt.Errorf("encode history line %d: %w", position+1, err)
	}
	return appendText(out, rare), nil
}

func (l encodedLine) position() (position int) {
	for i := range positionBytes {
		position = position<<8 | int(l[i])
	}
	return position
}

func (l encodedLine) key() string {
	in := decoder{data: string(l), offset: positionBytes}
	return in.text()
}

// dataBytes estimates the record's contribution to [Size.Bytes].
func (l encodedLine) dataBytes() int64 {
	const fixedBytes = 32 // the numbers and lengths
	return int64(max(0, len(l)-fixedBytes))
}

// decode fills in a zero Op, whose strings then share their memory with the record.
func (l encodedLine) decode(op *harness.Op, types []*lineType) error {
	in := decoder{data: string(l), offset: positionBytes}
	position := int64(l.position())
	op.Key = in.text()

	t := types[in.number()]
	op.Kind, op.F, op.Action, op.Node, op.Phase, op.ReadOnly = t.kind, t.f, t.action, t.node, t.phase, t.readOnly
	op.Index, op.Line = int(position+in.number()), int(position+in.number())
	op.Time, op.Process = time.Duration(in.number()), int(in.number())

	if n := in.number(); n > 0 {
		op.Siblings = make([]harness.Sibling, n)
	}
	for i := range op.Siblings {
		op.Siblings[i] = harness.Sibling{Value: in.text(), Write: in.text(), Tombstone: in.bool()}
	}
	op.Value = in.text()
	if in.atEnd() {
		return nil
	}

	op.Element, op.Error, op.State, op.Write, op.StoredKey = in.text(), in.text(), in.text(), in.text(), in.text()
	op.KeyForm, op.ValueForm = in.text(), in.text()
	op.ErrorKind = harness.ErrorKind(in.text())
	op.Context, op.Token, op.Args, op.Result = in.bytes(), in.bytes(), in.bytes(), in.bytes()
	op.Blamed, op.GivenUp, op.TTL = in.bool(), in.bool(), time.Duration(in.number())
	decodeNestedFields(&in, op)
	if in.atEnd() {
		return nil
	}

	var rare rareFields
	if err := json.Unmarshal(in.bytes(), &rare); err != nil {
		return fmt.Errorf("decode history line %d: %w", position+1, err)
	}
	op.Request, op.Fault, op.Evidence = rare.Request, rare.Fault, rare.Evidence
	op.Flaws = rare.Flaws
	return nil
}

// hasNestedFields reports whether a line has one of the lists and structs that are frequent in some
// workloads.
func hasNestedFields(op *harness.Op) bool {
	return op.Keys != nil || op.Owners != nil || op.Page != nil || op.Listing != nil || op.Meta != nil ||
		op.Answer != nil
}

func appendNestedFields(out []byte, op *harness.Op) []byte {
	out = appendTexts(appendTexts(out, op.Keys), op.Owners)
	if out = appendBool(out, op.Page != nil); op.Page != nil {
		out = appendNumbers(appendText(appendText(out, op.Page.Prefix), op.Page.After), int64(op.Page.Limit))
	}
	if out = appendBool(out, op.Listing != nil); op.Listing != nil {
		out = appendText(appendTexts(out, op.Listing.Keys), op.Listing.Next)
	}

	a := op.Answer
	if out = appendBool(out, a != nil); a != nil {
		out = appendText(appendText(out, a.Form), a.Doubt)
		out = appendTexts(appendText(appendText(out, a.Request), a.Text), a.Advice)
	}

	m := op.Meta
	if out = appendBool(out, m != nil); m == nil {
		return out
	}
	out = appendBool(appendBool(appendBool(appendText(out, m.Coordinator), m.Forwarded), m.Degraded), m.Buffered)
	out = appendNumbers(out, int64(m.Hinted), int64(m.Repairs), int64(m.Rounds), int64(m.Attempts))
	out = appendNumbers(out, int64(len(m.Replies)))
	for _, r := range m.Replies {
		out = appendNumbers(appendText(appendText(appendText(out, r.Node), r.For), r.State), int64(r.RTT))
	}
	return out
}

func decodeNestedFields(in *decoder, op *harness.Op) {
	op.Keys, op.Owners = decodeTexts[string](in), decodeTexts[harness.NodeID](in)
	if in.bool() {
		op.Page = &harness.Page{Prefix: in.text(), After: in.text(), Limit: int(in.number())}
	}
	if in.bool() {
		op.Listing = &harness.Listing{Keys: decodeTexts[string](in), Next: in.text()}
	}
	if in.bool() {
		op.Answer = &harness.Answer{
			Form: in.text(), Doubt: harness.AnswerDoubt(in.text()),
			Request: in.text(), Text: in.text(), Advice: decodeTexts[string](in),
		}
	}
	if !in.bool() {
		return
	}

	op.Meta = &harness.Meta{
		Coordinator: harness.NodeID(in.text()), Forwarded: in.bool(), Degraded: in.bool(), Buffered: in.bool(),
		Hinted: int(in.number()), Repairs: int(in.number()), Rounds: int(in.number()), Attempts: int(in.number()),
	}
	replies := int(in.number())
	op.Meta.Replies = slices.Grow(op.Meta.Replies, replies)
	for range replies {
		op.Meta.Replies = append(op.Meta.Replies, harness.Reply{
			Node: harness.NodeID(in.text()), For: harness.NodeID(in.text()),
			State: in.text(), RTT: time.Duration(in.number()),
		})
	}
}
