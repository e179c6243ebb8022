package apiclient

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"cartwheel/harness"
)

// describeAnswer returns what a history records about an exchange.
func (api *API) describeAnswer(e *exchange) *harness.Answer {
	usual := api.usualAnswersOf(e.kind())
	form := usual.formOf(e)
	a := &harness.Answer{
		Form: form.id(e.function.name), Doubt: usual.doubtAbout(e, form),
		Request: shorten(e.request, sampleBytesMax), Text: e.answer.quote(sampleBytesMax),
	}

	if advice := api.listingAdvice.Load(); advice != nil && e.kind() == (answerKind{harness.Scan, outcomeListed}) {
		a.Doubt, a.Advice = harness.AnswerUndescribed, slices.Clone(*advice)
		return a
	}

	switch a.Doubt {
	case harness.AnswerAmbiguous:
		a.Advice = []string{"The target file says that this is a missing key or a failed read. To tell a lost " +
			"write from an outage, read the nodes' logs, or describe api.get-local."}
	case harness.AnswerUndescribed, harness.AnswerUnreadable:
		a.Advice = api.adviceFor(e)
	}
	return a
}

// adviceFor lists what an answer may mean, and for each meaning the lines that describe it.
func (api *API) adviceFor(e *exchange) (lines []string) {
	f, usual := e.function, api.usualAnswersOf(e.kind())
	if len(usual.examples) > 0 && !usual.includes(usual.formOf(e)) {
		lines = append(lines, fmt.Sprintf("The healthy store answered: %v", usual.examples[0].answer))
	}

	others := usual.examples
	for _, o := range []outcome{outcomeMissing, outcomeAcknowledged, outcomeValues, outcomeListed} {
		if o != e.outcome {
			others = slices.Concat(others, api.usualAnswersOf(answerKind{f.name, o}).examples)
		}
	}

	c := e.distinguishingCondition(usual, others)
	offer := func(meaning, field string, stated conditions) {
		lines = append(lines, fmt.Sprintf("If it means that %s, set this in api.%s:", meaning, f.name),
			fmt.Sprintf("  %s: %v", field, append(slices.Clip(stated), c)))
	}

	switch {
	case e.mayBeOutage():
		offer("the key has no value, and never that the read has failed", "ok", f.ok)
		offer("either the key has no value or the read has failed", "ambiguous", f.ambiguous)
		return lines
	case e.answer.decodeErr != nil && api.options.Protocol == GRPC:
		return []string{"Check that api.proto is the file from which the store was built."}
	case e.answer.decodeErr != nil, e.answer.meaning == statusRedirect && e.outcome == outcomeUnexpected:
		lines = append(lines, "Only a client program can handle this answer: see docs/reference/CLIENT-PROTOCOL.md.")
	case e.outcome == outcomeUnexpected:
		lines = append(lines, "If the request is wrong, correct it in api."+f.name+".")
	case f.listing != nil:
		lines = append(lines, "If the answer is complete, check the paths in api."+f.name+": see docs/reference/API.md.")
		if e.outcome == outcomeListed {
			offer("the page is complete, and those paths are right", "ok", f.ok)
		} else if f.name == harness.Scan {
			notFound := append(slices.Clip(f.notFound), f.listing.emptyPageCondition(e.answer, c))
			lines = append(lines, "If it means that the page has no keys, set this in api.scan:",
				fmt.Sprintf("  not-found: %v", notFound))
		}
	case e.outcome == outcomeUnreadable:
		lines = append(lines, e.adviceForValues()...)
		if e.answer.meaning == statusSuccess {
			lines = append(lines, "If it means that the key has no value, describe it in api."+f.name+".not-found.")
		}
	case e.outcome == outcomeMissing:
		lines = append(lines, e.adviceForValues()...)
		offer("the key has no value", "ok", f.ok)
	case e.outcome == outcomeValues:
		offer("the key has this value", "ok", f.ok)
	default:
		offer("the write is acknowledged", "ok", f.ok)
	}

	offer("the request has failed, or may have", "failed", f.failed)
	return lines
}

// emptyPageCondition returns the condition that an answer lacks its list. If the answer has no
// fields or has that list, it returns the fallback.
func (l *listing) emptyPageCondition(a *answer, fallback condition) condition {
	list := newPath(l.listSteps()...)
	if _, exists := a.lookUp(list, a.message); exists || !a.hasMessage || len(list.steps) == 0 {
		return fallback
	}
	return condition{newComparison(list, "")}
}

