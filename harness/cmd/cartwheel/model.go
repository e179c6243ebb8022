package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/history"
	"cartwheel/harness/history/edn"
	"cartwheel/harness/report"
	"cartwheel/harness/runner"
	"cartwheel/harness/suite"
	"cartwheel/internal/checker/isolation"
	"cartwheel/internal/text/plaintext"
)

// modelCheck says how to check histories from other tools.
type modelCheck struct {
	txnOptions
	model       string
	json        bool
	independent bool
	initial     string // value of every register before the history; empty: none
	order       string // one of the order constants; empty: orderAuto
	budget      time.Duration
	page        string // folder for a report
	// size in bytes from which a history is read line by line; default longBytes
	long int64
}

// modelHelp lists the models for the help text.
func modelHelp() string {
	var b strings.Builder
	for _, m := range append(checker.Models(), modelCheck{}.txnModels()...) {
		fmt.Fprintf(&b, "  %-17s %s\n", m.Name, m.Doc)
	}
	return b.String()
}

// checkModel checks each file. The verdict is the worst. A file that cannot be read is reported,
// and the others are still checked.
func (a *app) checkModel(ctx context.Context, o modelCheck, files []string) error {
	m, err := o.modelNamed(o.model)
	if err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	if o.page != "" && len(files) > 1 {
		return fmt.Errorf("%w: --report takes one history, got %d", errUsage, len(files))
	}
	if o.initial != "" && !isRegister(m) {
		return fmt.Errorf("%w: --initial is for registers, and %s is none", errUsage, m.Name)
	}
	if !slices.Contains([]string{orderAuto, orderLines, orderTime}, o.order) {
		return fmt.Errorf("%w: --order %q: want auto, lines or time", errUsage, o.order)
	}
	var verdicts []harness.Verdict
	var errs []error
	for _, name := range files {
		res, err := o.check(ctx, m, name)
		if err == nil {
			verdicts = append(verdicts, res.Verdict)
			err = a.printModel(o, name, len(files) > 1, res)
		}
		if err != nil && !errors.Is(err, errUsage) {
			return err
		}
		errs = append(errs, err)
	}
	a.verdict = harness.Worst(verdicts...)
	return errors.Join(errs...)
}

// check checks one file, and writes a report if one is wanted.
func (o modelCheck) check(ctx context.Context, m checker.Model, name string) (harness.Result,
	error,
) {
	if s := o.stream(m, name); s != nil {
		return o.checkStream(ctx, m, s, name)
	}
	h, notes, err := o.read(name, shapeOf(m))
	m = o.modelFor(m, h)
	if err == nil && len(h) == 0 {
		err = errNoOperations
	}
	back := o.newReadBack(m)
	if err == nil {
		h, notes, err = o.prepare(m, h, notes, back)
	}
	if err != nil {
		return harness.Result{}, fmt.Errorf("%w: %s: %w", errUsage, name, err)
	}
	res := runner.JudgeModel(ctx, m.Name, m.Checkers(), m.Unique, h, o.budget)
	if !isTransactional(m) { // whose checkers know themselves whether anything was tested
		back.apply(&res)
	}
	res.Reasons = append(res.Reasons, notes...)
	if m.Name == "counter" && res.Verdict == harness.Invalid &&
		res.Findings[0].Counts[checker.ImpossibleCount] == 0 {
		res.Reasons = append(res.Reasons, "if reads may lag and the counter only has to converge, "+
			"as in Maelstrom, check its final reads with --model eventual-counter")
	}
	if res.Verdict == harness.Invalid && o.initial == "" && isRegister(m) {
		res.Reasons = append(res.Reasons, unwritten(h)...)
		if res.Findings[0].Counts[isolation.GarbageRead] > 0 {
			res.Reasons = append(res.Reasons,
				"if all registers began with one value, say --initial VALUE")
		}
	}
	if o.page != "" {
		res.Dir = o.page
		err = report.WriteFor(o.page, res, h)
	}
	return res, err
}

