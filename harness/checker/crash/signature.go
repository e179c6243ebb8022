package crash

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"cartwheel/internal/plaintext"
)

// A Signature tells a crash from other crashes. Like ClusterFuzz's crash type and crash state, it
// has the kind of the crash and its first frames. It has no line numbers, addresses or times, so it
// stays the same in other runs and in later builds.
type Signature struct {
	// Kind is, for example, "nil dereference". If the report names no function, Kind is usually the
	// report's message.
	Kind      string   `json:"kind"`
	Functions []string `json:"functions,omitempty"` // the innermost first
	File      string   `json:"file,omitempty"`      // only if the report names no function
	// ReleasedFunctions are the Functions of a Go or Rust program as earlier releases named them, if
	// that differs. Users' lists of known failures contain these names.
	ReleasedFunctions []string `json:"released_functions,omitempty"`
}

const (
	functionsMax        = 3
	signaturePartLenMax = 120 // characters of a kind or of a function
)

// String returns the name of the crash, or "" for the zero value.
func (s Signature) String() string {
	switch {
	case s.Kind == "":
		return ""
	case len(s.Functions) > 1:
		return s.Kind + " in " + s.Functions[0] + ", called from " + strings.Join(s.Functions[1:], ", ")
	case len(s.Functions) == 1:
		return s.Kind + " in " + s.Functions[0]
	case s.File != "":
		return s.Kind + ", anywhere in " + s.File
	}
	return s.Kind + ", at any place"
}

// aliases returns the names with which a user can accept a crash whatever its callers are, and the
// names that the crash had in an earlier release.
func (s Signature) aliases() (names []string) {
	for n := 1; n < len(s.Functions); n++ {
		names = append(names, Signature{Kind: s.Kind, Functions: s.Functions[:n]}.String())
	}
	for i := range s.ReleasedFunctions {
		names = append(names, Signature{Kind: s.Kind, Functions: s.ReleasedFunctions[:i+1]}.String())
	}
	return names
}

var stackOverflow = re(`(?i)stack.?overflow|RecursionError`)

// signatureOf returns the signature of a report.
func signatureOf(report string) Signature {
	s := parseStack(report)
	if len(s.functions) == 0 {
		return signatureWithoutStack(report)
	}
	kind := cmp.Or(crashKind(report, s), stripVariableParts(messageOf(report)))
	culprits := func(s callStack) []string { return s.functions }
	switch {
	case strings.Contains(report, "WARNING: DATA RACE"):
		kind, culprits = "data race", func(s callStack) []string { return []string{racingFunctions(report, s.format)} }
	case stackOverflow.MatchString(kind):
		culprits = func(s callStack) []string { return collapseRecursion(s.functions) }
	case strings.Contains(report, "\nDuring handling of the above"):
		// Either exception may be the bug: the first one, or the one that its handler has raised.
		last := tracebackHeader + textAfterLast(report, tracebackHeader)
		if handler := parseStack(last); handler.inStoreCode {
			kind = crashKind(last, handler) + " in " + handler.functions[0] + " after " + kind
		}
	}
	signature := Signature{Kind: clipWithHash(kind), Functions: signatureFunctions(culprits(s))}

	var released []string
	switch s.format {
	case &rustTrace:
		released = parseStackAs(report, &legacyRustTrace).functions
	case &goTrace:
		if old := parseStackAs(report, &legacyGoTrace); old.format != nil {
			released = culprits(old)
		}
	}
	if released = signatureFunctions(released); !slices.Equal(released, signature.Functions) {
		signature.ReleasedFunctions = released
	}
	return signature
}

// signatureFunctions returns the functions of a stack that a signature has.
func signatureFunctions(stack []string) (first []string) {
	for _, function := range stack {
		function = clipWithHash(function)
		if len(first) < functionsMax && !slices.Contains(first, function) {
			first = append(first, function)
		}
	}
	return first
}

func signatureWithoutStack(report string) Signature {
	first, _, _ := strings.Cut(report, "\n")
	message, kind := messageOf(report), firstMatchingKind(assertionRules, report)
	if r := builtinRuleFor(first); kind == "" && r != nil &&
		(r.joins == joinsFatalReport || genericHeading.MatchString(first)) {
		kind = signalIn(message)
	}
	return Signature{
		Kind: clipWithHash(cmp.Or(kind, stripVariableParts(message))), File: sourceFileIn(first + " " + message),
	}
}

// racingFunctions names the two accesses of a data race, which may be reported in either order.
func racingFunctions(report string, format *traceFormat) string {
	var functions []string
	for _, access := range blankLine.Split(report, -1) {
		if s := parseStackAs(access, format); len(s.functions) > 0 && len(functions) < 2 {
			functions = append(functions, s.functions[0])
		}
	}
	slices.Sort(functions)
	return strings.Join(slices.Compact(functions), " and ")
}

// collapseRecursion returns one function of an endless recursion, because the function in which the
// stack runs out is a matter of chance. If no function repeats, collapseRecursion returns all
// functions.
func collapseRecursion(functions []string) []string {
	sorted := slices.Sorted(slices.Values(functions))
	for i := 2; i < len(sorted); i++ {
		if sorted[i] == sorted[i-2] {
			return sorted[i : i+1]
		}
	}
	return functions
}

// clipWithHash clips a long text, and adds a hash so that texts with different ends stay different.
func clipWithHash(text string) string {
	clipped := plaintext.Truncate(text, signaturePartLenMax)
	if clipped == text {
		return text
	}
	sum := sha256.Sum256([]byte(text))
	return fmt.Sprintf("%s %x", clipped, sum[:3])
}
