package version

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"strings"

	"cartwheel/store"
)

// tokenFormat is the first byte of every context token. It differs from setFormat, so a set is
// never decoded as a token.
const tokenFormat = 0xC1

// A Token is the decoded form of a store.Context: what the client has seen of a key.
type Token struct {
	Vector Vector // a put with this token supersedes every version that the vector covers
	// the replica that answered the read fastest; it coordinates the next put (paper, section 5)
	Hint store.NodeID
}

// Encode returns the context for key. It contains a hash of the key and a CRC32C.
func (t Token) Encode(key store.Key) store.Context {
	b := append(make([]byte, 0, 32+len(t.Hint)+typicalVectorEntryBytes*len(t.Vector)), tokenFormat)
	b = binary.BigEndian.AppendUint64(b, keyHash(key))
	b = binary.AppendUvarint(b, uint64(len(t.Hint)))
	b = append(b, t.Hint...)
	return appendChecksum(appendVector(b, t.Vector), 0)
}

// DecodeToken parses a context that was issued for key. The empty context gives the empty token.
// If the context is damaged or belongs to another key, the error wraps store.ErrBadContext: such a
// context could supersede versions that the client has never seen.
func DecodeToken(key store.Key, c store.Context) (Token, error) {
	if len(c) == 0 {
		return Token{}, nil
	}

	d, err := newVerifiedDecoder(c, tokenFormat)
	if err != nil {
		return Token{}, asBadContextError(err)
	}
	if got := binary.BigEndian.Uint64(d.bytes(8)); got != keyHash(key) {
		return Token{}, fmt.Errorf("%w: it was issued for another key than %q", store.ErrBadContext, key)
	}

	t := Token{Hint: store.NodeID(d.bytes(d.elementCount(1)))}
	t.Vector = d.vector()
	if err := d.finish(); err != nil {
		return Token{}, asBadContextError(err)
	}
	return t, nil
}

// asBadContextError replaces store.ErrCorrupt by store.ErrBadContext, because no stored data is
// damaged.
func asBadContextError(err error) error {
	return fmt.Errorf("%w: it is damaged or none of ours: %s",
		store.ErrBadContext, strings.TrimSuffix(err.Error(), ": "+store.ErrCorrupt.Error()))
}

func keyHash(key store.Key) uint64 {
	h := fnv.New64a()
	h.Write([]byte(key)) // never fails
	return h.Sum64()
}