// prepare puts the lines in order, gives them times that fit that order and the names of our
// functions, and shows them to back. It refuses a function that the model does not know: what is
// left would get a verdict that means nothing.
func (o modelCheck) prepare(m checker.Model, h []harness.Op, notes []string, back *readBack,
) ([]harness.Op, []string, error) {
	sorted, err := o.arrange(h)
	if err != nil {
		return nil, nil, err
	}
	if sorted != "" {
		notes = append(notes, sorted)
	}
	for i := range h {
		if err := adapt(m, &h[i]); err != nil {
			return nil, nil, err
		}
		back.add(h[i])
	}
	first := 0
	if o.initial != "" && !isTransactional(m) {
		puts := initially(h, o.initial)
		h, first = slices.Concat(puts, h), len(puts)
	}
	var clock history.Clock
	var processes history.Processes
	for _, op := range h {
		processes.Next = max(processes.Next, op.Process+1)
	}
	var before time.Duration
	for i := range h {
		tie := sorted != "" && i > first && h[i].Time == before
		before = h[i].Time
		if clock.Set(&h[i]); tie {
			h[i].Time = h[i-1].Time // nobody knows which came first, so they are concurrent
		}
		processes.Set(&h[i])
	}
	return h, slices.Concat(notes, o.clockNotes(&clock), processes.Notes()), nil
}

// synonyms are other tools' names for operations.
var synonyms = map[string]string{
	"read": harness.Get, "r": harness.Get,
	"write": harness.Put, "w": harness.Put, "set": harness.Put,
	"compare-and-set": harness.CAS, "compare-and-swap": harness.CAS,
	"remove": harness.Delete, "del": harness.Delete,
	"broadcast": harness.Add,
}

func adapt(m checker.Model, op *harness.Op) error {
	if f, ok := synonyms[op.F]; ok {
		op.F = f
	}
	if (op.F == harness.Add || op.F == harness.Append) && op.Element == "" {
		op.Element, op.Value = op.Value, ""
	}
	if !m.Unique && !isRegister(m) { // null is an empty set or list, or a count of 0
		op.Siblings = slices.DeleteFunc(op.Siblings, func(s harness.Sibling) bool {
			return s.Value == "" || s.Value == "null"
		})
	}
	if op.Process < 0 || slices.Contains(m.Functions, op.F) {
		return nil
	}
	return fmt.Errorf("line %d: the model %s has no %.60q, only %s", op.Line, m.Name, op.F,
		strings.Join(m.Functions, ", "))
}

// isRegister reports whether keys have one value, which they may have had before the history.
func isRegister(m checker.Model) bool { return strings.HasSuffix(m.Name, "register") }

// initially returns a put of the value to every key, before the history.
func initially(h []harness.Op, value string) (first []harness.Op) {
	var keys []string
	known := map[string]bool{}
	process := 0
	for _, op := range h {
		process = max(process, op.Process+1)
		if op.Process >= 0 && !known[op.Key] {
			known[op.Key] = true
			keys = append(keys, op.Key)
		}
	}
	for i, k := range keys {
		put := harness.Op{
			Index: h[0].Index - 2*(len(keys)-i), Time: h[0].Time, Process: process,
			Kind: harness.Invoke,
			F:    harness.Put, Key: k, Value: value, Phase: h[0].Phase,
		}
		done := put
		done.Index, done.Kind = put.Index+1, harness.OK
		first = append(first, put, done)
	}
	return first
}

// unwritten names a value that a read showed although no operation wrote it: perhaps the key began
// with it.
func unwritten(h []harness.Op) []string {
	type at struct{ key, value string }
	written := map[at]bool{}
	for _, op := range h {
		if op.F == harness.Append {
			return nil // values are made of several
		}
		if op.F == harness.Put || op.F == harness.CAS {
			written[at{op.Key, op.Value}] = true
		}
	}
	for _, op := range h {
		for _, s := range op.Siblings {
			if op.F == harness.Get && op.Process >= 0 && !s.Tombstone &&
				!written[at{op.Key, s.Value}] {
				bare := strings.Trim(s.Value, `"`)
				if written[at{op.Key, bare}] {
					return []string{fmt.Sprintf("operation %d read the string %s, and %s was written: "+
						"to Jepsen's tools these are two values", op.Index, s.Value, bare)}
				}
				return []string{fmt.Sprintf(
					"operation %d read %.200q, which nothing wrote: if registers "+
						"began with it, say --initial %s", op.Index, s.Value, suite.Quoted(s.Value))}
			}
		}
	}
	return nil
}

var errNoOperations = errors.New(
	"no operations in it: see docs/HISTORY.md for what a line must hold")

// longBytes is the size from which a history is checked line by line. In memory it would take
// several times as much.
const longBytes int64 = 256 << 20

