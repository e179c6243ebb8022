package apiclient

import (
	"encoding/base64"
	"fmt"
	"hash/fnv"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// Limits that keep the form of a huge answer small.
const (
	featuresMax     = 400
	itemsPerListMax = 8

	firstWordsMax, lastWordsMax = 16, 8 // of a text
)

// A feature is a fact about an answer that does not depend on the request, such as "the first word
// of the field result is stored". All features of an answer are its form.
type feature struct {
	place place
	token string
}

// A place is where an answer has a feature.
type place struct {
	field string // a path, with * for indexes and for names that change
	word  int    // from 1; 0: the whole field
}

// Tokens that stand for many values.
const (
	emptyToken    = "(empty)"
	setToken      = "(set)"
	trueToken     = "(true)"
	negativeToken = "(negative)"
	changingToken = "*"
)

// A leaf is a part of an answer that has no parts itself.
type leaf struct {
	steps    []string
	value    any
	features []feature
}

var (
	// A number in such a field is a code, and not an amount.
	codeFieldPattern = regexp.MustCompile(`(?i)(code|status|state|result|outcome|errno|err|error|^rc|^ret)$`)
	// Of such a field only its presence counts: clocks gain entries, and times are sometimes zero.
	opaqueFieldPattern = regexp.MustCompile(`(?i)(clocks?|vector|context|token|etag|^v[cv])$|took|latency|elapsed|duration`)
	numberPattern      = regexp.MustCompile(`^-?\d+(\.\d+)?([eE][-+]?\d+)?$`)
	hexadecimalPattern = regexp.MustCompile(`(?i)^[a-f]{6,}$`)
	markupPattern      = regexp.MustCompile(`<[!/]?[a-zA-Z][^<>]*>`)
	// No workload writes a value that reads like an error message.
	errorTextPattern = regexp.MustCompile(`(?i)\b(err|error|failed|failure|quorum|leader|timeout|timed out|` +
		`unavailable|not found|try again|html)\b`)
)

// leaves returns the status and the fields of an answer, without the values that it has read.
func (e *exchange) leaves() []leaf {
	a := e.answer
	w := leafCollector{answer: a}
	if e.outcome == outcomeListed {
		w.listing = e.function.listing
	}
	if e.outcome == outcomeValues && !e.showsErrorAsValue() && len(e.function.value.steps) > 0 {
		w.valueField = e.function.value.steps[len(e.function.value.steps)-1]
	}

	w.leaves = []leaf{{[]string{statusStep}, a.status, []feature{{place{field: statusStep}, a.status}}}}
	for _, name := range a.outcomeHeaders() {
		w.collect([]string{headerStep, name}, a.header.Get(name))
	}

	if len(childNames(a.message)) > 0 && w.valueField != bodyStep {
		w.collect(nil, a.message)
	} else {
		w.collect([]string{bodyStep}, strings.TrimSpace(a.body))
	}
	return w.leaves
}

// showsErrorAsValue reports whether the only value of a read seems to be an error message.
func (e *exchange) showsErrorAsValue() bool {
	if len(e.reading.Siblings) != 1 {
		return false
	}

	value := e.reading.Siblings[0].Value
	return errorTextPattern.MatchString(value[:min(len(value), wordBytesMax)])
}

type leafCollector struct {
	answer     *answer
	valueField string   // the name of the fields that hold stored values; may be empty
	listing    *listing // whose names and token are left out; may be nil
	leaves     []leaf
	features   int
}

func (w *leafCollector) collect(steps []string, value any) {
	name := ""
	if len(steps) > 0 {
		name = steps[len(steps)-1]
	}

	children := childNames(value)
	if _, isList := value.([]any); isList {
		children = children[:min(len(children), itemsPerListMax)]
	}

	_, isFlag := value.(bool)
	switch {
	case w.features >= featuresMax:
	case w.listing != nil && name != "" && w.listing.changesFromPageToPage(steps):
	case name != "" && name == w.valueField, !isFlag && opaqueFieldPattern.MatchString(name):
		w.add(steps, value, []string{changingToken})
	case len(children) == 0:
		w.add(steps, value, w.tokensOf(name, value))
	default:
		for _, child := range children {
			part, _ := w.answer.descend(value, []string{child})
			w.collect(append(slices.Clip(steps), child), part)
		}
	}
}

// tokensOf returns a token for the whole value of a field, and then one for each word that counts.
func (w *leafCollector) tokensOf(name string, value any) []string {
	text := textOf(value)
	isCode := codeFieldPattern.MatchString(name)

	switch {
	case text == "{}": // a message without fields differs from an unset one
		return []string{text}
	case isEmpty(text):
		return []string{emptyToken}
	case value == true:
		return []string{trueToken}
	case isCode && len(text) <= wordBytesMax && !strings.ContainsFunc(text, unicode.IsSpace) && !w.answer.echoes(text):
		return []string{signToken(text), text}
	}

	tokens := []string{signToken(text)}
	return append(tokens, w.answer.stableWords(text)...)
}

func signToken(text string) string {
	if text[0] == '-' && numberPattern.MatchString(text) {
		return negativeToken
	}
	return setToken
}

func (w *leafCollector) add(steps []string, value any, tokens []string) {
	general := slices.Clone(steps)
	for i, step := range general {
		if w.answer.isChangingWord(step) {
			general[i] = everyStep
		}
	}

	l := leaf{steps: steps, value: value}
	for i, token := range tokens {
		l.features = append(l.features, feature{place{strings.Join(general, "."), i}, token})
	}
	w.leaves, w.features = append(w.leaves, l), w.features+len(tokens)
}

// echoes reports whether a text is the key or the value of the request.
func (a *answer) echoes(text string) bool { return text == a.key || text == a.value }

// stableWords returns the first and the last words of a text, without markup. One * stands for those in
// a row that change from request to request.
func (a *answer) stableWords(text string) (words []string) {
	if a.echoes(text) {
		return []string{changingToken}
	}
	if len(text) > 2*sampleBytesMax {
		text = text[:sampleBytesMax] + "0" + text[len(text)-sampleBytesMax:]
	}
	if len(a.key) > 1 { // a key may have spaces, or lack digits
		text = strings.ReplaceAll(text, a.key, "0")
	}

	words = strings.Fields(markupPattern.ReplaceAllString(text, " "))
	for i, word := range words {
		if a.isChangingWord(word) {
			words[i] = changingToken
		}
	}

	if words = slices.Compact(words); len(words) > firstWordsMax+lastWordsMax {
		words = slices.Compact(slices.Replace(words, firstWordsMax, len(words)-lastWordsMax, changingToken))
	}
	return words
}

// isChangingWord reports whether a word seems to be a number, an ID, a key or a value.
func (a *answer) isChangingWord(word string) bool {
	if len(word) > wordBytesMax || word == a.key || hasDigit(word) || hexadecimalPattern.MatchString(word) {
		return true
	}

	decoded, err := base64.StdEncoding.DecodeString(word)
	isText := strconv.QuoteToASCII(string(decoded)) == `"`+string(decoded)+`"`
	return err == nil && (strings.HasSuffix(word, "=") || isText && hasDigit(string(decoded)))
}

func hasDigit(text string) bool { return strings.ContainsAny(text, "0123456789") }

// A form is a set of features.
type form map[feature]bool

// id returns a short name for the form, as part of the answers to a function.
func (f form) id(function string) string {
	var sum uint64
	for feature := range f {
		hash := fnv.New64a()
		fmt.Fprint(hash, feature.token, "\x00", feature.place.word, feature.place.field, "\x00", function)
		sum += hash.Sum64()
	}
	return fmt.Sprintf("%08x", uint32(sum^sum>>32))
}
