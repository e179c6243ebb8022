package apiclient

import (
	"maps"
	"regexp"
	"slices"

	"cartwheel/harness"
)

// examplesMax limits the usual answers of one kind, which accumulate over the runs of a hunt.
const examplesMax = 100

// An answerKind is a function with one of its outcomes, such as a get of a missing key.
type answerKind struct {
	function string
	outcome  outcome
}

func (e *exchange) kind() answerKind { return answerKind{e.function.name, e.outcome} }

// usualAnswers are answers of one kind that the healthy store has given, and whose meaning is
// therefore known. A value is never changed. The zero value knows no answer.
type usualAnswers struct {
	examples []*exchange    // one for each form
	forms    []form         // of the examples
	features form           // of all forms together
	changing map[place]bool // where the answers had ever new words
}

// withChangingPlaces adds the places at which most of some answers differ, such as request IDs.
func (u usualAnswers) withChangingPlaces(answers []*exchange) usualAnswers {
	const distinctTokensMin = 4

	occurrences := make(map[feature]int)
	for _, e := range answers {
		for f := range u.formOf(e) {
			occurrences[f]++
		}
	}

	distinct, total := make(map[place]int), make(map[place]int)
	for f, n := range occurrences {
		distinct[f.place]++
		total[f.place] += n
	}

	changing := make(map[place]bool)
	maps.Copy(changing, u.changing)
	for p, n := range distinct {
		if p.word > 0 && n >= distinctTokensMin && 4*n > total[p] {
			changing[p] = true
		}
	}
	return usualAnswers{changing: changing}.with(u.examples)
}

// with adds the forms of some answers.
func (u usualAnswers) with(answers []*exchange) usualAnswers {
	more := usualAnswers{features: form{}, changing: u.changing}
	for _, e := range slices.Concat(u.examples, answers) {
		f := u.formOf(e)
		isKnown := slices.ContainsFunc(more.forms, func(known form) bool { return maps.Equal(known, f) })
		if !isKnown && len(more.examples) < examplesMax {
			more.examples, more.forms = append(more.examples, e), append(more.forms, f)
			maps.Copy(more.features, f)
		}
	}
	return more
}

func (u usualAnswers) formOf(e *exchange) form { return u.formOfLeaves(e.leaves()...) }

func (u usualAnswers) formOfLeaves(leaves ...leaf) form {
	all := form{}
	for _, l := range leaves {
		for _, f := range l.features {
			if u.changing[f.place] {
				f.token = changingToken
			}
			all[f] = true
		}
	}
	return all
}

// hasAllFeatures reports whether each feature of a form occurs in some usual answer.
func (u usualAnswers) hasAllFeatures(f form) bool {
	for feature := range f {
		if !u.features[feature] {
			return false
		}
	}
	return true
}

// includes reports whether a form has nothing new, and has all fields and true flags of one usual
// answer. So the features may come in new combinations, as when a follower forwards an overwrite.
func (u usualAnswers) includes(f form) bool {
	places := make(map[place]bool)
	for feature := range f {
		places[feature.place] = true
	}

	return u.hasAllFeatures(f) && slices.ContainsFunc(u.forms, func(usual form) bool {
		for feature := range usual {
			if !places[feature.place] || feature.token == trueToken && !f[feature] {
				return false
			}
		}
		return true
	})
}

// sharesSignsWith reports whether an answer has all signs of success of some usual answer.
func (u usualAnswers) sharesSignsWith(e *exchange) bool {
	own := usualAnswers{features: u.formOf(e)}
	return slices.ContainsFunc(u.examples, func(example *exchange) bool {
		signs := example.signsOfSuccess()
		return len(signs) > 0 && own.hasAllFeatures(u.formOfLeaves(signs...))
	})
}

// signsOfSuccess returns the most telling parts of an acknowledgement, such as its codes and true flags.
// The absence of an error is no such sign.
func (e *exchange) signsOfSuccess() []leaf {
	signs := slices.DeleteFunc(e.leaves(), func(l leaf) bool {
		name := l.steps[len(l.steps)-1]
		return name == statusStep && e.answer.hasGeneralStatus() ||
			slices.ContainsFunc(l.steps, errorNamePattern.MatchString) ||
			isEmpty(textOf(l.value)) && !codeFieldPattern.MatchString(name)
	})
	if len(signs) == 0 {
		return nil
	}

	best := slices.MinFunc(signs, func(a, b leaf) int { return a.rank() - b.rank() }).rank()
	return slices.DeleteFunc(signs, func(l leaf) bool { return l.rank() > best })
}

