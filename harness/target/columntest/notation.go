package columntest

import (
	"encoding/binary"
	"fmt"
)

// A frameReader decodes the body of a frame, as defined in section 3 of the protocol specification.
type frameReader struct {
	rest    []byte
	overrun bool // a read went past the end
}

func (r *frameReader) take(n int) []byte {
	if n < 0 || n > len(r.rest) {
		r.overrun = true
		return make([]byte, 8) // enough for any number
	}
	b := r.rest[:n]
	r.rest = r.rest[n:]
	return b
}

func (r *frameReader) short() int         { return int(binary.BigEndian.Uint16(r.take(2))) }
func (r *frameReader) int() int           { return int(int32(binary.BigEndian.Uint32(r.take(4)))) }
func (r *frameReader) string() string     { return string(r.take(r.short())) }
func (r *frameReader) longString() string { return string(r.take(r.int())) }

// checkFullyRead returns an error unless exactly the whole body was read.
func (r *frameReader) checkFullyRead() error {
	if r.overrun || len(r.rest) > 0 {
		return fmt.Errorf("%w: the body has the wrong length", Protocol)
	}
	return nil
}

// value reads a bound value of a type (section 6). Null is nil.
func (r *frameReader) value(kind string) (v any) {
	n := r.int()
	if n == -1 {
		return nil
	}

	inner := frameReader{rest: r.take(n)}
	switch kind {
	case "text":
		v = string(inner.take(n))
	case "counter":
		v = int64(binary.BigEndian.Uint64(inner.take(8)))
	default:
		var all []string
		for n := inner.int(); n > 0 && !inner.overrun; n-- {
			all = append(all, inner.longString())
		}
		v = all
	}

	r.overrun = r.overrun || inner.checkFullyRead() != nil
	return v
}

// A frameBody is the body of a response frame. Its methods append to it.
type frameBody []byte

func (b frameBody) short(n int) frameBody     { return binary.BigEndian.AppendUint16(b, uint16(n)) }
func (b frameBody) int(n int) frameBody       { return binary.BigEndian.AppendUint32(b, uint32(n)) }
func (b frameBody) string(s string) frameBody { return append(b.short(len(s)), s...) }
func (b frameBody) bytes(v []byte) frameBody  { return append(b.int(len(v)), v...) }

func (b frameBody) value(v any) frameBody {
	switch v := v.(type) {
	case string:
		return b.bytes([]byte(v))
	case int64:
		return b.bytes(binary.BigEndian.AppendUint64(nil, uint64(v)))
	case bool:
		if v {
			return b.bytes([]byte{1})
		}
		return b.bytes([]byte{0})
	case []string:
		all := frameBody{}.int(len(v))
		for _, element := range v {
			all = all.value(element)
		}
		return b.bytes(all)
	}
	return b.int(-1)
}

// typeIDs has the protocol's type ids for each CQL type (section 4.2.5.2).
var typeIDs = map[string][]int{
	"boolean": {0x04}, "counter": {0x05}, "uuid": {0x0C}, "text": {0x0D}, "inet": {0x10},
	"list<text>": {0x20, 0x0D}, "set<text>": {0x22, 0x0D},
}

// Flags of metadata.
const (
	oneTable   = 0x1
	noMetadata = 0x4
)

// columns appends the name of a table, and the names and types of columns.
func (b frameBody) columns(t table, all []column) frameBody {
	b = b.string(t.keyspace).string(t.name)
	for _, c := range all {
		b = b.string(c.name)
		for _, id := range typeIDs[c.kind] {
			b = b.short(id)
		}
	}
	return b
}

// metadata appends the column metadata of a result, or only the column count if skip is set.
func (b frameBody) metadata(t table, all []column, skip bool) frameBody {
	if skip {
		return b.int(noMetadata).int(len(all))
	}
	return b.int(oneTable).int(len(all)).columns(t, all)
}

// Kinds of results.
const (
	resultVoid     = 1
	resultRows     = 2
	resultPrepared = 4
)

// rowsResult returns a result with one row, or with none if r is empty.
func rowsResult(t table, all []column, skip bool, r row) frameBody {
	b := frameBody{}.int(resultRows).metadata(t, all, skip)
	if len(r) == 0 {
		return b.int(0)
	}
	b = b.int(1)
	for _, c := range all {
		b = b.value(r[c.name])
	}
	return b
}

// errorBody returns the body of an error (section 9). It reports that one of two replicas answered.
func errorBody(code Code, message string) frameBody {
	b := frameBody{}.int(int(code)).string(message)
	switch code {
	case Unavailable:
		return b.short(levelQuorum).int(2).int(1)
	case WriteTimeout:
		return b.short(levelQuorum).int(1).int(2).string("SIMPLE")
	case WriteFailure:
		return b.short(levelQuorum).int(1).int(2).int(1).string("SIMPLE")
	}
	return b
}
