package apiclient

import (
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/internal/yamlfile"
)

// A listing says how to read the answer to scan or owners, which is a list of names.
type listing struct {
	names     *path
	separator string

	// Only scan has these.
	next           *path
	lastPage       conditions
	start          textTemplate // fills $next and $last for the first page; nil: they are not set
	sendsLast      bool         // a page continues after the last key of the page before
	filtersLocally bool         // the request has no prefix, so the store lists all keys
	listedAs       string       // how the store writes $key in a page; empty: not stated

	// isInclusive says that a page may begin with the last key of the page before. Such a page is
	// asked for one more key.
	isInclusive, statesInclusive bool
}

// parseListing parses the fields of scan or owners. It must follow the parsing of the request.
func (p *parser) parseListing(function string, n *yamlfile.Node) *listing {
	field := "keys"
	if function == harness.Owners {
		field = "nodes"
	}

	l := &listing{names: p.parseOptionalPath(n, field)}
	if l.names == nil {
		p.addf(n.Line, "say where the answer has its list, as in %s: FIELD, or %[1]s: items.*.name", field)
	}
	if separator := n.Values["separator"]; separator != nil {
		l.separator = p.parseText(separator)
	}

	if function == harness.Scan {
		p.parsePaging(l, n)
	}
	return l
}

func (p *parser) parsePaging(l *listing, n *yamlfile.Node) {
	l.next, l.lastPage = p.parseOptionalPath(n, "next"), p.parseConditions(n, "last-page")
	l.sendsLast, l.filtersLocally = p.variables[lastVariable], !p.variables[prefixVariable]
	sendsNext, sendsLimit := p.variables[nextVariable], p.variables[limitVariable]
	isPaged := sendsNext || l.sendsLast

	switch {
	case sendsNext && l.sendsLast:
		p.addf(n.Line, "scan must send either $next or $last, not both")
	case sendsNext && l.next == nil:
		p.addf(n.Line, "scan sends $next, so say where the answer has that token, as in next: FIELD")
	case !sendsNext && l.next != nil:
		p.addf(n.Line, "scan has the field next, so it must send $next, in its call, body or headers")
	case !isPaged && (sendsLimit || l.lastPage != nil || n.Values["start"] != nil):
		p.addf(n.Line, "scan gets one page at a time, so it must send $next (the token in the field next) "+
			"or $last (the last key of the page before)")
	case !sendsLimit && !p.AllowsLongPages:
		p.addf(n.Line, "scan must send $limit; if the store takes no limit, write listings: {exceeds-limit: true}")
	}

	inclusive := n.Values["inclusive"]
	l.isInclusive, l.statesInclusive = p.parseBool(inclusive), inclusive != nil
	if !l.statesInclusive {
		l.isInclusive = l.sendsLast && p.AllowsRepeats
	} else if !l.sendsLast {
		p.addf(inclusive.Line, "scan has the field inclusive, so it must send $last")
	}

	if listedAs := n.Values["listed-as"]; listedAs != nil {
		if l.listedAs = p.parseText(listedAs); strings.Count(l.listedAs, keyStep) != 1 {
			p.addf(listedAs.Line, "listed-as must have $key once, as in /$key")
		}
	}

	if start := n.Values["start"]; start != nil {
		p.variables = map[string]bool{prefixVariable: false}
		l.start = p.parseTemplate(start.Line, p.parseText(start))
		if l.start == nil {
			l.start = textTemplate{{}}
		}
	}
}

// addPageVariables sets the variables of a scan.
func (l *listing) addPageVariables(v variables, page harness.Page) {
	v[prefixVariable], v[limitVariable] = page.Prefix, page.Limit
	delete(v, nextVariable) // a setting may have one of these names
	delete(v, lastVariable)

	position, isSet := decodeJSON([]byte(page.After))
	if isSet && l.isInclusive {
		v[limitVariable] = page.Limit + 1
	}
	if !isSet && l.start != nil {
		text, _ := l.start.fill(v)
		position, isSet = typedLiteral(text), true
	}
	if isSet {
		v[nextVariable], v[lastVariable] = position, position
	}
}

