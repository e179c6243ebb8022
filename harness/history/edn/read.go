package edn

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history"
	"cartwheel/internal/workload/txn"
)

// Options of a reader.
type Options struct {
	// Independent says that values are [key value] pairs, as Jepsen's independent generators write
	// them. Read detects them without this option if a read is invoked with [key nil].
	Independent bool
	Shape       Shape
	// Sessions matters for transactions without invocations. It keeps the order of each process's
	// transactions; otherwise all of them count as concurrent.
	Sessions bool
	// Indexed, unless it is nil, is set to true if the operations have kept their :index.
	Indexed *bool
}

// HeadBytes is how much of a file [Is] and [IsJSON] need.
const HeadBytes = 64 << 10

// Is reports whether the beginning of a file looks like one of Jepsen's histories rather than JSON
// lines. [Read] also reads a log whose first operation comes later.
func Is(head []byte) bool {
	head = bytes.TrimPrefix(head, []byte(history.ByteOrderMark))
	if isTextHistoryOrLog(head) {
		return slices.ContainsFunc(bytes.Split(head, []byte("\n")), func(line []byte) bool {
			return printedOpPattern.Match(bytes.TrimSpace(line))
		})
	}
	head = bytes.TrimLeft(head, " \t\r\n,[(")
	return bytes.HasPrefix(head, []byte("#")) || bytes.HasPrefix(head, []byte(";")) ||
		bytes.HasPrefix(head, []byte("{")) && bytes.HasPrefix(bytes.TrimLeft(head[1:], " \t\r\n,"), []byte(":"))
}

// Read returns the client operations of a history. An error names the line. Operations of the
// nemesis and an incomplete last one are left out; notes says so. No operation may exceed
// [history.LineMax] or [history.DepthMax].
//
// Operations keep their :index if it grows from one to the next; otherwise the index is the
// position in the file, from 0, as in jepsen.history. Their times are those of the file, if it has
// any.
func Read(r io.Reader, o Options) (ops []harness.Op, notes []string, err error) {
	in := bufio.NewReaderSize(r, HeadBytes)
	head, err := in.Peek(HeadBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, nil, err
	}

	text, find := bytes.TrimPrefix(head, []byte(history.ByteOrderMark)), readRecords
	if isTextHistoryOrLog(text) {
		find = readRecordsFromLog
	}

	_, _ = in.Discard(len(head) - len(text)) // discarding buffered bytes cannot fail
	all, notes, err := find(in)
	if err != nil {
		return nil, notes, err
	}
	return recordsToOps(all, notes, o)
}

// recordsToOps turns records into operations.
func recordsToOps(all *packedRecords, notes []string, o Options) ([]harness.Op, []string, error) {
	p := parser{
		options: o, ops: make([]harness.Op, 0, all.count), open: map[int]openInvocation{},
		processNumberByName: map[string]int{},
	}

	for _, rec := range all.all() {
		f := jepsenFunctions[keywordText(rec.f)]
		if p.options.Shape == AnyShape && isMultiOpOrEmptyTxn(rec.f, rec.value) {
			p.options.Shape = Transactions
		}
		p.hasAdds = p.hasAdds || f == harness.Add || f == harness.Append
		p.hasWrites = p.hasWrites || f == harness.Put || f == harness.CAS
		if n, err := strconv.Atoi(string(rec.process)); err == nil {
			p.firstNamedProcess = max(p.firstNamedProcess, n+1)
		}
	}

	if p.options.Shape == Transactions && !hasInvocations(all) {
		all = withSyntheticInvocations(all, o.Sessions)
		note := "all transactions count as concurrent"
		if o.Sessions {
			note = "a transaction counts as beginning when the previous one of its process ends"
		}
		notes = append(notes, "there are no invocations: "+note)
	}

	if !o.Independent && hasIndependentKeys(all) {
		p.options.Independent = true
		notes = append(notes, "values are [key value] pairs: each key is checked independently")
	}

	for i, rec := range all.all() {
		if err := p.addRecord(i, *rec); err != nil {
			return nil, notes, fmt.Errorf("line %d: %w", rec.line, err)
		}
	}

	if p.skipped > 0 {
		notes = append(notes, fmt.Sprintf("%d lines of the nemesis or without an operation were left out", p.skipped))
	}
	if p.nilReads > 0 {
		notes = append(notes, fmt.Sprintf("%d reads are :ok with nil, which says nothing about the value", p.nilReads))
	}
	if len(p.processNumberByName) > 0 {
		notes = append(notes, fmt.Sprintf("processes with names have numbers from %d on", p.firstNamedProcess))
	}

	p.applyFileIndices()
	if slices.ContainsFunc(p.ops, func(op harness.Op) bool { return op.F == harness.Append }) {
		p.treatEmptyAsMissing()
	}
	return p.ops, notes, nil
}

