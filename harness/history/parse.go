package history

import (
	"errors"
	"fmt"
	"io"
	"math"
	"reflect"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	jsonv1 "github.com/go-json-experiment/json/v1"

	"cartwheel/harness"
)

// strict makes the parser refuse lines that it would otherwise misread: unknown, misspelled or
// repeated fields, and text that is not UTF-8. The parser would replace invalid bytes, so two
// different values could become equal. A null leaves a field unset.
var strict = json.JoinOptions(
	json.RejectUnknownMembers(true),
	jsonv1.FormatDurationAsNano(true),
	jsonv1.MergeWithLegacySemantics(true),
)

// unset has a special value in each required field, to find out which are missing. Otherwise a
// missing process would be read as process 0.
var unset = harness.Op{
	Index: math.MinInt, Time: time.Duration(math.MinInt64), Process: math.MinInt, Kind: "\x00",
	F: "\x00",
}

// parse reads one line.
func (w *words) parse(line []byte) (harness.Op, error) {
	if w.scan(line, &w.parsed) {
		return w.parsed, nil
	}
	return w.parseStrictly(line)
}

// parseStrictly reads any line, and defines what a line means.
func (w *words) parseStrictly(line []byte) (harness.Op, error) {
	op := &w.parsed
	*op = unset
	if err := json.Unmarshal(line, op, strict); err != nil {
		if tooDeep(line) {
			return harness.Op{}, ErrTooDeep
		}
		return harness.Op{}, readableJSON(err)
	}
	for _, f := range []struct {
		name    string
		missing bool
	}{
		{"index", op.Index == unset.Index},
		{"time", op.Time == unset.Time},
		{"process", op.Process == unset.Process},
		{"kind", op.Kind == unset.Kind},
		{"f", op.F == unset.F},
	} {
		if f.missing {
			return harness.Op{}, fmt.Errorf("not an operation: field %q is missing", f.name)
		}
	}
	w.share(op)
	return *op, nil
}

// tooDeep reports whether JSON text, which may be incomplete, is nested deeper than [DepthMax].
func tooDeep(text []byte) bool {
	depth, quoted := 0, false
	for i := 0; i < len(text) && depth <= DepthMax; i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '[' || c == '{':
			depth++
		case c == ']' || c == '}':
			depth--
		}
	}
	return depth > DepthMax
}

// ErrCut means that the input ends in the middle of an operation.
var ErrCut = errors.New("not an operation: it ends too early")

// readableJSON rewrites an error of the parser for a user who does not know Go.
func readableJSON(err error) error {
	var wrong *json.SemanticError
	var broken *jsontext.SyntacticError
	switch {
	case errors.Is(err, ErrTooLong):
		return ErrTooLong
	case errors.As(err, &wrong):
		field := strings.ReplaceAll(strings.TrimPrefix(string(wrong.JSONPointer), "/"), "/", ".")
		switch {
		case field == "":
			return errors.New("not an operation: want a JSON object")
		case errors.Is(err, json.ErrUnknownName):
			return fmt.Errorf("not an operation: there is no field %.60q; docs/reference/HISTORY.md lists them",
				field)
		case wrong.Err != nil && wrong.JSONKind == '"':
			return fmt.Errorf("not an operation: field %q: %w", field, wrong.Err)
		}
		return fmt.Errorf("not an operation: field %q holds a %.60s, want %s", field,
			strings.TrimSpace(wrong.JSONKind.String()+" "+string(wrong.JSONValue)),
			jsonType(wrong.GoType))
	case errors.Is(err, jsontext.ErrDuplicateName) && errors.As(err, &broken):
		return fmt.Errorf("not an operation: field %q is set twice", broken.JSONPointer.LastToken())
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.EOF):
		// Callers would take io.EOF for the regular end of the history.
		return ErrCut
	case errors.As(err, &broken) && strings.HasSuffix(broken.Err.Error(), "after top-level value"):
		return errors.New("not an operation: something follows the object; each needs a line of its own")
	case errors.As(err, &broken):
		return fmt.Errorf("not an operation: %w", broken.Err)
	}
	return fmt.Errorf("not an operation: %w", err)
}

// wordsMax limits the number of strings in the table, and wordMax the length of each in bytes.
const (
	wordsMax = 4 << 10
	wordMax  = 64
)

// words saves memory: it keeps one copy of strings that occur often, such as names of functions,
// keys and nodes. A string replaces the one that has the same hash.
type words struct {
	table     [wordsMax]string
	parsed    harness.Op // the last line; a local variable would be allocated for each line
	unescaped []byte     // reused by the scanner
}

// share replaces strings of an operation by equal ones from the table.
func (w *words) share(op *harness.Op) {
	op.Kind, op.Node, op.Phase = intern(w, op.Kind), intern(w, op.Node), intern(w, op.Phase)
	for _, s := range []*string{&op.F, &op.Key, &op.Value, &op.Action, &op.Element} {
		*s = intern(w, *s)
	}
	for i := range op.Siblings {
		op.Siblings[i].Value = intern(w, op.Siblings[i].Value)
		op.Siblings[i].Write = intern(w, op.Siblings[i].Write)
	}
	if op.Meta != nil {
		op.Meta.Coordinator = intern(w, op.Meta.Coordinator)
		for i, r := range op.Meta.Replies {
			op.Meta.Replies[i].Node = intern(w, r.Node)
			op.Meta.Replies[i].State = intern(w, r.State)
		}
	}
}

// intern returns the table's copy of a string, and adds the string if it is new.
func intern[S ~string](w *words, s S) S { return S(lookUp(w, string(s))) }

func lookUp[T string | []byte](w *words, text T) string {
	if len(text) > wordMax || len(text) == 0 {
		return string(text)
	}

	var hash uint
	for i := range len(text) {
		hash = 31*hash + uint(text[i])
	}

	entry := &w.table[hash%wordsMax]
	if *entry != string(text) {
		*entry = string(text)
	}
	return *entry
}

// jsonType describes the JSON value that a field of a Go type needs.
func jsonType(t reflect.Type) string {
	switch zero := reflect.Zero(t); {
	case zero.CanInt(), zero.CanUint():
		return "a whole number, without quotes or a point"
	case t.Kind() == reflect.String, t == reflect.TypeFor[[]byte]():
		return "a string"
	case t.Kind() == reflect.Bool:
		return "true or false"
	case zero.CanFloat():
		return "a number"
	case t.Kind() == reflect.Slice:
		return "an array"
	}
	return "an object"
}