// adviceForTrialPages returns advice if the healthy store's pages of the trials' keys suggest that
// the description reads all listings wrongly. Those keys are the prefix and a number.
func (l *listing) adviceForTrialPages(pages []*exchange, prefix string) []string {
	var names []string
	repeats, advances := false, false
	for i, page := range pages {
		names = append(names, page.names...)
		if i > 0 && len(page.names) > 0 && l.sendsLast {
			isRepeat := slices.Contains(pages[i-1].names, page.names[0])
			repeats, advances = repeats || isRepeat, advances || !isRepeat
		}
	}

	keyPattern := regexp.MustCompile(regexp.QuoteMeta(prefix) + `\d+`)
	isVerbatim := func(name string) bool { return keyPattern.FindString(name) == name }
	if !l.filtersLocally && l.listedAs != keyStep && hasDataAfterEachKey(pages, isVerbatim) {
		return []string{
			fmt.Sprintf("The healthy store listed %q after the key %q, and such an item after each key.", names[1], names[0]),
			"If those are values or scores, as with HSCAN, leave $prefix out of api.scan.call, so that cartwheel " +
				"drops them. Or ask the store for the keys alone, as with NOVALUES.",
			"If it should list only keys, set this in api.scan:", "  listed-as: " + keyStep,
		}
	}
	if len(names) > 0 && !slices.ContainsFunc(names, isVerbatim) && l.listedAs != keyStep {
		i := slices.IndexFunc(names, keyPattern.MatchString)
		if i >= 0 {
			key := keyPattern.FindString(names[i])
			listed := strings.Replace(cmp.Or(l.listedAs, keyStep), keyStep, names[i], 1)
			pattern := strings.Replace(listed, key, keyStep, 1)
			return []string{
				fmt.Sprintf("The healthy store listed the key %q as %q.", key, listed),
				"If it lists all keys like that by design, set this in api.scan:", "  listed-as: " + yamlText(pattern),
				"If it should list keys as they were written, set this in api.scan:", "  listed-as: " + keyStep,
			}
		}
		if !l.filtersLocally { // otherwise the trial may not have got past other keys
			return []string{
				fmt.Sprintf("The healthy store listed %q, and not the keys such as %q.", names[0], prefix+"0"),
				"If the answer has the keys elsewhere or in base64, correct api.scan.keys: see docs/reference/API.md.",
				"If the store encodes or shortens keys, write a client program: see docs/reference/CLIENT-PROTOCOL.md.",
				"If it should list keys as they were written, set this in api.scan:", "  listed-as: " + keyStep,
			}
		}
	}

	if repeats && !advances && !l.statesInclusive {
		return []string{
			"Each page of the healthy store began with $last, the last key of the page before.",
			"If a page begins with that key by design, set this in api.scan:", "  inclusive: true",
			"If a page should begin after that key, set this in api.scan:", "  inclusive: false",
		}
	}
	return nil
}

// hasDataAfterEachKey reports whether pages consist of records, each of which is a key and the same
// number of other items.
func hasDataAfterEachKey(pages []*exchange, isKey func(string) bool) bool {
	var lengths []int // of the records
	for _, page := range pages {
		for i, name := range page.names {
			switch {
			case isKey(name):
				lengths = append(lengths, 1)
			case i == 0:
				return false
			default:
				lengths[len(lengths)-1]++
			}
		}
	}
	return len(lengths) > 1 && lengths[0] > 1 && slices.Min(lengths) == slices.Max(lengths)
}

// adviceForValues says how to describe values that the answer to a read has in another place.
func (e *exchange) adviceForValues() []string {
	f := e.function
	for _, l := range e.leaves() {
		index := slices.Index(l.steps, "0")
		if f.siblings != nil || index < 1 || !slices.Equal(l.steps[index+1:], f.value.steps) {
			continue
		}

		list := newPath(l.steps[:index]...)
		lines := []string{
			"If it has the key's siblings, set this in api." + f.name + ":",
			"  siblings: [" + yamlText(list.text) + ", .]",
		}

		if f.notFound.holdFor(e.answer, false) {
			var narrowed conditions
			for _, c := range f.notFound {
				narrowed = append(narrowed, append(slices.Clip(c), newComparison(list, "")))
			}
			lines = append(lines, fmt.Sprintf("  not-found: %v", narrowed))
		}
		return lines
	}

	if e.answer.meaning == statusNotFound {
		return nil
	}
	return []string{"If it has the key's values, correct the paths in api." + f.name + ": see docs/reference/API.md."}
}

