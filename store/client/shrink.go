package client

import (
	"context"
	"errors"
	"fmt"

	"cartwheel/store"
	"cartwheel/store/crdt"
)

// RemoveItems removes items, whatever their quantities, in one write.
func (k *Cart) RemoveItems(ctx context.Context, items ...string) error {
	return updateCRDT(ctx, k.c, k.key, crdt.DecodeCart, func(v crdt.Cart, _ *crdt.Author) (crdt.Cart, error) {
		held := v.Items()
		for _, item := range items {
			if held[item] > 0 {
				return v.RemoveItems(items...), nil
			}
		}
		return v, ErrKeep
	})
}

// Clear removes everything that it reads, including values that are not carts. Concurrent adds
// survive. It works whatever the total size of the key's siblings.
func (k *Cart) Clear(ctx context.Context) error {
	return clearCRDT(ctx, k.c, k.key, crdt.DecodeCart)
}

// Clear removes everything that it reads, including values that are not sets. Concurrent adds
// survive. It works whatever the total size of the key's siblings.
func (s *Set) Clear(ctx context.Context) error {
	return clearCRDT(ctx, s.c, s.key, crdt.DecodeSet)
}

// Mend removes the siblings that are not carts. While the key has such siblings the other methods,
// except Clear, fail, because a write would silently discard them.
func (k *Cart) Mend(ctx context.Context) error {
	return dropUndecodable(ctx, k.c, k.key, crdt.DecodeCart)
}

// Mend removes the siblings that are not sets, see [Cart.Mend].
func (s *Set) Mend(ctx context.Context) error {
	return dropUndecodable(ctx, s.c, s.key, crdt.DecodeSet)
}

// Mend removes the siblings that are not counters, see [Cart.Mend].
func (n *Counter) Mend(ctx context.Context) error {
	return dropUndecodable(ctx, n.c, n.key, crdt.DecodeCounter)
}

// Mend removes the siblings that are not registers, see [Cart.Mend].
func (r *Register) Mend(ctx context.Context) error {
	return dropUndecodable(ctx, r.c, r.key, crdt.DecodeRegister)
}

// clearCRDT writes an empty value, which still carries the version vector of all authors. If that
// vector alone is too large, it deletes the key instead. A client that read the old value and then
// adds to it can bring the old elements back.
func clearCRDT[T interface {
	Clear() T
	Encode() []byte
}](ctx context.Context, c *Client, key store.Key, decode func(...[]byte) (T, error)) error {
	_, err := c.Update(ctx, key, func(live []store.Sibling) ([]byte, error) {
		if len(live) == 0 {
			return nil, ErrKeep
		}
		v, err := decode(decodableValues(live, decode)...)
		return v.Clear().Encode(), err
	})
	if !errors.Is(err, store.ErrTooLarge) {
		return err
	}

	res, err := c.Get(ctx, key, store.ReadOptions{})
	if err != nil {
		return err
	}
	_, err = c.Delete(ctx, key, res.Context, store.WriteOptions{})
	return err
}

func dropUndecodable[T interface{ Encode() []byte }](
	ctx context.Context, c *Client, key store.Key, decode func(...[]byte) (T, error),
) error {
	_, err := c.Update(ctx, key, func(live []store.Sibling) ([]byte, error) {
		decodable := decodableValues(live, decode)
		if len(decodable) == len(live) {
			return nil, ErrKeep
		}
		v, err := decode(decodable...)
		return v.Encode(), err
	})
	return withShrinkAdvice[T](err)
}

// decodableValues returns the sibling values that decode accepts.
func decodableValues[T any](live []store.Sibling, decode func(...[]byte) (T, error)) (out [][]byte) {
	for _, value := range siblingValues(live) {
		if _, err := decode(value); err == nil {
			out = append(out, value)
		}
	}
	return out
}

// mergeSiblings merges the siblings of a key. If one cannot be decoded, the error suggests a
// remedy.
func mergeSiblings[T any](live []store.Sibling, decode func(...[]byte) (T, error)) (T, error) {
	v, err := decode(siblingValues(live)...)
	if err != nil {
		err = fmt.Errorf("%w: use another key, or remove that value with Mend", err)
	}
	return v, err
}

// withShrinkAdvice adds advice on how to shrink a value of type T to an ErrTooLarge error.
func withShrinkAdvice[T any](err error) error {
	e, isClientError := errors.AsType[*Error](err)
	if !errors.Is(err, store.ErrTooLarge) || !isClientError {
		return err
	}
	advice := "delete the key and add its value again, while no other client adds"
	if _, ok := any(*new(T)).(interface{ Clear() T }); ok {
		advice = "remove several elements in one call, or use Clear"
	}
	e.Err = fmt.Errorf("%w: %s", e.Err, advice)
	return err
}
