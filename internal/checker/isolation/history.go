package isolation

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"cartwheel/harness"
	"cartwheel/harness/history"
	"cartwheel/internal/workload/txn"
)

// A transaction is an invocation with its outcome.
type transaction struct {
	id        int32       // its node in graphs
	inv, done *harness.Op // done is inv if it never completed; both are nil if it is assumed
	outcome   harness.Kind
	committed bool   // it succeeded, or a read shows one of its writes
	steps     []step // without the reads, unless it succeeded
}

// A step is a micro-operation.
type step struct {
	key   *key
	wrote *version   // nil in a read
	read  []*version // the elements of a list, or the value of a register; empty: none
}

// A version is a value or an element of a key.
type version struct {
	value    string       // as JSON
	writer   *transaction // nil: nobody wrote it
	previous *version     // the writer's write of the key before this one
	replaced bool         // the writer wrote the key again
	position int          // in the key's order; unordered: no read shows it
	// Transactions that read the key in this state before they wrote it themselves, and those of
	// them that then wrote it.
	readers, updaters []*transaction
	seenIn            *step // the last read in which it was found, to detect duplicates
}

const unordered = math.MaxInt

// A key holds what is known about the versions of one key.
type key struct {
	name     string
	versions map[string]*version
	written  []*version // in the order of the invocations
	initial  version    // the state before all writes

	order   []*version   // lists: the longest read
	witness *transaction // that read it
	open    []*version   // last writes of committed transactions whose order no read shows

	ambiguous bool // a value does not identify its writer, so nothing can be inferred
	broken    bool // its reads are anomalous in a way that leaves no order of versions

	// Of the transaction that is being examined.
	user     *transaction
	own      []*version // its writes so far
	snapshot *step      // its last read
	base     []*version // that read without its own writes
}

// An analysis is the state of one check.
type analysis struct {
	Options
	txns   []*transaction
	keys   []*key
	byName map[string]*key
	doubts []string
	in     jsontext.Decoder
}

// isTxn reports whether a line belongs to a transaction of a client or of the final reads.
func isTxn(op *harness.Op) bool {
	return op.F == txn.Txn && op.Process >= 0 || op.F == harness.ReplicaRead && op.Action == txn.Txn
}

// load reads the transactions of a history.
func (a *analysis) load(h []harness.Op) error {
	a.byName = make(map[string]*key)
	for _, p := range history.Pairs(h) {
		if !isTxn(&h[p.Invoke]) {
			continue
		}
		t := &transaction{inv: &h[p.Invoke], done: &h[p.Invoke], outcome: harness.Info}
		if p.Completion >= 0 {
			t.done, t.outcome = &h[p.Completion], h[p.Completion].Kind
		}
		t.committed = t.outcome == harness.OK
		a.add(t)
		text := t.inv.Args
		if t.committed {
			text = t.done.Result
		}
		if err := a.decode(t, text); err != nil {
			return fmt.Errorf("op %d: %w: %.80s", t.done.Index, err, text)
		}
	}
	return nil
}

func (a *analysis) add(t *transaction) {
	t.id = int32(len(a.txns))
	a.txns = append(a.txns, t)
}

var errShape = errors.New(`a transaction is a list of micro-operations such as ["r","x",null]`)

// expect reads a token of the given kind.
func (a *analysis) expect(kind jsontext.Kind) bool {
	token, err := a.in.ReadToken()
	return err == nil && token.Kind() == kind
}

