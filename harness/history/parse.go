package history

import (
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"math"
	"reflect"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/legacy"
)

// strictOptions makes the parser refuse lines that it would otherwise misread: unknown, misspelled
// or repeated fields, and text that is not UTF-8. The parser would replace invalid bytes, so two
// different values could become equal. A null leaves a field unset.
var strictOptions = json.JoinOptions(
	json.RejectUnknownMembers(true),
	jsonv1.FormatDurationAsNano(true),
	jsonv1.MergeWithLegacySemantics(true),
)

// missingFieldSentinels has a special value in each required field, to find out which are missing.
// Otherwise a missing process would be read as process 0.
var missingFieldSentinels = harness.Op{
	Index: math.MinInt, Time: time.Duration(math.MinInt64), Process: math.MinInt, Kind: "\x00",
	F: "\x00",
}

// parse reads one line into p.parsed.
func (p *lineParser) parse(line []byte) (err error) {
	if !p.parseFastPath(line, &p.parsed) {
		p.parsed, err = p.parseStrictly(line)
	}
	legacy.UpgradeOp(&p.parsed)
	return err
}

// parseStrictly reads any line, and defines what a line means.
func (p *lineParser) parseStrictly(line []byte) (harness.Op, error) {
	op := &p.parsed
	*op = missingFieldSentinels
	if err := json.Unmarshal(line, op, strictOptions); err != nil {
		if isTooDeep(line) {
			return harness.Op{}, ErrTooDeep
		}
		return harness.Op{}, readableJSONError(err)
	}

	for _, f := range []struct {
		name    string
		missing bool
	}{
		{"index", op.Index == missingFieldSentinels.Index},
		{"time", op.Time == missingFieldSentinels.Time},
		{"process", op.Process == missingFieldSentinels.Process},
		{"kind", op.Kind == missingFieldSentinels.Kind},
		{"f", op.F == missingFieldSentinels.F},
	} {
		if f.missing {
			return harness.Op{}, fmt.Errorf("not an operation: field %q is missing", f.name)
		}
	}

	p.internStrings(op)
	return *op, nil
}

// isTooDeep reports whether JSON text, which may be incomplete, is nested deeper than [DepthMax].
func isTooDeep(text []byte) bool {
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

// readableJSONError rewrites an error of the parser for a user who does not know Go.
func readableJSONError(err error) error {
	semanticErr, isSemanticError := errors.AsType[*json.SemanticError](err)
	broken, isSyntacticError := errors.AsType[*jsontext.SyntacticError](err)
	switch {
	case errors.Is(err, ErrTooLong):
		return ErrTooLong
	case isSemanticError:
		field := strings.ReplaceAll(strings.TrimPrefix(string(semanticErr.JSONPointer), "/"), "/", ".")
		switch {
		case field == "":
			return errors.New("not an operation: want a JSON object")
		case errors.Is(err, json.ErrUnknownName):
			return fmt.Errorf("not an operation: there is no field %.60q; docs/reference/HISTORY.md lists them", field)
		case semanticErr.Err != nil && semanticErr.JSONKind == '"':
			return fmt.Errorf("not an operation: field %q: %w", field, semanticErr.Err)
		}
		return fmt.Errorf("not an operation: field %q holds a %.60s, want %s", field, strings.TrimSpace(
			semanticErr.JSONKind.String()+" "+string(semanticErr.JSONValue)), describeExpectedJSON(semanticErr.GoType))
	case errors.Is(err, jsontext.ErrDuplicateName) && isSyntacticError:
		return fmt.Errorf("not an operation: field %q is set twice", broken.JSONPointer.LastToken())
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.EOF):
		// Callers would take io.EOF for the regular end of the history.
		return ErrCut
	case isSyntacticError && strings.HasSuffix(broken.Err.Error(), "after top-level value"):
		return errors.New("not an operation: something follows the object; each needs a line of its own")
	case isSyntacticError:
		return fmt.Errorf("not an operation: %w", broken.Err)
	}
	return fmt.Errorf("not an operation: %w", err)
}

// internedMax limits the number of strings in the table, and internedLengthMax the length of each
// in bytes.
const (
	internedMax       = 4 << 10
	internedLengthMax = 64
)

// lineParser saves memory: it keeps one copy of strings that occur often, such as names of
// functions, keys and nodes. A string replaces the one that has the same hash.
type lineParser struct {
	table     [internedMax]string
	parsed    harness.Op // the last line; a local variable would be allocated for each line
	unescaped []byte     // reused by the scanner
}

// internStrings replaces strings of an operation by equal ones from the table.
func (p *lineParser) internStrings(op *harness.Op) {
	op.Kind, op.Node, op.Phase = intern(p, op.Kind), intern(p, op.Node), intern(p, op.Phase)
	for _, s := range []*string{&op.F, &op.Key, &op.Value, &op.Action, &op.Element} {
		*s = intern(p, *s)
	}

	for i := range op.Siblings {
		op.Siblings[i].Value = intern(p, op.Siblings[i].Value)
		op.Siblings[i].Write = intern(p, op.Siblings[i].Write)
	}

	if op.Meta != nil {
		op.Meta.Coordinator = intern(p, op.Meta.Coordinator)
		for i, r := range op.Meta.Replies {
			op.Meta.Replies[i].Node = intern(p, r.Node)
			op.Meta.Replies[i].State = intern(p, r.State)
		}
	}
}

// intern returns the table's copy of a string, and adds the string if it is new.
func intern[S ~string](p *lineParser, s S) S { return S(internText(p, string(s))) }

func internText[T string | []byte](p *lineParser, text T) string {
	if len(text) > internedLengthMax || len(text) == 0 {
		return string(text)
	}

	var hash uint
	for i := range len(text) {
		hash = 31*hash + uint(text[i])
	}

	entry := &p.table[hash%internedMax]
	if *entry != string(text) {
		*entry = string(text)
	}
	return *entry
}

// describeExpectedJSON describes the JSON value that a field of a Go type needs.
func describeExpectedJSON(t reflect.Type) string {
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