// readNames returns the names in an answer: the items of a list, the names of an object's fields, or the
// parts of a text.
func (l *listing) readNames(a *answer) (names []string, err error) {
	value, exists := a.lookUp(l.names, a.message)
	if !exists {
		return nil, missingPartError(a, l.names)
	}

	items, isList := value.([]any)
	if _, isObject := value.(map[string]any); isObject {
		return childNames(value), nil
	} else if !isList && value != nil {
		items = []any{value}
	}

	for _, item := range items {
		text, err := decodedText(l.names, item)
		switch {
		case len(childNames(item)) > 0:
			return nil, mismatchf("the items of %s have fields, so name one, as in %[1]s.*.FIELD: %v", l.names.text, a)
		case err != nil:
			return nil, mismatchf("%s is not in base64: %v", l.names.text, a)
		case l.separator != "":
			names = append(names, strings.Split(text, l.separator)...)
		case l.names.startsWith(bodyStep):
			return nil, mismatchf("name what separates the items of $body, as in separator: \"\\n\": %v", a)
		default:
			names = append(names, text)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" }), nil
}

// interpretListing sets the outcome, the reading and the error of scan or owners.
func (e *exchange) interpretListing(page *harness.Page) {
	f, a := e.function, e.answer
	notFound := f.notFound.holdFor(a, e.err != nil)
	if e.err != nil && !notFound {
		return
	}

	names, err := f.listing.readNames(a)
	for i, name := range names {
		names[i] = f.listing.keyOf(name)
	}
	if notFound && !f.listing.hasKeys(a, names, page.Prefix) {
		e.outcome, e.reading.Listing, e.err = outcomeListed, f.listing.emptyPageOf(a, *page), nil
		return
	}

	if e.outcome, e.names = outcomeListed, names; err != nil {
		e.outcome, e.err = outcomeUnreadable, err
		return
	}

	if page == nil {
		for _, name := range names {
			e.reading.Owners = append(e.reading.Owners, harness.NodeID(name))
		}
	} else if e.reading.Listing, e.err = f.listing.pageOf(a, slices.Clone(names), *page); e.err != nil {
		e.outcome = outcomeError
	}
}

// keyOf returns the key that a listed name stands for.
func (l *listing) keyOf(name string) string {
	before, after, _ := strings.Cut(l.listedAs, keyStep)
	key, hasBefore := strings.CutPrefix(name, before)
	key, hasAfter := strings.CutSuffix(key, after)
	if !hasBefore || !hasAfter {
		return name
	}
	return key
}

// hasKeys reports whether the names in an answer are keys, and not the text or the fields of a
// message that says that there are none.
func (l *listing) hasKeys(a *answer, names []string, prefix string) bool {
	value, _ := a.lookUp(l.names, a.message)
	items, _ := value.([]any)
	return len(items) > 0 && a.meaning == statusSuccess ||
		slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, prefix) })
}

// emptyPageOf returns the page of an answer without a list. Only a new token continues the listing.
func (l *listing) emptyPageOf(a *answer, request harness.Page) *harness.Listing {
	page, err := l.pageOf(a, nil, request)
	if err != nil || a.meaning != statusSuccess || page.Next == request.After {
		return &harness.Listing{}
	}
	return page
}

// pageOf returns the page with the keys of an answer. Its token is JSON, so that it keeps its type.
func (l *listing) pageOf(a *answer, keys []string, request harness.Page) (*harness.Listing, error) {
	hasExtraKey := false
	if last, isSet := decodeJSON([]byte(request.After)); isSet && l.isInclusive && len(keys) > 0 {
		if keys[0] == textOf(last) {
			keys = keys[1:]
		} else if hasExtraKey = len(keys) == request.Limit+1; hasExtraKey { // $last has been deleted
			keys = keys[:request.Limit]
		}
	}

	var position any
	switch {
	case l.next != nil:
		position, _ = a.lookUp(l.next, a.message)
	case l.sendsLast && len(keys) > 0:
		position = keys[len(keys)-1]
	}

	isLast := l.lastPage.holdFor(a, false) && !hasExtraKey
	if l.lastPage == nil {
		isLast = position == nil || l.next != nil && isEmpty(textOf(position))
	}

	page := &harness.Listing{Keys: keys}
	if l.filtersLocally {
		page.Keys = slices.DeleteFunc(keys, func(key string) bool { return !strings.HasPrefix(key, request.Prefix) })
	}

	switch {
	case isLast:
	case textOf(position) == "":
		return nil, fmt.Errorf("last-page does not hold, but the answer does not say where to continue: %v", a)
	default:
		page.Next = string(encodeJSON(position))
	}
	return page, nil
}

// listSteps returns the steps to the list whose items have the names.
func (l *listing) listSteps() []string {
	if i := slices.Index(l.names.steps, everyStep); i >= 0 {
		return l.names.steps[:i]
	}
	return l.names.steps
}

// changesFromPageToPage reports whether steps lead to the names of a listing, or to its token.
func (l *listing) changesFromPageToPage(steps []string) bool {
	leadsTo := func(start []string) bool { return len(steps) >= len(start) && slices.Equal(steps[:len(start)], start) }
	return leadsTo(l.listSteps()) || l.names.startsWith(bodyStep) || l.next != nil && leadsTo(l.next.steps)
}
