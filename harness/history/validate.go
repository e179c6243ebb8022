package history

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
)

// problemsMax limits how many problems are reported.
const problemsMax = 10

// Validate returns nil if a history is well formed:
//
//   - indices increase, times never decrease, and phases are in order
//   - a process has one operation at a time, and none after an Info
//   - a completion repeats the fields of its invocation
//   - no two puts of a key write the same value
//
// Otherwise the error lists the problems with their lines: those of the file that the history was
// read from, or the positions in ops, counted from 1.
func Validate(ops []harness.Op) error { return validate(ops, true) }

// WellFormed is [Validate] without the last rule: puts may repeat values, as in histories of other
// tools.
func WellFormed(ops []harness.Op) error { return validate(ops, false) }

func validate(ops []harness.Op, unique bool) error {
	v := NewValidator()
	v.uniqueValues = unique
	for i := range ops {
		if !v.Add(ops[i]) {
			break
		}
	}
	return v.Err()
}

type keyValue struct{ key, value string }

// openInvocation is an invocation without a completion.
type openInvocation struct {
	line int
	op   harness.Op
}

// A Validator is [WellFormed] for a history that is read line by line. It remembers only the
// operations under way, and a few bytes for each process that ended with an Info. It is not safe
// for concurrent use.
type Validator struct {
	uniqueValues   bool // no two puts of a key may write the same value
	line           int  // the current line of the file, or a count if operations have no Line
	lastIndex      int  // of the previous line
	lastTime       time.Duration
	open           map[int]*openInvocation // invocations without completion, by the number of their lane
	otherLanes     map[laneID]int          // the numbers of open lanes that belong to no client
	lastOtherLane  int
	spare          []*openInvocation // entries of completed operations, for reuse
	retired        map[int]int       // client processes that ended with an Info, with its line number
	putLineByValue map[keyValue]int  // the line number of each put
	phase          int
	problems       []error
}

// NewValidator returns a Validator for a new history.
func NewValidator() *Validator {
	return &Validator{
		open: make(map[int]*openInvocation), otherLanes: make(map[laneID]int), retired: make(map[int]int),
		putLineByValue: make(map[keyValue]int), lastIndex: math.MinInt,
	}
}

// Add checks the next line. It returns false if further lines need no check.
func (v *Validator) Add(op harness.Op) bool {
	if len(v.problems) > problemsMax {
		return false
	}
	if v.line++; op.Line > 0 {
		v.line = op.Line
	}
	if err := v.check(&op); err != nil {
		v.problems = append(v.problems, fmt.Errorf("line %d: %w", v.line, err))
	}

	v.lastIndex, v.lastTime = op.Index, op.Time
	if len(v.problems) == problemsMax {
		v.problems = append(v.problems, errors.New("and perhaps more"))
		return false
	}
	return true
}

// Err returns all problems with their lines, or nil.
func (v *Validator) Err() error { return errors.Join(v.problems...) }

func (v *Validator) check(op *harness.Op) error {
	if err := v.checkOrder(op); err != nil {
		return err
	}
	if op.F == "" {
		return errors.New("no function")
	}

	switch {
	case op.Process < harness.FinalProcess:
		return fmt.Errorf("process %d: want -2, -1, or a client from 0", op.Process)
	case op.Process == harness.NemesisProcess && (op.Fault == nil || op.Fault.ID == ""):
		return errors.New("a line of the nemesis has no fault")
	}

	switch op.Kind {
	case harness.Invoke:
		return v.checkInvocation(op)
	case harness.OK, harness.Fail, harness.Info:
		return v.checkCompletion(op)
	default:
		return fmt.Errorf("kind %q is none of invoke, ok, fail, info", op.Kind)
	}
}

// checkOrder checks the index, time and phase of a line against the previous line.
func (v *Validator) checkOrder(op *harness.Op) error {
	if op.Time < 0 {
		return fmt.Errorf("time %d is before the run began", op.Time)
	}

	var rank int
	switch op.Phase {
	case "":
		rank = v.phase
	case harness.Load:
	case harness.Settle:
		rank = 1
	case harness.Final:
		rank = 2
	default:
		return fmt.Errorf("phase %q is none of load, settle, final", op.Phase)
	}

	if rank < v.phase {
		return fmt.Errorf("phase %q comes too late", op.Phase)
	}

	v.phase = rank
	switch {
	case op.Index <= v.lastIndex:
		return fmt.Errorf("index %d does not follow %d", op.Index, v.lastIndex)
	case op.Time < v.lastTime:
		return fmt.Errorf("time %d is before %d of the line above", op.Time, v.lastTime)
	}
	return nil
}

