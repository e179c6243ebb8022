package batch

import "encoding/binary"

func appendNumbers(out []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		out = binary.AppendVarint(out, n)
	}
	return out
}

func appendText[T ~string | []byte](out []byte, text T) []byte {
	return append(binary.AppendVarint(out, int64(len(text))), text...)
}

func appendTexts[T ~string](out []byte, texts []T) []byte {
	out = appendNumbers(out, int64(len(texts)))
	for _, text := range texts {
		out = appendText(out, text)
	}
	return out
}

func appendBool(out []byte, b bool) []byte {
	if b {
		return append(out, 1)
	}
	return append(out, 0)
}

// A decoder reads what the append functions have written. It reads from a string, so that texts
// need not be copied.
type decoder struct {
	data   string
	offset int
}

func (d *decoder) atEnd() bool { return d.offset == len(d.data) }

// number is [binary.Varint] for a string.
func (d *decoder) number() int64 {
	var zigzag uint64
	for i, shift := d.offset, 0; ; i, shift = i+1, shift+7 {
		b := d.data[i]
		zigzag |= uint64(b&0x7f) << (shift & 63)
		if b < 0x80 {
			d.offset = i + 1
			return int64(zigzag>>1) ^ -int64(zigzag&1)
		}
	}
}

func (d *decoder) text() string {
	length := int(d.number())
	if length == 0 {
		return "" // an empty substring would keep the data in memory
	}
	d.offset += length
	return d.data[d.offset-length : d.offset]
}

func decodeTexts[T ~string](d *decoder) (texts []T) {
	for range d.number() {
		texts = append(texts, T(d.text()))
	}
	return texts
}

func (d *decoder) bytes() []byte { return append([]byte(nil), d.text()...) }

func (d *decoder) bool() bool {
	d.offset++
	return d.data[d.offset-1] != 0
}
