package edn

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"cartwheel/harness/history"
)

// A record is an operation's map. A field that is missing is nil.
type record struct {
	line int

	process, kind, f, value, key, time, index, reason, absent, final []byte
}

// field returns the record's field for a key of the map, or nil if checkers do not need the key.
func (r *record) field(key string) *[]byte {
	switch key {
	case ":process":
		return &r.process
	case ":type":
		return &r.kind
	case ":f":
		return &r.f
	case ":value":
		return &r.value
	case ":key":
		return &r.key
	case ":time":
		return &r.time
	case ":index":
		return &r.index
	case ":error":
		return &r.reason
	case ":absent":
		return &r.absent
	case ":final?":
		return &r.final
	}
	return nil
}

// check refuses a map that is clearly not an operation, so that a wrong file does not fill the
// memory.
func (r *record) check() error {
	if r.process == nil && r.kind == nil {
		return errNoProcess
	}
	return nil
}

var errNoProcess = errors.New("process is missing: want a number from 0 or a name")

// chunkBytes is how much of a file is read at a time.
const chunkBytes = 1 << 20

// records finds the maps of a text. They may be in a list or vector, share a line, or span several
// lines.
func records(r io.Reader) (all *packed, notes []string, err error) {
	all = new(packed)
	var buffer bytes.Buffer
	var text []byte // the part of buffer that has not been scanned
	line, ended := 1, false
	for {
		s := forms{text: text}
		for s.skip(); s.at < len(text) && bytes.IndexByte([]byte("([])"), text[s.at]) >= 0; {
			s.at++ // a bracket of the list that encloses the operations
			s.skip()
		}
		begins := line + bytes.Count(text[:s.at], []byte("\n"))
		form, err := s.next()
		switch {
		case errors.Is(err, history.ErrTooDeep):
			return nil, nil, fmt.Errorf("line %d: %w", begins, err)
		case s.at > history.LineMax:
			return nil, nil, fmt.Errorf("line %d: %w", begins, history.ErrTooLong)
		case s.at == len(text) && !ended: // the form, or a comment before it, may continue
			if text, ended, err = readMore(r, &buffer, len(text)); err != nil {
				return nil, nil, err
			}
			continue
		case s.at == len(text) && errors.Is(err, io.EOF):
			return all, nil, nil
		case errors.Is(err, errOpen) && bytes.Count(form, []byte(":process ")) > 1:
			return nil, nil, fmt.Errorf("line %d: a bracket or a quote is not closed", begins)
		case errors.Is(err, errOpen) && all.count > 0:
			return all, cutShort(begins), nil
		}
		rec := record{line: begins}
		if err := rec.split(form, err == nil); err != nil {
			return nil, nil, fmt.Errorf("line %d: %w", begins, err)
		}
		all.add(&rec)
		line, text = begins+bytes.Count(form, []byte("\n")), text[s.at:]
	}
}

// readMore drops all but the last bytes of a buffer, and reads what follows them. The text grows by
// a large factor, so that a long form is scanned only a few times.
func readMore(r io.Reader, b *bytes.Buffer, keep int) (text []byte, ended bool, err error) {
	size := min(max(chunkBytes, 9*keep), history.LineMax+1)
	b.Next(b.Len() - keep)
	b.Grow(size - keep + bytes.MinRead)
	_, err = b.ReadFrom(io.LimitReader(r, int64(size-keep)))
	return b.Bytes(), b.Len() < size, err
}

func cutShort(line int) (notes []string) {
	return []string{fmt.Sprintf("line %d is cut short and was left out", line)}
}

// split sets the fields to those of a map. whole is false if the form is incomplete.
func (r *record) split(form []byte, whole bool) error {
	noMap := func() error { return fmt.Errorf("not an operation: want a map, got %.40q", form) }
	text := untagged(form)
	if !whole || len(text) < 2 || text[0] != '{' || text[len(text)-1] != '}' {
		return noMap()
	}
	for s := (forms{text: text[1 : len(text)-1]}); ; {
		key, err := s.next()
		if errors.Is(err, io.EOF) {
			return r.check()
		}
		value, missing := s.next()
		if err != nil || missing != nil {
			return noMap()
		}
		switch at := r.field(string(key)); {
		case at == nil:
		case *at != nil:
			return fmt.Errorf("not an operation: %s is set twice", key)
		default:
			*at = value
		}
	}
}
