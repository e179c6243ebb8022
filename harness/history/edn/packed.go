package edn

import (
	"encoding/binary"
	"iter"
)

// packedRecords holds the records of a history until all have been read, because the meaning of the
// first may depend on the last. It keeps only the text of their fields, which takes less memory
// than a []record and the file that it points into.
type packedRecords struct {
	chunks [][]byte
	count  int
}

func (r *opRecord) fields() [10]*[]byte {
	return [...]*[]byte{
		&r.process, &r.kind, &r.f, &r.value, &r.key, &r.time, &r.index, &r.reason, &r.absent,
		&r.final,
	}
}

// add copies a record: its line, then each field as its length and its text.
func (p *packedRecords) add(r *opRecord) {
	size := binary.MaxVarintLen64
	for _, f := range r.fields() {
		size += binary.MaxVarintLen32 + len(*f)
	}

	last := len(p.chunks) - 1
	if last < 0 || cap(p.chunks[last])-len(p.chunks[last]) < size {
		p.chunks, last = append(p.chunks, make([]byte, 0, max(size, 64<<10))), last+1
	}

	b := binary.AppendUvarint(p.chunks[last], uint64(r.line))
	for _, f := range r.fields() {
		b = append(binary.AppendUvarint(b, uint64(len(*f))), *f...)
	}

	p.chunks[last] = b
	p.count++
}

// all yields the records in order, each with its position. A record is valid until the next one.
func (p *packedRecords) all() iter.Seq2[int, *opRecord] {
	return func(yield func(int, *opRecord) bool) {
		var r opRecord
		place := 0
		for _, b := range p.chunks {
			for ; len(b) > 0; place++ {
				line, n := binary.Uvarint(b)
				r.line, b = int(line), b[n:]
				for _, f := range r.fields() {
					size, n := binary.Uvarint(b)
					if *f, b = nil, b[n:]; size > 0 {
						*f, b = b[:size:size], b[size:]
					}
				}
				if !yield(place, &r) {
					return
				}
			}
		}
	}
}