// treatEmptyAsMissing treats empty strings as missing values. In a history that appends text, the
// empty string is the initial state of a key.
func (p *parser) treatEmptyAsMissing() {
	for i := range p.ops {
		op := &p.ops[i]
		if op.Value == emptyString {
			op.Value = ""
		}
		op.Siblings = slices.DeleteFunc(op.Siblings, func(s harness.Sibling) bool {
			return s.Value == emptyString
		})
	}
}

// hasIndependentKeys reports whether all values are [key value] pairs. That needs evidence: a read
// that is invoked with [key nil] instead of nil, or a transaction whose first item is a key instead
// of a micro-operation.
func hasIndependentKeys(all *packedRecords) (found bool) {
	for _, r := range all.all() {
		kind, f := harness.Kind(keywordText(r.kind)), jepsenFunctions[keywordText(r.f)]
		if keywordText(r.f) == "txn" { // [key [[:r 1 nil]]]
			pair, ok := collectionItemsUpTo(2, r.value)
			if !ok || len(pair) != 2 || pair[0][0] == '[' {
				return false
			}
			found = true
			continue
		}
		if f == "" || kind != harness.Invoke && (kind != harness.OK || isNil(r.value)) {
			continue
		}
		pair, ok := collectionItemsUpTo(2, r.value)
		if !ok || len(pair) != 2 {
			return false
		}
		found = found || f == harness.Get && kind == harness.Invoke && string(pair[1]) == "nil"
	}
	return found
}

// jepsenFunctions maps Jepsen's names of client operations to ours.
var jepsenFunctions = map[string]string{
	"read": harness.Get, "r": harness.Get, "get": harness.Get,
	"write": harness.Put, "w": harness.Put, "put": harness.Put,
	"cas": harness.CAS, "compare-and-set": harness.CAS, "compare-and-swap": harness.CAS,
	"add": harness.Add, "append": harness.Append,
	"broadcast": harness.Add, // Maelstrom checks its broadcast workload as a set
}

// keywordText returns the name of a keyword without its colon. In JSON the keyword is a string.
func keywordText(form []byte) string {
	form = bytes.Trim(form, `":`)
	for _, common := range [...]string{"invoke", "ok", "read", "write", "add"} {
		if string(form) == common {
			return common // this avoids an allocation for each line
		}
	}
	return string(form)
}

// isNil reports whether a field is nil or missing, which is the same in Clojure.
func isNil(form []byte) bool { return len(form) == 0 || string(form) == "nil" }

// openInvocation is an invocation without a completion.
type openInvocation struct {
	at int    // its position in parser.ops
	f  []byte // its :f in the file
}

type parser struct {
	options             Options
	ops                 []harness.Op
	open                map[int]openInvocation // invocations without a completion, by process
	indices             []int                  // the :index of each operation, until one is missing or out of order
	processNumberByName map[string]int         // the numbers given to processes that have names in the file
	firstNamedProcess   int                    // the first number for a named process
	hasWrites           bool                   // the history has a write or a cas
	hasAdds             bool                   // the history has an add or an append
	skipped             int
	nilReads            int // reads that were answered with nil
	clock               int64
}

// addRecord adds the operation of a record. place is the record's position, and its default index.
func (p *parser) addRecord(place int, r opRecord) error {
	process, err := p.processNumber(r)
	if err != nil {
		return err
	}
	if process < 0 {
		p.skipped++
		return nil
	}

	kind := harness.Kind(keywordText(r.kind))
	if !slices.Contains([]harness.Kind{harness.Invoke, harness.OK, harness.Fail, harness.Info}, kind) {
		if len(r.kind) == 0 {
			return errors.New("type is missing: want :invoke, :ok, :fail or :info")
		}
		return fmt.Errorf("type %.60s is none of :invoke, :ok, :fail, :info", r.kind)
	}

	inv, completes := p.open[process]
	if kind == harness.Info && !completes {
		p.skipped++ // it belongs to no operation; knossos.history/complete skips it too
		return nil
	}

	p.clock++ // without times, the order of operations is the time
	if t, err := strconv.ParseInt(string(r.time), 10, 64); err == nil {
		p.clock = t
	}
	if i, err := strconv.Atoi(string(r.index)); err == nil && len(p.indices) == len(p.ops) &&
		i >= 0 && (len(p.indices) == 0 || i > p.indices[len(p.indices)-1]) {
		p.indices = append(p.indices, i)
	}

	op := harness.Op{Index: place, Line: r.line, Process: process, Kind: kind, Time: time.Duration(p.clock)}
	if kind == harness.Invoke && string(r.final) == "true" {
		op.Phase = harness.Final
	}

	switch custom := p.options.Shape == Transactions || p.options.Shape == Bank; {
	case custom && (kind == harness.Invoke || !completes):
		if err = p.parseCustomInvocation(&op, r); kind == harness.Invoke {
			p.open[process] = openInvocation{len(p.ops), r.f}
		}
	case custom:
		delete(p.open, process)
		err = p.parseCustomCompletion(&op, r, inv)
	case kind == harness.Invoke:
		p.open[process] = openInvocation{len(p.ops), r.f}
		err = p.parseInvocation(&op, r)
	case completes:
		delete(p.open, process)
		err = p.parseCompletion(&op, r, inv)
	default: // a completion without an invocation, which a history.Validator reports
		err = p.parseInvocation(&op, r)
	}

	p.ops = append(p.ops, op)
	return err
}