// laneNumber returns the process of a client, or a negative number for another lane. A number is
// several times faster to look up than a laneID.
func (v *Validator) laneNumber(op *harness.Op) int {
	if op.Process >= 0 {
		return op.Process
	}

	lane := laneOf(op)
	number, isOpen := v.otherLanes[lane]
	if !isOpen {
		v.lastOtherLane--
		number, v.otherLanes[lane] = v.lastOtherLane, v.lastOtherLane
	}
	if op.Kind != harness.Invoke {
		delete(v.otherLanes, lane)
	}
	return number
}

func (v *Validator) checkInvocation(op *harness.Op) error {
	d := v.laneNumber(op)
	if o, ok := v.open[d]; ok {
		return fmt.Errorf("process %d invokes again, but its operation of line %d has not "+
			"completed", op.Process, o.line)
	}
	if line, ok := v.retired[op.Process]; ok && op.Process >= 0 {
		return fmt.Errorf("process %d continues after its info in line %d", op.Process, line)
	}
	if len(v.spare) == 0 {
		v.spare = append(v.spare, new(openInvocation))
	}

	o := v.spare[len(v.spare)-1]
	o.line, o.op = v.line, *op
	v.open[d], v.spare = o, v.spare[:len(v.spare)-1]
	if op.F != harness.Put || !v.uniqueValues {
		return nil
	}

	k := keyValue{op.Key, op.Value}
	if line, ok := v.putLineByValue[k]; ok {
		return fmt.Errorf("put of %q to key %q repeats line %d: values must be unique", op.Value, op.Key, line)
	}
	v.putLineByValue[k] = v.line
	return nil
}

func (v *Validator) checkCompletion(op *harness.Op) error {
	d := v.laneNumber(op)
	o, ok := v.open[d]
	if !ok {
		return fmt.Errorf("process %d completes what it never invoked", op.Process)
	}

	delete(v.open, d)
	v.spare = append(v.spare, o)
	if op.Kind == harness.Info && op.Process >= 0 {
		v.retired[op.Process] = v.line
	}
	if diff := differingFields(&o.op, op); len(diff) > 0 {
		return fmt.Errorf("completion does not repeat its invocation of line %d: %s", o.line, strings.Join(diff, ", "))
	}
	return nil
}

// Differences lists the fields in which a completion differs from its invocation, although it
// should repeat them. Fields that only a completion has, such as siblings and tokens, are not
// compared.
func Differences(invoke, completion harness.Op) []string {
	return differingFields(&invoke, &completion)
}

func differingFields(invoke, completion *harness.Op) []string {
	var diff []string
	field := func(name, was, is string) {
		if was != is {
			diff = append(diff, fmt.Sprintf("%s was %q and is %q", name, was, is))
		}
	}

	if invoke.Process != completion.Process {
		diff = append(diff, fmt.Sprintf("process was %d and is %d", invoke.Process, completion.Process))
	}

	field("f", invoke.F, completion.F)
	field("key", invoke.Key, completion.Key)
	field("node", string(invoke.Node), string(completion.Node))
	field("value", invoke.Value, completion.Value)
	field("action", invoke.Action, completion.Action)
	field("element", invoke.Element, completion.Element)
	if !bytes.Equal(invoke.Context, completion.Context) {
		diff = append(diff, "context differs")
	}
	if invoke.TTL != completion.TTL {
		field("ttl", invoke.TTL.String(), completion.TTL.String())
	}

	was, is := invoke.Page, completion.Page
	if was != is && (was == nil || is == nil || *was != *is) {
		diff = append(diff, "page differs")
	}
	if !slices.Equal(invoke.Keys, completion.Keys) {
		diff = append(diff, fmt.Sprintf("keys were %q and are %q", invoke.Keys, completion.Keys))
	}
	if !bytes.Equal(invoke.Args, completion.Args) {
		field("args", canonicalJSON(invoke.Args), canonicalJSON(completion.Args))
	}
	return diff
}

// canonicalJSON returns JSON without white space and with sorted names. It returns "" for null.
func canonicalJSON(text []byte) string {
	v := jsontext.Value(text).Clone()
	if v.Kind() == 'n' {
		return ""
	}
	if v.Canonicalize(jsontext.CanonicalizeRawInts(false)) != nil {
		return string(text)
	}
	return string(v)
}
