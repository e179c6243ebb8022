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
	"cartwheel/harness/history/txn"
)

// Options of a reader.
type Options struct {
	// Independent says that values are [key value] pairs, as Jepsen's independent generators write
	// them. Load detects them without this option if a read is invoked with [key nil].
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
// lines. [Load] also reads a log whose first operation comes later.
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

// Load reads a history, and leaves the conversion of its operations to [History.ForEach]. An error
// names the line. No operation may exceed [history.LineMax] or [history.DepthMax].
func Load(r io.Reader, o Options) (*History, error) {
	in := bufio.NewReaderSize(r, HeadBytes)
	head, err := in.Peek(HeadBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}

	text, find := bytes.TrimPrefix(head, []byte(history.ByteOrderMark)), readRecords
	if isTextHistoryOrLog(text) {
		find = readRecordsFromLog
	}

	_, _ = in.Discard(len(head) - len(text)) // discarding buffered bytes cannot fail
	all, notes, err := find(in)
	if err != nil {
		return nil, err
	}
	return newHistory(all, notes, o), nil
}

// jepsenFunctions maps Jepsen's names of client operations to ours.
var jepsenFunctions = map[string]string{
	"read": harness.Get, "r": harness.Get, "get": harness.Get,
	"write": harness.Put, "w": harness.Put, "put": harness.Put,
	"cas": harness.CAS, "compare-and-set": harness.CAS, "compare-and-swap": harness.CAS,
	"delete": harness.Delete, "add": harness.Add, "append": harness.Append,
	"broadcast": harness.Add, // Maelstrom checks its broadcast workload as a set
}

// keywordText returns the name of a keyword without its colon. In JSON the keyword is a string.
func keywordText(form []byte) string {
	for len(form) > 0 && (form[0] == ':' || form[0] == '"') { // bytes.Trim takes several times as long
		form = form[1:]
	}
	for len(form) > 0 && (form[len(form)-1] == ':' || form[len(form)-1] == '"') {
		form = form[:len(form)-1]
	}

	for _, common := range [...]string{"invoke", "ok", "read", "write", "add"} {
		if string(form) == common {
			return common // this avoids an allocation for each line
		}
	}
	return string(form)
}

// isNil reports whether a field is nil or missing, which is the same in Clojure.
func isNil(form []byte) bool { return len(form) == 0 || string(form) == "nil" }

// A queuedOp is an operation that waits to be yielded, or an invocation that waits for its
// completion.
type queuedOp struct {
	harness.Op
	f            []byte // its :f in the file
	isIncomplete bool   // its completion may still add to it
}

// A parser converts the records of a history to operations.
type parser struct {
	*History
	queue               []*queuedOp
	open                map[int]*queuedOp // invocations without a completion, by process
	spare               []*queuedOp       // for reuse once the queue is empty
	processNumberByName map[string]int    // the numbers given to processes that have names in the file
	skipped             int
	nilReads            int // reads that were answered with nil
	clock               int64
}

// enqueue appends an empty operation to the queue.
func (p *parser) enqueue() (q *queuedOp) {
	if last := len(p.spare) - 1; last >= 0 && len(p.queue) == 0 {
		q, p.spare = p.spare[last], p.spare[:last]
		*q = queuedOp{}
	} else {
		q = new(queuedOp)
	}
	p.queue = append(p.queue, q)
	return q
}

// addRecord adds the operation of a record. place is the record's position, and its default index.
func (p *parser) addRecord(place int, r *opRecord) error {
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
	if p.isIndexed {
		place, _ = strconv.Atoi(string(r.index)) // the survey has checked it
	}

	q := p.enqueue()
	op := &q.Op
	op.Index, op.Line, op.Process, op.Kind, op.Time = place, r.line, process, kind, time.Duration(p.clock)
	if kind == harness.Invoke && string(r.final) == "true" {
		op.Phase = harness.Final
	}

	// A completion without an invocation is parsed like one. A history.Validator reports it.
	completes = completes && kind != harness.Invoke
	switch custom := p.options.Shape == Transactions || p.options.Shape == Bank; {
	case custom && completes:
		err = p.parseCustomCompletion(op, r, inv)
	case custom:
		err = p.parseCustomInvocation(op, r)
	case completes:
		err = p.parseCompletion(op, r, inv)
	default:
		err = p.parseInvocation(op, r)
	}

	if kind == harness.Invoke {
		q.f, q.isIncomplete, p.open[process] = r.f, isFilledInByCompletion(op), q
	} else if completes {
		delete(p.open, process)
		inv.isIncomplete = false
		p.spare = append(p.spare[:min(len(p.spare), spareOpsMax)], inv, q)
	}
	return err
}

const spareOpsMax = 256

// isFilledInByCompletion reports whether an invocation may get its value or its keys from its
// completion.
func isFilledInByCompletion(op *harness.Op) bool {
	return op.Value == "" && op.Element == "" && op.Args == nil && op.F != harness.Get && op.F != harness.Delete
}

// processNumber returns the number of a client's process, or -1 for the nemesis. Jepsen's clients
// have numbers. A process with a name counts as a client if its function is a client operation.
func (p *parser) processNumber(r *opRecord) (int, error) {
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

// parseInvocation sets the operation's function and arguments.
func (p *parser) parseInvocation(op *harness.Op, r *opRecord) error {
	f, value, err := p.parseFunctionAndValue(op, r)
	if err != nil {
		return err
	}

	switch op.F = jepsenFunctions[f]; op.F {
	case harness.Get, harness.Delete:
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
		return fmt.Errorf("function :%.60s is none of :read, :write, :cas, :add, :append, :delete", f)
	}
	return err
}

// parseFunctionAndValue returns an operation's function and value, and sets the key. It unpacks the
// [key value] pairs of independent keys, and transactions with one micro-operation.
func (p *parser) parseFunctionAndValue(op *harness.Op, r *opRecord) (f string, value []byte, err error) {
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
func (p *parser) parseCompletion(op *harness.Op, r *opRecord, inv *queuedOp) error {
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
		r.f = inv.f
	}

	stated := harness.Op{Key: inv.Key}
	err := p.parseInvocation(&stated, r)
	if err != nil || isNil(r.value) { // only the fields :f and :key can be compared
		if f := keywordText(r.f); f != keywordText(inv.f) && f != txn.Txn {
			op.F = cmp.Or(jepsenFunctions[f], f)
		}
		keyInValue := p.options.Independent || keywordText(inv.f) == txn.Txn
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
func (p *parser) parseReadResult(op *harness.Op, r *opRecord) error {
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
// Knossos has no deletes, so in a history with deletes nil means that the key is missing.
func (p *parser) interpretNilRead(op *harness.Op, f string, r *opRecord) {
	if p.hasAdds && !p.hasWrites || p.hasDeletes || f == "r" || r.absent != nil {
		return
	}
	p.nilReads++
	op.Kind, op.Error = harness.Fail, "the read does not say what it saw"
}