// processNumber returns the number of a client's process, or -1 for the nemesis. Jepsen's clients
// have numbers. A process with a name counts as a client if its function is a client operation.
func (p *parser) processNumber(r opRecord) (int, error) {
	name := keywordText(r.process)
	if n, err := strconv.Atoi(name); err == nil && n >= 0 {
		return n, nil
	}

	client := len(r.f) == 0 || keywordText(r.f) == "txn" || jepsenFunctions[keywordText(r.f)] != "" ||
		p.options.Shape == Bank && keywordText(r.f) == "transfer"
	switch {
	case r.process == nil && p.options.Shape == Transactions:
		return 0, nil // one client, as in elle-cli's example of a long fork
	case r.process == nil:
		return 0, errNoProcess
	case name == "nemesis", !client && len(r.process) > 0:
		return harness.NemesisProcess, nil
	case name == "", name == "nil", !strings.ContainsAny(string(r.process[:1]), `:"`):
		return 0, fmt.Errorf("process %.60s: want a number from 0 or a name", r.process)
	}

	if _, ok := p.processNumberByName[name]; !ok {
		p.processNumberByName[name] = p.firstNamedProcess + len(p.processNumberByName)
	}
	return p.processNumberByName[name], nil
}

// applyFileIndices sets the indices to the file's own, if all operations have one.
func (p *parser) applyFileIndices() {
	if len(p.indices) != len(p.ops) {
		return
	}
	for i := range p.ops {
		p.ops[i].Index = p.indices[i]
	}
	if p.options.Indexed != nil {
		*p.options.Indexed = true
	}
}

// parseInvocation sets the operation's function and arguments.
func (p *parser) parseInvocation(op *harness.Op, r opRecord) error {
	f, value, err := p.parseFunctionAndValue(op, r)
	if err != nil {
		return err
	}

	switch op.F = jepsenFunctions[f]; op.F {
	case harness.Get:
	case harness.Put:
		op.Value, err = p.parseValue(value)
	case harness.CAS:
		pair, ok := collectionItemsUpTo(2, value)
		if !ok || len(pair) != 2 {
			return fmt.Errorf(":%s wants [old new], got %.60s", f, value)
		}
		if op.Element, err = p.parseValue(pair[0]); err == nil {
			op.Value, err = p.parseValue(pair[1])
		}
	case harness.Add, harness.Append:
		op.Element, err = elementToString(value)
	default:
		return fmt.Errorf("function :%.60s is none of :read, :write, :cas, :add, :append", f)
	}
	return err
}

// parseFunctionAndValue returns an operation's function and value, and sets the key. It unpacks the
// [key value] pairs of independent keys, and transactions with one micro-operation.
func (p *parser) parseFunctionAndValue(op *harness.Op, r opRecord) (f string, value []byte, err error) {
	f, value = keywordText(r.f), r.value
	if r.key != nil {
		if op.Key, err = elementToString(r.key); err != nil {
			return "", nil, err
		}
	}

	if p.options.Independent {
		pair, ok := collectionItemsUpTo(2, value)
		if !ok || len(pair) != 2 {
			return "", nil, fmt.Errorf("independent keys want a value [key value], got %.60s", value)
		}
		if op.Key, err = elementToString(pair[0]); err != nil {
			return "", nil, err
		}
		value = pair[1]
	}

	switch {
	case f == "" && !bytes.HasPrefix(value, []byte("[")):
		return "", nil, errors.New("function is missing")
	case f != "" && f != "txn": // Elle's histories may leave :f out
		return f, value, nil
	}

	var micro [][]byte
	ops, ok := collectionItemsUpTo(1, value)
	if ok && len(ops) == 1 {
		micro, ok = collectionItems(ops[0])
	}
	if !ok || len(micro) != 3 {
		return "", nil, fmt.Errorf("this model takes a transaction of one micro-operation [f key value], got %.60s; "+
			"txn-list-append and txn-rw-register take more", value)
	}

	key, err := elementToString(micro[1])
	if err != nil {
		return "", nil, err
	}
	if p.options.Independent { // each independent key has lists or registers of its own
		key = op.Key + "/" + key
	}
	op.Key = key
	return keywordText(micro[0]), micro[2], nil
}

