package isolation

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/history"
	"cartwheel/harness/history/txn"
)

// A transaction is an invocation with its outcome.
type transaction struct {
	id int32 // the number of its node in graphs
	// done equals inv if the transaction never completed. Both are nil for a transaction that the
	// history omits, see [Options.AllowUnrecordedWrites].
	inv, done *harness.Op
	outcome   harness.Kind
	committed bool      // the transaction succeeded, or a read shows one of its writes
	steps     []microOp // only the writes, unless the transaction succeeded
}

// A microOp is a micro-operation.
type microOp struct {
	key   *keyHistory
	wrote *version   // nil in a read
	read  []*version // the elements of a list, or the value of a register; empty: none
}

// A version is a value or an element of a key.
type version struct {
	value            string       // canonical JSON
	writer           *transaction // nil: nobody wrote it
	previousOwnWrite *version     // the writer's previous write of the same key
	isIntermediate   bool         // the writer wrote the key again
	position         int          // the index in keyHistory.order; unordered if no read shows it
	// readers are the transactions that read this version before they had written the key
	// themselves. updaters are the readers that then wrote the key.
	readers, updaters []*transaction
	seenIn            *microOp // the last read that showed this version, to detect duplicates
}

const unordered = math.MaxInt

// A keyHistory holds what is known about the versions of one key.
type keyHistory struct {
	name     string
	versions map[string]*version
	written  []*version // in the order of the invocations
	initial  version    // the state before all writes

	order           []*version   // the longest read of a list
	longestReader   *transaction // the transaction that made the longest read
	unorderedWrites []*version   // last writes of committed transactions whose order no read shows

	readers int // how many committed transactions read the key
	// Whether a read showed another transaction's write: sawRecordedWrite for a write that is in
	// the history, sawUnrecordedWrite for a write that the history omits.
	sawRecordedWrite, sawUnrecordedWrite bool

	ambiguous         bool // a value does not identify its writer, so nothing can be inferred
	hasAnomalousReads bool // reads are anomalous, so only the order within the longest read is known

	// State of the transaction that checkReads is examining.
	currentTxn           *transaction
	wasRead              bool       // currentTxn has read the key
	ownWrites            []*version // currentTxn's writes of the key so far
	lastTxnRead          *microOp   // currentTxn's last read of the key
	readWithoutOwnWrites []*version // snapshot without currentTxn's own writes
}

// An analysis is the state of one check.
type analysis struct {
	Options
	txns         []*transaction
	keys         []*keyHistory
	byName       map[string]*keyHistory
	doubts       []string
	in           jsontext.Decoder
	decoderInput bytes.Buffer // the input of the decoder
}

// isTxn reports whether a line belongs to a transaction of a client or of the final reads.
func isTxn(op *harness.Op) bool {
	return op.F == txn.Txn && op.Process >= 0 || op.F == harness.ReplicaRead && op.Action == txn.Txn
}

// loadTransactions reads the transactions of a history.
func (a *analysis) loadTransactions(h []harness.Op) error {
	a.byName = make(map[string]*keyHistory)
	for _, p := range history.Pairs(h) {
		if !isTxn(&h[p.Invoke]) {
			continue
		}
		t := &transaction{inv: &h[p.Invoke], done: &h[p.Invoke], outcome: harness.Info}
		if p.Completion >= 0 {
			t.done, t.outcome = &h[p.Completion], h[p.Completion].Kind
		}
		t.committed = t.outcome == harness.OK
		a.addTransaction(t)
		if err := a.loadSteps(t); err != nil {
			return err
		}
		for _, o := range t.steps {
			if o.wrote != nil {
				a.recordWrite(t, o.key, o.wrote)
			}
		}
	}
	return nil
}

// loadSteps sets the steps of a transaction. It fails if the completion does not repeat the
// functions, keys and written values of the invocation. A transaction that did not succeed needs no
// result, and its result may lack the last steps.
func (a *analysis) loadSteps(t *transaction) error {
	requested, err := a.decodeSteps(t.inv.Args, false)
	onlyResult := t.committed && len(t.inv.Args) == 0
	if err != nil && !onlyResult {
		return fmt.Errorf("%s: %w: %.80s", describeLineOrIndex(t.inv), err, t.inv.Args)
	}

	answered, err := a.decodeSteps(t.done.Result, t.committed)
	if err != nil && t.committed {
		return fmt.Errorf("%s: %w: %.80s", describeLineOrIndex(t.done), err, t.done.Result)
	}

	repeated := requested
	if !t.committed {
		repeated = requested[:min(len(requested), len(answered))]
	}

	sameStep := func(a, b microOp) bool { return a.key == b.key && a.wrote == b.wrote }
	if !onlyResult && !slices.EqualFunc(repeated, answered, sameStep) {
		return fmt.Errorf("%s: completion does not repeat its invocation of %s: "+
			"the steps were %.200s and are %.200s",
			describeLineOrIndex(t.done), describeLineOrIndex(t.inv), t.inv.Args, t.done.Result)
	}
	if t.steps = answered; !t.committed {
		t.steps = slices.DeleteFunc(requested, func(o microOp) bool { return o.wrote == nil })
	}
	return nil
}

// describeLineOrIndex names an operation by its line in the file, or by its index if it came from
// no file.
func describeLineOrIndex(op *harness.Op) string {
	if op.Line > 0 {
		return fmt.Sprint("line ", op.Line)
	}
	return fmt.Sprint("op ", op.Index)
}

