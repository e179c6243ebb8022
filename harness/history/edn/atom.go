package edn

import (
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"olympos.io/encoding/edn"
)

// The number formats of EDN, and the additional ones that Clojure's reader accepts.
var (
	integerPattern  = regexp.MustCompile(`^([+-]?)(0[xX][0-9A-Fa-f]+|0[0-7]*|[1-9][0-9]*)N?$`)
	ratioPattern    = regexp.MustCompile(`^[+-]?[0-9]+/[0-9]+$`)
	fractionPattern = regexp.MustCompile(`^[+-]?[0-9]+(\.[0-9]*)?([eE][+-]?[0-9]+)?$`)
	decimalPattern  = regexp.MustCompile(`^[+-]?[0-9]+(\.[0-9]*)?M$`)
)

// numberLengthMax is the longest number that is rewritten, in characters. Longer ones stay as they
// are.
const numberLengthMax = 1000

// canonicalNumber returns the canonical form of a number, so that equal numbers are equal strings.
// In Clojure 16, 0x10 and 16N are equal, and 16.0 differs from them. ok is false if word is not a
// number.
func canonicalNumber(word string) (s string, ok bool) {
	if len(word) > numberLengthMax || word == "" || !strings.ContainsAny(word[:1], "+-0123456789") {
		return word, false
	}
	if word[0] != '0' && strings.Trim(word, "0123456789") == "" { // the common case: only digits
		return word, true
	}

	switch {
	case integerPattern.MatchString(word):
		n, ok := new(big.Int).SetString(strings.TrimSuffix(word, "N"), 0)
		if !ok {
			return word, false
		}
		return n.String(), true
	case ratioPattern.MatchString(word):
		n, ok := new(big.Rat).SetString(word)
		if !ok { // the denominator is 0
			return word, false
		}
		return n.RatString(), true
	case decimalPattern.MatchString(word):
		n, ok := new(big.Rat).SetString(strings.TrimSuffix(word, "M"))
		if !ok {
			return word, false
		}
		digits, _ := n.FloatPrec()
		return n.FloatString(digits) + "M", true
	case fractionPattern.MatchString(word):
		f, err := strconv.ParseFloat(word, 64)
		if err != nil {
			return word, false
		}
		s = strconv.FormatFloat(f+0, 'g', -1, 64) // adding 0 turns -0 into 0
		if !strings.ContainsAny(s, ".e") {
			s += ".0"
		}
		return s, true
	}
	return word, false
}

var keywordPattern = regexp.MustCompile(`^:[A-Za-z][\w.*+!?/-]*$`)

// isVerbatimEDN reports whether s is the converted form of a number, a keyword, true, false, or of
// a string that keeps its quotes. Such a value is written back to EDN unchanged.
func isVerbatimEDN(s string) bool {
	if len(s) > 1 && s[0] == '"' {
		inner, err := unquoteString(s)
		return err == nil && quoteString(inner) == s && (inner == "" || isVerbatimEDN(inner))
	}
	canonical, isNumber := canonicalNumber(s)
	return isNumber && canonical == s || s == "true" || s == "false" || keywordPattern.MatchString(s)
}

// unquoteString returns the content of an EDN string literal.
func unquoteString(form string) (s string, err error) {
	if n := len(form) - 1; n > 0 && form[0] == '"' && strings.IndexAny(form[1:], `"\`) == n-1 &&
		form[n] == '"' && utf8.ValidString(form) {
		return form[1:n], nil // most strings have no escape, and a decoder is slow to set up
	}
	if err = edn.Unmarshal([]byte(form), &s); err != nil { // Clojure has \b, \f and \377, too
		s, err = strconv.Unquote(strings.ReplaceAll(form, "\n", `\n`))
	}
	return s, err
}