// parseCompletion sets the fields of a completion, and takes those that it omits from the
// invocation. If it contradicts the invocation, it keeps its own values, and a [history.Validator]
// reports that.
func (p *parser) parseCompletion(op *harness.Op, r opRecord, o openInvocation) error {
	inv := &p.ops[o.at]
	op.F, op.Value, op.Element, op.Key = inv.F, inv.Value, inv.Element, inv.Key
	if s := strings.TrimSpace(string(r.reason)); s != "" && s != "nil" {
		op.Error = s
	}

	if inv.F == harness.CAS && op.Kind == harness.Fail {
		// In Jepsen :fail means that nothing was changed. In our histories a failed cas without a
		// reason has seen another value.
		switch op.Error {
		case "":
			op.Error = "fail without a reason"
		case casMismatchError:
			op.Error = ""
		}
	}

	if r.f == nil {
		r.f = o.f
	}

	stated := harness.Op{Key: inv.Key}
	err := p.parseInvocation(&stated, r)
	if err != nil || isNil(r.value) { // only the fields :f and :key can be compared
		if f := keywordText(r.f); f != keywordText(o.f) && f != txn.Txn {
			op.F = cmp.Or(jepsenFunctions[f], f)
		}
		keyInValue := p.options.Independent || keywordText(o.f) == txn.Txn
		if key, err := elementToString(r.key); err == nil && !keyInValue {
			op.Key = key
		}
		switch {
		case op.Kind != harness.OK || op.F != inv.F:
			return nil
		case !isNil(r.value):
			return err
		case op.F == harness.Get:
			p.interpretNilRead(op, keywordText(r.f), r)
		}
		return nil
	}

	op.F, op.Key = stated.F, stated.Key
	_, isNumber := canonicalNumber(stated.Value + stated.Element)
	switch {
	case op.F == harness.Get && op.Kind == harness.OK:
		return p.parseReadResult(op, r)
	case stated.Value == "" && stated.Element == "":
	case inv.Value == "" && inv.Element == "":
		if op.Kind == harness.OK { // the client chose the value, as knossos.history/complete allows
			op.Value, op.Element = stated.Value, stated.Element
			inv.Value, inv.Element = stated.Value, stated.Element
		}
	case op.Kind == harness.OK, op.F == harness.CAS, isNumber:
		// Any other value of a :fail or an :info may be an error, such as :timed-out.
		op.Value, op.Element = stated.Value, stated.Element
	}
	return nil
}

// parseValue converts the value of a key. In a history of writes, a set differs from a vector of
// the same elements. In a history of adds, both are just ways to list the elements of the key.
func (p *parser) parseValue(value []byte) (string, error) {
	if p.hasWrites && bytes.HasPrefix(value, []byte("#{")) {
		return canonicalForm(value)
	}
	return valueToString(value)
}

// parseReadResult sets the result of a read.
func (p *parser) parseReadResult(op *harness.Op, r opRecord) error {
	f, value, err := p.parseFunctionAndValue(op, r)
	if err != nil {
		return err
	}
	switch shown, err := p.parseValue(value); {
	case err != nil && len(value) > 0:
		return err
	case shown != "":
		op.Siblings = []harness.Sibling{{Value: shown}}
	default:
		p.interpretNilRead(op, f, r)
	}
	return nil
}

// interpretNilRead interprets a read that returned nil. For sets, lists and counters nil means
// empty, as in Jepsen's set-full. So it does in Elle's transactions, whose reads are :r. For a
// register, nil means that the result is unknown, as in Knossos, so the read counts as failed.
func (p *parser) interpretNilRead(op *harness.Op, f string, r opRecord) {
	if p.hasAdds && !p.hasWrites || f == "r" || r.absent != nil {
		return
	}
	p.nilReads++
	op.Kind, op.Error = harness.Fail, "the read does not say what it saw"
}
