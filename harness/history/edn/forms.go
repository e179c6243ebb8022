package edn

import (
	"bytes"
	"errors"
	"io"
	"math"

	"cartwheel/harness/history"
)

// errUnclosedForm means that the text ends in the middle of a form.
var errUnclosedForm = errors.New("it ends too early")

// formScanner splits text into forms, the expressions of EDN, without parsing them. Clojure prints
// more than EDN allows, and histories have exceptions and objects in fields that no checker needs.
type formScanner struct {
	text []byte
	pos  int

	discardDepth int  // the nesting depth of forms that #_ discards
	tooDeep      bool // scanning has stopped, because the text is nested too deep
}

// Classes of the bytes that end a name or a number. All others have class 0.
const (
	classSpace = iota + 1
	classOpening
	classClosing
	classOther
)

var byteClasses = [256]byte{
	' ': classSpace, '\t': classSpace, '\r': classSpace, '\n': classSpace,
	',': classSpace, '\f': classSpace, '\v': classSpace,
	'(': classOpening, '[': classOpening, '{': classOpening, ')': classClosing, ']': classClosing, '}': classClosing,
	';': classOther, '"': classOther,
}

// next returns the next form, with its tag if it has one. It returns io.EOF at the end of the
// text, and at a closing bracket.
func (s *formScanner) next() ([]byte, error) {
	if s.skipIgnored(); s.tooDeep {
		return nil, history.ErrTooDeep
	}
	if s.pos == len(s.text) || byteClasses[s.text[s.pos]] == classClosing {
		return nil, io.EOF
	}
	start := s.pos
	err := s.scanForm()
	if s.tooDeep {
		err = history.ErrTooDeep
	}
	return s.text[start:s.pos], err
}

// skipIgnored advances past spaces, commas, comments and discarded forms.
func (s *formScanner) skipIgnored() {
	for s.pos < len(s.text) {
		switch rest := s.text[s.pos:]; {
		case byteClasses[rest[0]] == classSpace:
			s.pos++
		case rest[0] == ';':
			if n := bytes.IndexByte(rest, '\n'); n >= 0 {
				s.pos += n
			} else {
				s.pos = len(s.text)
			}
		case rest[0] == '#' && len(rest) > 1 && rest[1] == '_':
			s.pos += 2
			if s.discardDepth++; s.discardDepth > history.DepthMax {
				s.pos, s.tooDeep = len(s.text), true
			}
			if s.skipIgnored(); s.pos < len(s.text) {
				_ = s.scanForm() // if the text ends here, the caller will notice
			}
			s.discardDepth--
		default:
			return
		}
	}
}

// scanForm advances past one form. An unmatched closing bracket counts as a form.
func (s *formScanner) scanForm() error {
	depth := 0
	for s.pos < len(s.text) {
		switch c := s.text[s.pos]; {
		case c == '"':
			if err := s.scanString(); err != nil {
				return err
			}
		case byteClasses[c] == classOpening:
			if depth++; depth > history.DepthMax {
				s.pos, s.tooDeep = len(s.text), true
				return history.ErrTooDeep
			}
			s.pos++
		case byteClasses[c] == classClosing:
			depth--
			s.pos++
		default:
			if tagged := s.scanAtom(); tagged && depth == 0 { // the tagged value follows
				if s.skipIgnored(); s.pos == len(s.text) {
					return errUnclosedForm
				}
				continue
			}
		}

		if depth <= 0 {
			return nil
		}
		s.skipIgnored()
	}
	return errUnclosedForm
}

// scanString advances past a string.
func (s *formScanner) scanString() error {
	for s.pos++; s.pos < len(s.text); s.pos++ {
		switch s.text[s.pos] {
		case '\\':
			s.pos++
		case '"':
			s.pos++
			return nil
		}
	}
	s.pos = len(s.text)
	return errUnclosedForm
}

// scanAtom advances past a name, a number, a character or a tag, and reports whether it was a tag.
func (s *formScanner) scanAtom() (tagged bool) {
	start := s.pos
	if s.text[s.pos] == '\\' { // the character may be a bracket
		s.pos = min(s.pos+2, len(s.text))
	}
	text, at := s.text, s.pos
	for at < len(text) && byteClasses[text[at]] == 0 {
		at++
	}
	s.pos = at
	word := text[start:at]
	return word[0] == '#' && !bytes.HasPrefix(word, []byte("##"))
}

// collectionItems returns the forms of a list, vector, set or map, without its brackets and its
// tag; ok is false for anything else.
func collectionItems(form []byte) (items [][]byte, ok bool) {
	return collectionItemsUpTo(math.MaxInt, form)
}

// collectionItemsUpTo is like collectionItems, but fails for a form with more than n items.
func collectionItemsUpTo(n int, form []byte) (items [][]byte, ok bool) {
	form = bytes.TrimPrefix(stripTag(form), []byte("#"))
	if len(form) < 2 || byteClasses[form[0]] != classOpening {
		return nil, false
	}
	s := formScanner{text: form[1 : len(form)-1]}
	for {
		item, err := s.next()
		if err != nil || len(items) == n {
			return items, errors.Is(err, io.EOF)
		}
		items = append(items, item)
	}
}

// stripTag returns a form without its tag.
func stripTag(form []byte) []byte {
	s := formScanner{text: form}
	if len(form) == 0 || form[0] != '#' || !s.scanAtom() || s.pos == 1 {
		return form
	}
	s.skipIgnored()
	return form[s.pos:]
}
