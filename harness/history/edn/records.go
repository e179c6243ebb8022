package edn

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"cartwheel/harness/history"
)

// A record is an operation's map. A field that is missing is nil.
type record struct {
	line int

	process, kind, f, value, key, time, index, reason, absent, final []byte
}

// field returns where the value of a key belongs; nil for those that say nothing to a checker.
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

// check refuses a map that is clearly no operation, before more of them fill the memory.
func (r *record) check() error {
	if r.process == nil {
		return errors.New("process is missing: want a number from 0 or a name")
	}
	return nil
}

// chunkBytes is how much of a file is read at a time.
const chunkBytes = 1 << 20

// records finds the maps of a text. They may stand in a list or vector, several on a line or one
// on several lines. The records point into the text, which is never overwritten.
func records(r io.Reader) (all []record, notes []string, err error) {
	var text []byte // what was read and not yet used
	line, ended := 1, false
	for {
		s := forms{text: text}
		for s.skip(); s.at < len(text) && bytes.IndexByte([]byte("([])"), text[s.at]) >= 0; {
			s.at++ // what surrounds the operations
			s.skip()
		}
		begins := line + bytes.Count(text[:s.at], []byte("\n"))
		form, err := s.next()
		switch {
		case errors.Is(err, history.ErrTooDeep):
			return nil, nil, fmt.Errorf("line %d: %w", begins, err)
		case s.at > history.LineMax:
			return nil, nil, fmt.Errorf("line %d: %w", begins, history.ErrTooLong)
		case s.at == len(text) && !ended: // the form, or a comment before it, may go on
			if text, ended, err = readMore(r, text); err != nil {
				return nil, nil, err
			}
			continue
		case s.at == len(text) && errors.Is(err, io.EOF):
			return all, nil, nil
		case errors.Is(err, errOpen) && bytes.Count(form, []byte(":process ")) > 1:
			return nil, nil, fmt.Errorf("line %d: a bracket or a quote is not closed", begins)
		case errors.Is(err, errOpen) && len(all) > 0:
			return all, cutShort(begins), nil
		}
		rec, err := recordOf(form, err == nil)
		if err != nil {
			return nil, nil, fmt.Errorf("line %d: %w", begins, err)
		}
		rec.line = begins
		all = append(all, rec)
		line, text = begins+bytes.Count(form, []byte("\n")), text[s.at:]
	}
}

// readMore returns a new buffer with text and what follows it. It grows by a large factor, so
// that a long form is scanned only a few times.
func readMore(r io.Reader, text []byte) (more []byte, ended bool, err error) {
	size := min(max(chunkBytes, 9*len(text)), history.LineMax+1)
	b := bytes.NewBuffer(append(make([]byte, 0, size+bytes.MinRead), text...))
	_, err = b.ReadFrom(io.LimitReader(r, int64(size-len(text))))
	return b.Bytes(), b.Len() < size, err
}

func cutShort(line int) (notes []string) {
	return []string{fmt.Sprintf("line %d is cut short and was left out", line)}
}

// recordOf splits a map into its fields. whole is false for a form that did not end.
func recordOf(form []byte, whole bool) (rec record, err error) {
	fields, ok := inside(form)
	if !whole || !ok || len(fields)%2 != 0 || untagged(form)[0] != '{' ||
		form[len(form)-1] != '}' {
		return rec, fmt.Errorf("not an operation: want a map, got %.40q", form)
	}
	for field := range slices.Chunk(fields, 2) {
		switch at := rec.field(string(field[0])); {
		case at == nil:
		case *at != nil:
			return rec, fmt.Errorf("not an operation: %s is set twice", field[0])
		default:
			*at = field[1]
		}
	}
	return rec, rec.check()
}
