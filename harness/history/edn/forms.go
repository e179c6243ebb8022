package edn

import (
	"bytes"
	"errors"
	"io"
	"math"

	"cartwheel/harness/history"
)

// errOpen means that the text ends in the middle of a form.
var errOpen = errors.New("it ends too early")

// forms splits text into forms, the expressions of EDN, without parsing them. Clojure prints more
// than EDN allows, and histories have exceptions and objects in fields that no checker needs.
type forms struct {
	text []byte
	at   int

	discards int  // the nesting depth of forms that #_ discards
	deep     bool // scanning has stopped, because the text is nested too deep
}

// Classes of the bytes that end a name or a number. All others have class 0.
const (
	space = iota + 1
	opening
	closing
	other
)

var class = [256]byte{
	' ': space, '\t': space, '\r': space, '\n': space, ',': space, '\f': space, '\v': space,
	'(': opening, '[': opening, '{': opening, ')': closing, ']': closing, '}': closing,
	';': other, '"': other,
}

// next returns the next form, with its tag if it has one. It returns io.EOF at the end of the
// text, and at a closing bracket.
func (s *forms) next() ([]byte, error) {
	if s.skip(); s.deep {
		return nil, history.ErrTooDeep
	}
	if s.at == len(s.text) || class[s.text[s.at]] == closing {
		return nil, io.EOF
	}
	start := s.at
	err := s.form()
	if s.deep {
		err = history.ErrTooDeep
	}
	return s.text[start:s.at], err
}

// skip advances past spaces, commas, comments and discarded forms.
func (s *forms) skip() {
	for s.at < len(s.text) {
		switch rest := s.text[s.at:]; {
		case class[rest[0]] == space:
			s.at++
		case rest[0] == ';':
			if n := bytes.IndexByte(rest, '\n'); n >= 0 {
				s.at += n
			} else {
				s.at = len(s.text)
			}
		case rest[0] == '#' && len(rest) > 1 && rest[1] == '_':
			s.at += 2
			if s.discards++; s.discards > history.DepthMax {
				s.at, s.deep = len(s.text), true
			}
			if s.skip(); s.at < len(s.text) {
				_ = s.form() // if the text ends here, the caller will notice
			}
			s.discards--
		default:
			return
		}
	}
}

// form advances past one form. An unmatched closing bracket counts as a form.
func (s *forms) form() error {
	depth := 0
	for s.at < len(s.text) {
		switch c := s.text[s.at]; {
		case c == '"':
			if err := s.quoted(); err != nil {
				return err
			}
		case class[c] == opening:
			if depth++; depth > history.DepthMax {
				s.at, s.deep = len(s.text), true
				return history.ErrTooDeep
			}
			s.at++
		case class[c] == closing:
			depth--
			s.at++
		default:
			if tagged := s.atom(); tagged && depth == 0 { // the tagged value follows
				if s.skip(); s.at == len(s.text) {
					return errOpen
				}
				continue
			}
		}
		if depth <= 0 {
			return nil
		}
		s.skip()
	}
	return errOpen
}

// quoted advances past a string.
func (s *forms) quoted() error {
	for s.at++; s.at < len(s.text); s.at++ {
		switch s.text[s.at] {
		case '\\':
			s.at++
		case '"':
			s.at++
			return nil
		}
	}
	s.at = len(s.text)
	return errOpen
}

// atom advances past a name, a number, a character or a tag, and reports whether it was a tag.
func (s *forms) atom() (tagged bool) {
	start := s.at
	if s.text[s.at] == '\\' { // the character may be a bracket
		s.at = min(s.at+2, len(s.text))
	}
	text, at := s.text, s.at
	for at < len(text) && class[text[at]] == 0 {
		at++
	}
	s.at = at
	word := text[start:at]
	return word[0] == '#' && !bytes.HasPrefix(word, []byte("##"))
}

// inside returns the forms of a list, vector, set or map, without its brackets and its tag; ok is
// false for anything else.
func inside(form []byte) (items [][]byte, ok bool) { return atMost(math.MaxInt, form) }

// atMost is like inside, but fails for a form with more than n items.
func atMost(n int, form []byte) (items [][]byte, ok bool) {
	form = bytes.TrimPrefix(untagged(form), []byte("#"))
	if len(form) < 2 || class[form[0]] != opening {
		return nil, false
	}
	s := forms{text: form[1 : len(form)-1]}
	for {
		item, err := s.next()
		if err != nil || len(items) == n {
			return items, errors.Is(err, io.EOF)
		}
		items = append(items, item)
	}
}

// untagged returns a form without its tag.
func untagged(form []byte) []byte {
	s := forms{text: form}
	if len(form) == 0 || form[0] != '#' || !s.atom() || s.at == 1 {
		return form
	}
	s.skip()
	return form[s.at:]
}