// stream returns a checker that reads a long history line by line. It returns nil if the history
// should be read as a whole: it is short, not a regular file, not JSON lines, or the report or the
// model needs all of it.
func (o modelCheck) stream(m checker.Model, name string) *checker.Stream {
	info, err := os.Stat(name)
	if err != nil || !info.Mode().IsRegular() || info.Size() < cmp.Or(o.long, longBytes) ||
		o.page != "" || o.independent || o.initial != "" || o.order == orderTime {
		return nil
	}
	head := make([]byte, edn.HeadBytes)
	f, err := os.Open(name)
	if err != nil {
		return nil
	}
	n, _ := io.ReadFull(f, head)
	head = bytes.TrimPrefix(head[:n], []byte(history.ByteOrderMark))
	if f.Close() != nil || !bytes.HasPrefix(head, []byte("{")) || edn.Is(head) ||
		edn.IsJSON(head) || !history.OnLines(head) {
		return nil
	}
	s, err := checker.NewStream(m.Checkers()...)
	if err != nil {
		return nil
	}
	return s
}

func (o modelCheck) checkStream(ctx context.Context, m checker.Model, s *checker.Stream,
	name string,
) (harness.Result, error) {
	var notes []string
	var clock history.Clock
	var processes history.Processes
	var lines int
	var back *readBack
	res, err := runner.JudgeStream(ctx, m.Name, s, func() iter.Seq2[harness.Op, error] {
		lines, clock, back = 0, history.Clock{}, o.newReadBack(m)
		processes = history.Processes{Next: 1 << 30} // nobody knows yet which numbers there are
		return func(yield func(harness.Op, error) bool) {
			f, err := os.Open(name)
			if err != nil {
				yield(harness.Op{}, err)
				return
			}
			defer func() { _ = f.Close() }() // it was read only
			in := history.NewReader(f)
			for {
				op, err := in.Next()
				if errors.Is(err, io.EOF) {
					notes = slices.Concat(in.Notes(), o.clockNotes(&clock), processes.Notes())
					return
				}
				if err == nil {
					err = adapt(m, &op)
					back.add(op)
					clock.Set(&op)
					processes.Set(&op)
				}
				if lines++; !yield(op, err) || err != nil {
					return
				}
			}
		}
	}, o.budget)
	if err == nil && lines == 0 {
		err = errNoOperations
	}
	if err != nil {
		return res, fmt.Errorf("%w: %s: %w", errUsage, name, err)
	}
	back.apply(&res)
	res.Reasons = append(res.Reasons, notes...)
	return res, nil
}

// read reads a history. It recognises the format by the content, not by the name.
func (o modelCheck) read(name string, shape edn.Shape) (h []harness.Op, notes []string, err error) {
	in, closeFile, err := openHistory(name)
	if err != nil {
		return nil, nil, err
	}
	defer func() { err = errors.Join(err, closeFile()) }()
	head, err := in.Peek(edn.HeadBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, nil, err
	}
	switch {
	case edn.Is(head):
		return edn.Read(in, edn.Options{Independent: o.independent, Shape: shape})
	case edn.IsJSON(head):
		return edn.ReadJSON(in, edn.Options{Independent: o.independent, Shape: shape})
	case o.independent:
		return nil, nil, errors.New("--independent is for EDN: a JSON line says its key")
	case !isJSON(head):
		text := bytes.TrimSpace(head)
		line := 1 + bytes.Count(head[:bytes.Index(head, text)], []byte("\n"))
		return nil, nil, fmt.Errorf("line %d: neither JSON nor EDN, which docs/HISTORY.md describes, "+
			"but %.40q; a table has to be converted first", line, text)
	case !history.OnLines(head):
		h, err = history.ReadValues(in)
		notes, err = history.CutShort(err, len(h))
		return h, notes, err
	}
	var size int64
	if info, unknown := os.Stat(name); unknown == nil {
		size = info.Size()
	}
	return history.ReadSized(in, size)
}

// isJSON reports whether a file begins as JSON does, or has nothing in it.
func isJSON(head []byte) bool {
	head = bytes.TrimSpace(head)
	return len(head) == 0 || head[0] == '{' || head[0] == '['
}

func (a *app) printModel(o modelCheck, name string, many bool, res harness.Result) error {
	named := res
	named.Plan.Suite = o.model + " of " + name
	a.ci.results = append(a.ci.results, named)
	if o.json {
		e := json.NewEncoder(plaintext.Writer(a.out))
		e.SetEscapeHTML(false)
		err := e.Encode(struct {
			File     string            `json:"file"`
			Model    string            `json:"model"`
			Verdict  harness.Verdict   `json:"verdict"`
			Reasons  []string          `json:"reasons"`
			Findings []harness.Finding `json:"findings"`
			Stats    harness.Stats     `json:"stats"`
		}{name, o.model, res.Verdict, res.Reasons, res.Findings, res.Stats})
		if err != nil {
			return fmt.Errorf("print findings: %w", err)
		}
		return nil
	}
	if many {
		a.print("== %s", plaintext.Line(name))
	}
	return report.Text(a.out, res)
}