// doubtAbout decides whether the outcome of an exchange is a guess. f is the form of its answer.
func (u usualAnswers) doubtAbout(e *exchange, f form) harness.AnswerDoubt {
	switch {
	case e.outcome == outcomeError, e.outcome == outcomeValues && !e.mayLackValue() && !u.hasNewSignOfError(e):
		return ""
	case e.outcome == outcomeUnreadable:
		return harness.AnswerUnreadable
	case e.function.name == harness.Owners: // its names must be those of nodes, so it is no refusal
		return ""
	case e.outcome == outcomeUnexpected:
		return harness.AnswerUndescribed
	case e.function.ambiguous.holdFor(e.answer, e.answer.meaning != statusSuccess):
		return harness.AnswerAmbiguous
	case e.isStatedSuccess():
		return ""
	case e.mayBeOutage():
		return harness.AnswerUndescribed
	case e.isStatedMiss(), u.includes(f), len(u.examples) == 0 && e.isPlain():
		return ""
	}
	return harness.AnswerUndescribed
}

// mayLackValue reports whether the value of a read may be only a field's default, or an error. A
// whole reply that is the empty string, as Redis's format has it beside null, is no default.
func (e *exchange) mayLackValue() bool {
	isEmptyValue := slices.Equal(e.reading.Siblings, []harness.Sibling{{}})
	return isEmptyValue && e.answer.message != "" || e.showsErrorAsValue()
}

const partialContentStatus = "206"

var errorNamePattern = regexp.MustCompile(`(?i)^err`)

// hasNewSignOfError reports whether an answer seems to report an error, in a way that no usual answer
// does. Some stores add the value that they have to a read that has failed.
func (u usualAnswers) hasNewSignOfError(e *exchange) bool {
	return slices.ContainsFunc(e.leaves(), func(l leaf) bool {
		name, text := l.steps[len(l.steps)-1], textOf(l.value)
		isSign := name == statusStep && text == partialContentStatus ||
			errorNamePattern.MatchString(name) && !isEmpty(text) && !noErrorPattern.MatchString(text) ||
			codeFieldPattern.MatchString(name) && errorTextPattern.MatchString(text)
		return isSign && !u.hasAllFeatures(u.formOfLeaves(l))
	})
}

// isStatedSuccess reports whether ok describes the answer. A mere ok: 200 does not say that a read
// without a value has found none.
func (e *exchange) isStatedSuccess() bool {
	a := e.answer
	return slices.ContainsFunc(e.function.ok, func(c condition) bool {
		namesOnlySuccess := len(c) == 1 && c[0].path.startsWith(statusStep) && a.hasGeneralStatus()
		return c.holdsFor(a, a.meaning != statusSuccess) && !(namesOnlySuccess && !isWrite(e.function.name))
	})
}

// isStatedMiss reports whether not-found holds by something that the answer says. A refusal, too, may
// have the status 200, and fields that are empty.
func (e *exchange) isStatedMiss() bool {
	a := e.answer
	isTelling := func(c comparison) bool {
		return c.requiresValue() && !a.operandsAt(c.path)[0].isEmpty &&
			!(c.path.startsWith(statusStep) && a.hasGeneralStatus())
	}
	return slices.ContainsFunc(e.function.notFound, func(c condition) bool {
		return c.holdsFor(a, false) && slices.ContainsFunc(c, isTelling)
	})
}

var missingKeyPattern = regexp.MustCompile(`(?i)not.?found|no.?such|n.t.?exist|non.?existent|` +
	`(no|missing|unknown).?(key|value)|key.?(is )?missing`)

// mayBeOutage reports whether a missing key was concluded from an error that does not say so.
func (e *exchange) mayBeOutage() bool {
	a := e.answer
	return e.outcome == outcomeMissing && a.meaning != statusSuccess && a.meaning != statusNotFound &&
		!missingKeyPattern.MatchString(a.body)
}

// isPlain reports whether an answer leaves no room for another meaning. Such answers count against
// a store that is too broken to show its usual ones.
func (e *exchange) isPlain() bool {
	if !isWrite(e.function.name) {
		return e.answer.meaning == statusNotFound
	}

	return e.answer.status != acceptedStatus && !slices.ContainsFunc(e.leaves()[1:], func(l leaf) bool {
		text, name := textOf(l.value), l.steps[len(l.steps)-1]
		isSuccessFlag := l.value == true && successFieldPattern.MatchString(name)
		return text != "" && (text != "{}" || name != bodyStep) && !isSuccessFlag && !noErrorPattern.MatchString(text)
	})
}