func (a *analysis) addTransaction(t *transaction) {
	t.id = int32(len(a.txns))
	a.txns = append(a.txns, t)
}

var errShape = errors.New(`a transaction is a list of micro-operations such as ["r","x",null]`)

// expectToken reads a token of the given kind.
func (a *analysis) expectToken(kind jsontext.Kind) bool {
	token, err := a.in.ReadToken()
	return err == nil && token.Kind() == kind
}

// decodeSteps parses a list of micro-operations. It skips the values of reads unless results is
// set.
func (a *analysis) decodeSteps(text []byte, results bool) (steps []microOp, err error) {
	a.decoderInput = *bytes.NewBuffer(text)
	a.in.Reset(&a.decoderInput)
	if !a.expectToken('[') {
		return nil, errShape
	}
	for a.in.PeekKind() != ']' {
		o, err := a.decodeStep(results)
		if err != nil {
			return nil, err
		}
		steps = append(steps, o)
	}
	return steps, nil
}

func (a *analysis) decodeStep(results bool) (o microOp, err error) {
	if !a.expectToken('[') {
		return o, errShape
	}

	f, err := a.in.ReadToken()
	if err != nil {
		return o, errShape
	}

	function := f.String()
	name, err := a.in.ReadToken()
	if err != nil || name.Kind() != '"' && name.Kind() != '0' {
		return o, errShape
	}

	switch o.key = a.ensureKey(name.String()); {
	case function == txn.Read && (!results || a.in.PeekKind() == 'n'):
		if a.in.SkipValue() != nil {
			err = errShape
		}
	case function == txn.Read:
		o.read, err = a.decodeRead(o.key)
	case function == txn.Append && !a.Registers, function == txn.Write && a.Registers:
		o.wrote, err = a.decodeVersion(o.key)
	case a.Registers:
		err = fmt.Errorf(`registers have the micro-operations "r" and "w", not %.20q`, function)
	default:
		err = fmt.Errorf(`lists have the micro-operations "r" and "append", not %.20q`, function)
	}

	if err == nil && !a.expectToken(']') {
		err = errShape
	}
	return o, err
}

// decodeRead parses the value that a read returned.
func (a *analysis) decodeRead(k *keyHistory) (read []*version, err error) {
	if a.Registers {
		v, err := a.decodeVersion(k)
		if err != nil || a.isInitial(v) {
			return nil, err
		}
		return []*version{v}, nil
	}
	if !a.expectToken('[') {
		return nil, errors.New("a read of a list returns a list or null")
	}

	for a.in.PeekKind() != ']' {
		v, err := a.decodeVersion(k)
		if err != nil {
			return nil, err
		}
		read = append(read, v)
	}

	a.expectToken(']')
	return read, nil
}

func (a *analysis) ensureKey(name string) *keyHistory {
	k := a.byName[name]
	if k == nil {
		k = &keyHistory{name: name, versions: make(map[string]*version)}
		a.byName[name], a.keys = k, append(a.keys, k)
	}
	return k
}

// decodeVersion parses the next value, and returns the version of the key that has this value.
func (a *analysis) decodeVersion(k *keyHistory) (*version, error) {
	text, err := a.in.ReadValue()
	if err != nil {
		return nil, errShape
	}
	if v := k.versions[string(text)]; v != nil {
		return v, nil
	}
	value := canonicalJSON(text)
	if k.versions[value] == nil {
		k.versions[value] = &version{value: value, position: unordered}
	}
	return k.versions[value], nil
}

// canonicalJSON returns equal text for equal values. Stores without types return the number 5 as
// "5", and some languages print it as 5.0.
func canonicalJSON(text jsontext.Value) string {
	inner := string(bytes.Trim(text, `"`))
	if n, err := strconv.ParseInt(inner, 10, 64); err == nil && strconv.FormatInt(n, 10) == inner {
		return inner
	}
	canonical := text.Clone()
	if canonical.Canonicalize(jsontext.CanonicalizeRawInts(false)) != nil {
		return string(text)
	}
	return string(canonical)
}

// recordWrite makes a transaction the writer of a version.
func (a *analysis) recordWrite(t *transaction, k *keyHistory, v *version) {
	switch {
	case t.outcome == harness.Fail:
		if v.writer == nil { // a client may send the value of a failed transaction again
			v.writer = t
		}
	case v.writer != nil && v.writer.outcome != harness.Fail:
		a.excludeKey(k, fmt.Sprintf("the value %.60s was written twice", v.value))
	case a.Registers && a.isInitial(v):
		a.excludeKey(k, fmt.Sprintf("%s was written, which is also its initial state", v))
	default:
		if n := len(k.written); n > 0 && k.written[n-1].writer == t {
			v.previousOwnWrite, k.written[n-1].isIntermediate = k.written[n-1], true
		}
		v.writer, k.written = t, append(k.written, v)
	}
}

func (a *analysis) isInitial(v *version) bool {
	return v.value == "null" || a.Initial != "" && strings.Trim(v.value, `"`) == a.Initial
}

// excludeKey excludes a key from the check. The finding names only the first such key.
func (a *analysis) excludeKey(k *keyHistory, why string) {
	if k.ambiguous = true; len(a.doubts) == 0 {
		a.doubts = append(a.doubts,
			fmt.Sprintf("key %s cannot be checked, because writes must be unique and %s", k, why))
	}
}
