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

func (r *frameReader) readShort() int         { return int(binary.BigEndian.Uint16(r.take(2))) }
func (r *frameReader) readInt() int           { return int(int32(binary.BigEndian.Uint32(r.take(4)))) }
func (r *frameReader) readString() string     { return string(r.take(r.readShort())) }
func (r *frameReader) readLongString() string { return string(r.take(r.readInt())) }

// checkFullyRead returns an error unless exactly the whole body was read.
func (r *frameReader) checkFullyRead() error {
	if r.overrun || len(r.rest) > 0 {
		return fmt.Errorf("%w: the body has the wrong length", Protocol)
	}
	return nil
}

// readValue reads a bound value of a type (section 6). Null is nil.
func (r *frameReader) readValue(kind string) (v any) {
	n := r.readInt()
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
		for n := inner.readInt(); n > 0 && !inner.overrun; n-- {
			all = append(all, inner.readLongString())
		}
		v = all
	}

	r.overrun = r.overrun || inner.checkFullyRead() != nil
	return v
}

// A frameBody is the body of a response frame. Its methods append to it.
type frameBody []byte

func (b frameBody) appendShort(n int) frameBody { return binary.BigEndian.AppendUint16(b, uint16(n)) }

func (b frameBody) appendInt(n int) frameBody       { return binary.BigEndian.AppendUint32(b, uint32(n)) }
func (b frameBody) appendString(s string) frameBody { return append(b.appendShort(len(s)), s...) }
func (b frameBody) appendBytes(v []byte) frameBody  { return append(b.appendInt(len(v)), v...) }

func (b frameBody) appendValue(v any) frameBody {
	switch v := v.(type) {
	case string:
		return b.appendBytes([]byte(v))
	case int64:
		return b.appendBytes(binary.BigEndian.AppendUint64(nil, uint64(v)))
	case bool:
		if v {
			return b.appendBytes([]byte{1})
		}
		return b.appendBytes([]byte{0})
	case []string:
		all := frameBody{}.appendInt(len(v))
		for _, element := range v {
			all = all.appendValue(element)
		}
		return b.appendBytes(all)
	}
	return b.appendInt(-1)
}

// typeIDs has the protocol's type ids for each CQL type (section 4.2.5.2).
var typeIDs = map[string][]int{
	"boolean": {0x04}, "counter": {0x05}, "uuid": {0x0C}, "text": {0x0D}, "inet": {0x10},
	"list<text>": {0x20, 0x0D}, "set<text>": {0x22, 0x0D},
}

// Flags of metadata.
const (
	globalTableSpecFlag = 0x1
	noMetadata          = 0x4
)

// appendColumns appends the name of a table, and the names and types of columns.
func (b frameBody) appendColumns(t table, all []column) frameBody {
	b = b.appendString(t.keyspace).appendString(t.name)
	for _, c := range all {
		b = b.appendString(c.name)
		for _, id := range typeIDs[c.kind] {
			b = b.appendShort(id)
		}
	}
	return b
}

// appendMetadata appends the column metadata of a result, or only the column count if skip is set.
func (b frameBody) appendMetadata(t table, all []column, skip bool) frameBody {
	if skip {
		return b.appendInt(noMetadata).appendInt(len(all))
	}
	return b.appendInt(globalTableSpecFlag).appendInt(len(all)).appendColumns(t, all)
}

// Kinds of results.
const (
	resultVoid     = 1
	resultRows     = 2
	resultPrepared = 4
)

// rowsResult returns a result with one row, or with none if r is empty.
func rowsResult(t table, all []column, skip bool, r row) frameBody {
	b := frameBody{}.appendInt(resultRows).appendMetadata(t, all, skip)
	if len(r) == 0 {
		return b.appendInt(0)
	}
	b = b.appendInt(1)
	for _, c := range all {
		b = b.appendValue(r[c.name])
	}
	return b
}

// errorBody returns the body of an error (section 9). It reports that one of two replicas answered.
func errorBody(code Code, message string) frameBody {
	b := frameBody{}.appendInt(int(code)).appendString(message)
	switch code {
	case Unavailable:
		return b.appendShort(levelQuorum).appendInt(2).appendInt(1)
	case WriteTimeout:
		return b.appendShort(levelQuorum).appendInt(1).appendInt(2).appendString("SIMPLE")
	case WriteFailure:
		return b.appendShort(levelQuorum).appendInt(1).appendInt(2).appendInt(1).appendString("SIMPLE")
	}
	return b
}
