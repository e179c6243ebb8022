package client

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/store"
	"cartwheel/store/crdt"
)

// ErrOverflow is the error of a [Counter] whose sum does not fit in an int64.
var ErrOverflow = crdt.ErrOverflow

// ErrConflict is the error of [Only] if a key has different values.
var ErrConflict = errors.New("values conflict")

// A Resolver merges the live siblings of a key, at least one, into one value. The result must not
// depend on their order.
type Resolver func(live [][]byte) ([]byte, error)

// Only is the Resolver for keys that should have no conflicts. If the siblings differ, its error
// wraps ErrConflict.
func Only(live [][]byte) ([]byte, error) {
	for _, v := range live[1:] {
		if string(v) != string(live[0]) {
			return nil, fmt.Errorf("%d siblings: %w", len(live), ErrConflict)
		}
	}
	return live[0], nil
}

// GetOne reads a key and resolves its siblings to one value. found is false if the key has no
// value.
func (c *Client) GetOne(ctx context.Context, key store.Key, resolve Resolver) (value []byte, found bool, err error) {
	res, err := c.Get(ctx, key, store.ReadOptions{})
	if err != nil {
		return nil, false, err
	}
	live := siblingValues(Live(res.Siblings))
	if len(live) == 0 {
		return nil, false, nil
	}
	if value, err = resolve(live); err != nil {
		return nil, false, &Error{Op: "resolve", Key: key, Err: err, definite: true}
	}
	return value, true, nil
}

// A Cart is a shopping cart stored under one key, see [crdt.Cart]. An add that was acknowledged
// stays until somebody who has seen it removes it.
//
// Like every value, a cart is limited to store.ValueSizeBytesMax bytes (1 MiB). The merge of two
// concurrently changed copies can exceed that: it can still be read, and RemoveItems and Clear
// make room for the next Add. A key that holds values of another type is rejected, see
// [Cart.Mend]. The same applies to sets.
type Cart struct {
	c   *Client
	key store.Key
}

// Cart returns the cart under a key. It sends no request.
func (c *Client) Cart(key store.Key) *Cart { return &Cart{c, key} }

// Add adds quantity of an item, 1 to crdt.QuantityMax.
func (k *Cart) Add(ctx context.Context, item string, quantity int) error {
	if quantity < 1 || quantity > crdt.QuantityMax {
		return &Error{
			Op:       "add",
			Key:      k.key,
			Err:      fmt.Errorf("quantity %d: %w", quantity, store.ErrInvalid),
			definite: true,
		}
	}
	return updateCRDT(ctx, k.c, k.key, crdt.DecodeCart, func(v crdt.Cart, author *crdt.Author) (crdt.Cart, error) {
		return v.Add(author, item, quantity), nil
	})
}

// Remove removes an item, whatever its quantity.
func (k *Cart) Remove(ctx context.Context, item string) error {
	return updateCRDT(ctx, k.c, k.key, crdt.DecodeCart, func(v crdt.Cart, _ *crdt.Author) (crdt.Cart, error) {
		if v.Items()[item] == 0 {
			return v, ErrKeep
		}
		return v.Remove(item), nil
	})
}

// Items returns the quantities by item.
func (k *Cart) Items(ctx context.Context) (map[string]int, error) {
	v, err := readCRDT(ctx, k.c, k.key, crdt.DecodeCart)
	return v.Items(), err
}

// A Set is a set of strings stored under one key, see [crdt.Set].
type Set struct {
	c   *Client
	key store.Key
}

// Set returns the set under a key. It sends no request.
func (c *Client) Set(key store.Key) *Set { return &Set{c, key} }

// Add adds elements.
func (s *Set) Add(ctx context.Context, elements ...string) error {
	return updateCRDT(ctx, s.c, s.key, crdt.DecodeSet, func(v crdt.Set, author *crdt.Author) (crdt.Set, error) {
		return v.Add(author, elements...), nil
	})
}

// Remove removes elements.
func (s *Set) Remove(ctx context.Context, elements ...string) error {
	return updateCRDT(ctx, s.c, s.key, crdt.DecodeSet, func(v crdt.Set, _ *crdt.Author) (crdt.Set, error) {
		if slices.ContainsFunc(elements, v.Has) {
			return v.Remove(elements...), nil
		}
		return v, ErrKeep
	})
}

// Elements returns the elements, sorted.
func (s *Set) Elements(ctx context.Context) ([]string, error) {
	v, err := readCRDT(ctx, s.c, s.key, crdt.DecodeSet)
	return v.Elements(), err
}

