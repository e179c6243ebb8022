package edn

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"cartwheel/harness/history"
)

// An opRecord is an operation's map. A field that is missing is nil.
type opRecord struct {
	line int

	process, kind, f, value, key, time, index, reason, absent, final []byte
}

// fieldForKey returns the record's field for a key of the map, or nil if checkers do not need the
// key.
func (r *opRecord) fieldForKey(key string) *[]byte {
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

// validate refuses a map that is clearly not an operation, so that a wrong file does not fill the
// memory.
func (r *opRecord) validate() error {
	if r.process == nil && r.kind == nil {
		return errNoProcess
	}
	return nil
}

var errNoProcess = errors.New("process is missing: want a number from 0 or a name")

// chunkBytes is how much of a file is read at a time.
const chunkBytes = 1 << 20

// readRecords finds the maps of a text. They may be in a list or vector, share a line, or span
// several lines.
func readRecords(r io.Reader) (all *packedRecords, notes []string, err error) {
	all = new(packedRecords)
	var buffer bytes.Buffer
	var text []byte // the part of buffer that has not been scanned
	line, ended := 1, false
	for {
		s := formScanner{text: text}
		for s.skipIgnored(); s.pos < len(text) && bytes.IndexByte([]byte("([])"), text[s.pos]) >= 0; {
			s.pos++ // a bracket of the list that encloses the operations
			s.skipIgnored()
		}

		begins := line + bytes.Count(text[:s.pos], []byte("\n"))
		form, err := s.next()
		switch {
		case errors.Is(err, history.ErrTooDeep):
			return nil, nil, fmt.Errorf("line %d: %w", begins, err)
		case s.pos > history.LineMax:
			return nil, nil, fmt.Errorf("line %d: %w", begins, history.ErrTooLong)
		case s.pos == len(text) && !ended: // the form, or a comment before it, may continue
			if text, ended, err = readMore(r, &buffer, len(text)); err != nil {
				return nil, nil, err
			}
			continue
		case s.pos == len(text) && errors.Is(err, io.EOF):
			return all, nil, nil
		case errors.Is(err, errUnclosedForm) && bytes.Count(form, []byte(":process ")) > 1:
			return nil, nil, fmt.Errorf("line %d: a bracket or a quote is not closed", begins)
		case errors.Is(err, errUnclosedForm) && all.count > 0:
			return all, truncatedLineNotes(begins), nil
		}

		rec := opRecord{line: begins}
		if err := rec.parseFields(form, err == nil); err != nil {
			return nil, nil, fmt.Errorf("line %d: %w", begins, err)
		}
		all.add(&rec)
		line, text = begins+bytes.Count(form, []byte("\n")), text[s.pos:]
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

func truncatedLineNotes(line int) (notes []string) {
	return []string{fmt.Sprintf("line %d is cut short and was left out", line)}
}

// parseFields sets the fields to those of a map. whole is false if the form is incomplete.
func (r *opRecord) parseFields(form []byte, whole bool) error {
	noMap := func() error { return fmt.Errorf("not an operation: want a map, got %.40q", form) }
	text := stripTag(form)
	if !whole || len(text) < 2 || text[0] != '{' || text[len(text)-1] != '}' {
		return noMap()
	}

	for s := (formScanner{text: text[1 : len(text)-1]}); ; {
		key, err := s.next()
		if errors.Is(err, io.EOF) {
			return r.validate()
		}
		value, valueErr := s.next()
		if err != nil || valueErr != nil {
			return noMap()
		}
		switch at := r.fieldForKey(string(key)); {
		case at == nil:
		case *at != nil:
			return fmt.Errorf("not an operation: %s is set twice", key)
		default:
			*at = value
		}
	}
}
