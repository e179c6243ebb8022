package crdt

import (
	"encoding/binary"
	"math"

	"cartwheel/store/version"
)

// A Cart is a shopping cart: items with quantities (Dynamo paper, section 4.4). Concurrent adds to
// two copies are summed up. A removal removes only the adds that its copy contained. So no "add to
// cart" is lost, and removed items do not come back as they do in a plain union. The zero Cart is
// empty.
type Cart struct{ s version.Set }

// QuantityMax is the largest quantity of one add. The smallest is 1.
const QuantityMax = math.MaxInt32

// DecodeCart merges encoded carts. Without arguments it returns the empty cart. The error wraps
// store.ErrInvalid if a value is not a cart, and store.ErrCorrupt if it is damaged.
func DecodeCart(values ...[]byte) (Cart, error) {
	s, err := decodeAndMerge(kindCart, values, func(v version.Version) bool {
		n, size := binary.Uvarint(v.Value)
		return size > 0 && n >= 1 && n <= QuantityMax
	})
	return Cart{s}, err
}

// Encode returns the canonical bytes: equal carts have equal bytes.
func (c Cart) Encode() []byte { return encode(kindCart, c.s) }

// Merge joins two copies.
func (c Cart) Merge(d Cart) Cart { return Cart{version.Merge(c.s, d.s)} }

// Knows reports whether the author may change this copy; see [Author].
func (c Cart) Knows(a Author) bool { return hasAllChanges(c.s, a) }

// Add returns c with quantity more of an item. A quantity outside of 1 to QuantityMax is set to
// the nearest of them.
func (c Cart) Add(author *Author, item string, quantity int) Cart {
	value := binary.AppendUvarint(nil, uint64(min(max(quantity, 1), QuantityMax)))
	return Cart{c.s.Put(nil, version.Version{Dot: author.nextDot(), Value: append(value, item...)})}
}

// Remove returns c without the item, whatever its quantity. It needs no author.
func (c Cart) Remove(item string) Cart { return c.RemoveItems(item) }

// RemoveItems returns c without the items, whatever their quantities. It needs no author.
func (c Cart) RemoveItems(items ...string) Cart {
	gone := stringSet(items)
	return Cart{withoutVersions(c.s, func(v version.Version) bool {
		name, _ := decodeCartItem(v)
		return gone[name]
	})}
}

// Clear returns the cart without items. It keeps the version vector, so that a merge does not
// bring them back.
func (c Cart) Clear() Cart { return Cart{version.Set{Vector: c.s.Vector}} }

// Items returns the quantities by item.
func (c Cart) Items() map[string]int {
	items := map[string]int{}
	for _, v := range c.s.Versions {
		name, quantity := decodeCartItem(v)
		items[name] += quantity
	}
	return items
}

// decodeCartItem decodes one add.
func decodeCartItem(v version.Version) (item string, quantity int) {
	n, size := binary.Uvarint(v.Value)
	return string(v.Value[size:]), int(n)
}
