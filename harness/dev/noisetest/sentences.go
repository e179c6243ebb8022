package noisetest

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
)

// sentenceFields are the fields that hold text for people, by their name or as Type.Name.
var sentenceFields = strings.Fields(`
	Summary Story Reasons Warnings Detail Text Trouble Doubts SoFar Says Harm Why Limits
	Answers Question Advice Problem Problems BaselineProblem Idle Untested Probe.What Flaw.What Comparison.Evidence
	EvidenceRow.What EvidenceRow.Result`)

// Scramble returns a deep copy of v with noise for each sentence. Equal sentences get equal noise.
func Scramble[T any](v T) T {
	return replaceSentences(v, func(s string) string { return fmt.Sprintf("#%08x", crc32.ChecksumIEEE([]byte(s))) })
}

// ExpectSame fails the test unless decide returns the same for v and for v with noise.
func ExpectSame[T, D any](t testing.TB, v T, decide func(T) D) {
	t.Helper()
	ExpectSameFacts(t, decide(v), decide(Scramble(v)))
}

// ExpectSameFacts fails the test unless two values differ only in their sentences.
func ExpectSameFacts[T any](t testing.TB, plain, noisy T) {
	t.Helper()
	blank := func(string) string { return "..." }
	plain, noisy = replaceSentences(plain, blank), replaceSentences(noisy, blank)
	if reflect.DeepEqual(plain, noisy) { // far faster than a diff
		return
	}

	if diff := cmp.Diff(plain, noisy, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("a sentence decides something (-plain +with noise):\n%s", diff)
	}
}

func replaceSentences[T any](v T, replace func(string) string) T {
	replaceIn(reflect.ValueOf(&v).Elem(), false, replace)
	return v
}

// replaceIn changes v in place, and first copies all that v shares with other values.
func replaceIn(v reflect.Value, isSentence bool, replace func(string) string) {
	switch kind := v.Kind(); {
	case v.IsZero():
	case kind == reflect.String && isSentence:
		v.SetString(replace(v.String()))
	case kind == reflect.Pointer:
		clone := reflect.New(v.Type().Elem())
		clone.Elem().Set(v.Elem())
		replaceIn(clone.Elem(), isSentence, replace)
		v.Set(clone)
	case kind == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8:
		v.Set(reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v))
		for i := range v.Len() {
			replaceIn(v.Index(i), isSentence, replace)
		}
		if texts, ok := reflect.TypeAssert[[]string](v); ok && isSentence {
			v.Set(reflect.ValueOf(slices.Compact(texts))) // so that the number of blanks does not matter
		}
	case kind == reflect.Struct:
		for i := range v.NumField() {
			if field := v.Field(i); field.CanSet() && !field.IsZero() {
				replaceIn(field, isSentenceField(v.Type(), i), replace)
			}
		}
		if op, ok := reflect.TypeAssert[*harness.Op](v.Addr()); ok {
			replaceOwnError(op, replace)
		}
	}
}

func isSentenceField(t reflect.Type, i int) bool {
	name := t.Field(i).Name
	return slices.Contains(sentenceFields, name) || slices.Contains(sentenceFields, t.Name()+"."+name)
}

// replaceOwnError leaves the errors of stores alone, whose words are all that is known about them.
func replaceOwnError(op *harness.Op, replace func(string) string) {
	isRequest := op.Process >= 0 || op.Node != "" && op.Fault == nil
	if op.Error != "" && (op.ErrorKind != "" || !isRequest) {
		op.Error = replace(op.Error)
	}

	var report nodestate.Report
	if op.F == nodestate.ReportOp && json.Unmarshal(op.Result, &report) == nil && report.ErrorKind != "" {
		report.Error = replace(report.Error)
		op.Result, _ = json.Marshal(report) // it has just been decoded
	}
}