// A Counter is a sum stored under one key, see [crdt.Counter]. If Add fails with an error that is
// not [Definite], it may have taken effect. Adding again could then count twice.
type Counter struct {
	c   *Client
	key store.Key
}

// Counter returns the counter under a key. It sends no request.
func (c *Client) Counter(key store.Key) *Counter { return &Counter{c, key} }

// Add adds a number, which may be negative. It fails with ErrOverflow, and has no effect, if that
// takes the sum that it reads out of range.
func (n *Counter) Add(ctx context.Context, by int64) error {
	return updateCRDT(ctx, n.c, n.key, crdt.DecodeCounter, func(
		v crdt.Counter, author *crdt.Author,
	) (crdt.Counter, error) {
		return v.Add(author, by)
	})
}

// Value returns the sum. If concurrent adds have together taken the sum out of range, it fails with
// ErrOverflow until an add in the other direction brings the sum back.
func (n *Counter) Value(ctx context.Context) (int64, error) {
	v, err := readCRDT(ctx, n.c, n.key, crdt.DecodeCounter)
	if err != nil {
		return 0, err
	}
	sum, err := v.Value()
	if err != nil {
		return 0, &Error{Op: "get", Key: n.key, Err: err, definite: true}
	}
	return sum, nil
}

// A Register is one value stored under one key, see [crdt.Register]. The last write wins, by the
// timestamps of Options.Clock.
type Register struct {
	c   *Client
	key store.Key
}

// Register returns the register under a key. It sends no request.
func (c *Client) Register(key store.Key) *Register { return &Register{c, key} }

// Set sets the value.
func (r *Register) Set(ctx context.Context, value []byte) error {
	_, err := r.c.Update(ctx, r.key, func(live []store.Sibling) ([]byte, error) {
		v, err := mergeSiblings(live, crdt.DecodeRegister)
		if err != nil {
			return nil, err
		}
		author, err := r.c.newAuthor()
		if err != nil {
			return nil, err
		}
		return v.Set(&author, value, r.c.opts.Clock.Now()).Encode(), nil
	})
	return err
}

// Get returns the value and whether there is one.
func (r *Register) Get(ctx context.Context) (value []byte, found bool, err error) {
	v, err := readCRDT(ctx, r.c, r.key, crdt.DecodeRegister)
	if err != nil {
		return nil, false, err
	}
	value, found = v.Value()
	return value, found, nil
}

func siblingValues(siblings []store.Sibling) (out [][]byte) {
	for _, s := range siblings {
		out = append(out, s.Value)
	}
	return out
}

// readCRDT reads a key and merges its siblings.
func readCRDT[T any](
	ctx context.Context, c *Client, key store.Key, decode func(...[]byte) (T, error),
) (v T, err error) {
	res, err := c.Get(ctx, key, store.ReadOptions{})
	if err != nil {
		return v, err
	}
	if v, err = mergeSiblings(Live(res.Siblings), decode); err != nil {
		var zero T
		return zero, &Error{Op: "get", Key: key, Err: err, definite: true}
	}
	return v, nil
}

// An authoredValue can report whether it contains all changes of an author.
type authoredValue interface {
	Knows(crdt.Author) bool
	Encode() []byte
}

// updateCRDT merges the siblings of a key, edits the result and writes it. It uses an idle
// author of the key whose changes the value has, and otherwise a new one. After a write with an
// unknown outcome the author is not used again.
func updateCRDT[T authoredValue](
	ctx context.Context,
	c *Client,
	key store.Key,
	decode func(...[]byte) (T, error),
	edit func(T, *crdt.Author) (T, error),
) error {
	// Take the author before the read. One that becomes idle later may be newer than the value.
	before := c.authors.take(key, func(crdt.Author) bool { return true })
	after := before
	_, err := c.Update(ctx, key, func(live []store.Sibling) ([]byte, error) {
		v, err := mergeSiblings(live, decode)
		if err != nil {
			return nil, err
		}
		author := before
		if !v.Knows(author) {
			c.keepAuthor(key, author) // the read may be stale, so a later one may know the author
			author = c.authors.take(key, v.Knows)
			before, after = author, author
		}
		if author.Made == 0 {
			if author, err = c.newAuthor(); err != nil {
				return nil, err
			}
		}
		if v, err = edit(v, &author); err != nil {
			return nil, err
		}
		after = author
		return v.Encode(), nil
	})

	switch {
	case err == nil:
		c.keepAuthor(key, after)
	case Definite(err):
		c.keepAuthor(key, before)
	}
	return withShrinkAdvice[T](err)
}