// distinguishingCondition returns a short condition that holds for the answer, and if possible for
// none of the others. It always has the status, because an error may have the same fields.
func (e *exchange) distinguishingCondition(usual usualAnswers, others []*exchange) condition {
	c := condition{newComparison(newPath(statusStep), e.answer.status)}
	countMatches := func(c condition) (n int) {
		for _, other := range others {
			if c.holdsFor(other.answer, false) {
				n++
			}
		}
		return n
	}

	// A store and its proxies have many answers with these statuses, even if they have not shown them yet.
	a := e.answer
	needsField := a.hasGeneralStatus() || e.mayBeOutage() || a.meaning == statusSuccess && strings.TrimSpace(a.body) != ""
	for _, candidate := range slices.Concat(e.candidateComparisons(usual), a.comparisonsByWord()) {
		matches := countMatches(c)
		if matches == 0 && !needsField {
			break
		}

		longer := append(slices.Clip(c), candidate)
		isNewPath := !slices.ContainsFunc(c, func(p comparison) bool { return p.path.text == candidate.path.text })
		isUseful := countMatches(longer) < matches || needsField && (matches == 0 || e.mayBeOutage())
		if isNewPath && isUseful && candidate.holdsFor(e.answer) {
			c, needsField = longer, false
		}
	}
	return c
}

// candidateComparisons returns comparisons that may tell the answer from the usual ones, the most
// telling first: its new fields, the fields that it lacks, and its text.
func (e *exchange) candidateComparisons(usual usualAnswers) []comparison {
	leaves := e.leaves()[1:]
	slices.SortStableFunc(leaves, func(a, b leaf) int { return cmp.Compare(a.rank(), b.rank()) })

	var novel, lacking, inText, common []comparison
	for _, l := range leaves {
		f := usual.formOfLeaves(l)
		if usual.hasAllFeatures(f) {
			common = append(common, e.answer.comparisonsFor(l, f)...)
			continue
		}

		novel = append(novel, e.answer.comparisonsFor(l, f)...)
		// A field that is false equals one that is left out, so only the text shows it.
		if name := l.steps[len(l.steps)-1]; !e.answer.isChangingWord(name) {
			inText = append(inText, newComparison(newPath(bodyStep), "*"+strconv.Quote(name)+"*"))
		}
	}

	for _, example := range usual.examples {
		for _, l := range example.leaves()[1:] {
			if p := example.answer.pathTo(l); p != nil {
				lacking = append(lacking, newComparison(p, ""))
			}
		}
	}
	return slices.Concat(novel, lacking, inText, common)
}

var lettersPattern = regexp.MustCompile(`\pL{4,}`)

// comparisonsByWord returns a comparison for each word of a body that is plain text or markup, the
// longest word first.
func (a *answer) comparisonsByWord() (all []comparison) {
	if a.hasMessage {
		return nil
	}

	text := markupPattern.ReplaceAllString(a.body[:min(len(a.body), sampleBytesMax)], " ")
	words := lettersPattern.FindAllString(text, -1)
	slices.SortStableFunc(words, func(x, y string) int { return len(y) - len(x) })
	for _, word := range words {
		if !strings.Contains(a.key, word) && !strings.Contains(a.value, word) && !a.isChangingWord(word) {
			all = append(all, newComparison(newPath(bodyStep), "*"+word+"*"))
		}
	}
	return all
}

// rank is lowest for the leaves that most likely say what an answer means.
func (l leaf) rank() int {
	_, isFlag := l.value.(bool)
	switch text := textOf(l.value); {
	case isFlag, codeFieldPattern.MatchString(l.steps[len(l.steps)-1]):
		return 0
	case strings.Contains(text, " "), text == "{}":
		return 1
	}
	return 2
}

// pathTo returns the path of a leaf, or nil if a target file cannot express it.
func (a *answer) pathTo(l leaf) *path {
	steps := slices.Clone(l.steps)
	for i, step := range steps {
		switch {
		case step == a.key:
			steps[i] = keyStep
		case step == "", strings.ContainsAny(step, ".[]()*"), step[0] == '$' && step != bodyStep && step != headerStep:
			return nil
		}
	}
	return newPath(steps...)
}

// comparisonsFor returns the comparison that holds for all leaves of a form, if there is one. The form
// of markup lacks its tags, so its words make no pattern.
func (a *answer) comparisonsFor(l leaf, f form) []comparison {
	p := a.pathTo(l)
	if p == nil || p.startsWith(bodyStep) && markupPattern.MatchString(a.body) {
		return nil
	}

	var words []string
	for _, word := range l.features[1:] {
		if !f[word] {
			word.token = changingToken
		}
		words = append(words, word.token)
	}

	want := cmp.Or(strings.Join(words, " "), anyValue)
	switch token := l.features[0].token; {
	case token == trueToken, token == emptyToken, token == "{}" && p.startsWith(bodyStep):
		want = textOf(l.value)
	case token == negativeToken && want == anyValue:
		want = "-*"
	case a.isBytes(p):
		want = anyValue // the words are those of its base64 form
	}
	return []comparison{newComparison(p, want)}
}