func (a *analysis) decode(t *transaction, text []byte) error {
	a.in.Reset(bytes.NewBuffer(text))
	if !a.expect('[') {
		return errShape
	}
	for a.in.PeekKind() != ']' {
		if !a.expect('[') {
			return errShape
		}
		f, err := a.in.ReadToken()
		if err != nil {
			return errShape
		}
		function := f.String()
		name, err := a.in.ReadToken()
		if err != nil || name.Kind() != '"' && name.Kind() != '0' {
			return errShape
		}
		switch k := a.key(name.String()); {
		case function == txn.Read:
			err = a.decodeRead(t, k)
		case function == txn.Append && !a.Registers, function == txn.Write && a.Registers:
			err = a.decodeWrite(t, k)
		case a.Registers:
			err = fmt.Errorf(`registers have the micro-operations "r" and "w", not %.20q`, function)
		default:
			err = fmt.Errorf(`lists have the micro-operations "r" and "append", not %.20q`,
				function)
		}
		if err != nil {
			return err
		}
		if !a.expect(']') {
			return errShape
		}
	}
	return nil
}

func (a *analysis) key(name string) *key {
	k := a.byName[name]
	if k == nil {
		k = &key{name: name, versions: make(map[string]*version)}
		a.byName[name], a.keys = k, append(a.keys, k)
	}
	return k
}

// version reads a value of a key.
func (a *analysis) version(k *key) (*version, error) {
	text, err := a.in.ReadValue()
	if err != nil {
		return nil, errShape
	}
	if v := k.versions[string(text)]; v != nil {
		return v, nil
	}
	value := canonical(text)
	if k.versions[value] == nil {
		k.versions[value] = &version{value: value, position: unordered}
	}
	return k.versions[value], nil
}

// canonical returns equal text for equal values. Stores without types return the number 5 as "5",
// and some languages print it as 5.0.
func canonical(text jsontext.Value) string {
	inner := string(bytes.Trim(text, `"`))
	if n, err := strconv.ParseInt(inner, 10, 64); err == nil && strconv.FormatInt(n, 10) == inner {
		return inner
	}
	same := text.Clone()
	if same.Canonicalize(jsontext.CanonicalizeRawInts(false)) != nil {
		return string(text)
	}
	return string(same)
}

func (a *analysis) decodeRead(t *transaction, k *key) error {
	s := step{key: k}
	switch kind := a.in.PeekKind(); {
	case kind == 'n' || t.outcome != harness.OK:
		if a.in.SkipValue() != nil {
			return errShape
		}
	case a.Registers:
		v, err := a.version(k)
		if err != nil {
			return err
		}
		if !a.isInitial(v) {
			s.read = []*version{v}
		}
	case !a.expect('['):
		return errors.New("a read of a list returns a list or null")
	default:
		for a.in.PeekKind() != ']' {
			v, err := a.version(k)
			if err != nil {
				return err
			}
			s.read = append(s.read, v)
		}
		a.expect(']')
	}
	if t.outcome == harness.OK {
		t.steps = append(t.steps, s)
	}
	return nil
}

func (a *analysis) decodeWrite(t *transaction, k *key) error {
	v, err := a.version(k)
	if err != nil {
		return err
	}
	t.steps = append(t.steps, step{key: k, wrote: v})
	switch {
	case t.outcome == harness.Fail:
		if v.writer == nil { // a client may send the value of a failed transaction again
			v.writer = t
		}
	case v.writer != nil && v.writer.outcome != harness.Fail:
		a.giveUp(k, fmt.Sprintf("the value %.60s was written twice", v.value))
	case a.Registers && a.isInitial(v):
		a.giveUp(k, fmt.Sprintf("%s was written, which is also its initial state", v))
	default:
		if n := len(k.written); n > 0 && k.written[n-1].writer == t {
			v.previous, k.written[n-1].replaced = k.written[n-1], true
		}
		v.writer, k.written = t, append(k.written, v)
	}
	return nil
}

func (a *analysis) isInitial(v *version) bool {
	return v.value == "null" || a.Initial != "" && strings.Trim(v.value, `"`) == a.Initial
}

// giveUp excludes a key from the check. Only the first such key is named.
func (a *analysis) giveUp(k *key, why string) {
	if k.ambiguous = true; len(a.doubts) == 0 {
		a.doubts = append(a.doubts, fmt.Sprintf(
			"key %s cannot be checked, because writes must be unique and %s", k, why))
	}
}
