package client

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"cartwheel/store"
	"cartwheel/store/crdt"
	"cartwheel/store/version"
)

// clientWithSiblings returns a client of a store in which a key has these siblings.
func clientWithSiblings(values ...[]byte) *Client {
	s := &replicatedStore{replicas: make([]version.Set, 1), draw: func(n int) int { return n - 1 }}
	for i, v := range values {
		s.made++
		s.replicas[0] = s.replicas[0].Put(nil, version.Version{
			Dot:   version.Dot{Actor: version.Actor{Node: 1, Epoch: 1}, Counter: s.made},
			Value: v, WriteID: store.WriteID{byte(i + 1)},
		})
	}
	return New(s.conn(), Options{})
}

// largeItemList returns 600 KB of item names, so that two such lists exceed the value size limit.
func largeItemList(side string) (names []string) {
	for i := range 600 {
		names = append(names, fmt.Sprint(side, i, strings.Repeat("x", 1000)))
	}
	return names
}

// Two copies that grew on different sides of a partition are too large once merged.
func TestOversizedMergedValueCanShrink(t *testing.T) {
	ctx := context.Background()
	author := func(n uint64) *crdt.Author { return &crdt.Author{ID: version.Actor{Node: n}} }
	a, b, left, right := crdt.Cart{}, crdt.Cart{}, largeItemList("left"), largeItemList("right")
	for i, by, other := 0, author(1), author(2); i < len(left); i++ {
		a, b = a.Add(by, left[i], 1), b.Add(other, right[i], 1)
	}
	sets := [][]byte{
		crdt.Set{}.Add(author(1), left...).Encode(),
		crdt.Set{}.Add(author(2), right...).Encode(),
	}
	carts := [][]byte{a.Encode(), b.Encode()}

	type container struct {
		add, one, some, clear func() error
		count                 func() (int, error)
	}
	cart, set := clientWithSiblings(carts...).Cart("k"), clientWithSiblings(sets...).Set("k")
	for name, c := range map[string]container{
		"cart": {
			add:   func() error { return cart.Add(ctx, "milk", 1) },
			one:   func() error { return cart.Remove(ctx, left[0]) },
			some:  func() error { return cart.RemoveItems(ctx, left...) },
			clear: func() error { return cart.Clear(ctx) },
			count: func() (int, error) { got, err := cart.Items(ctx); return len(got), err },
		},
		"set": {
			add:   func() error { return set.Add(ctx, "milk") },
			one:   func() error { return set.Remove(ctx, left[0]) },
			some:  func() error { return set.Remove(ctx, left...) },
			clear: func() error { return set.Clear(ctx) },
			count: func() (int, error) { got, err := set.Elements(ctx); return len(got), err },
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, change := range []func() error{c.add, c.one} {
				if err := change(); !errors.Is(err, store.ErrTooLarge) || !Definite(err) ||
					!strings.Contains(err.Error(), "remove several elements in one call") {
					t.Errorf("got %v, want a definite ErrTooLarge with advice", err)
				}
			}
			for _, step := range []struct {
				do   func() error
				left int
			}{{c.some, 600}, {c.add, 601}, {c.clear, 0}, {c.add, 1}} {
				if err := step.do(); err != nil {
					t.Fatal(err)
				}
				if n, err := c.count(); err != nil || n != step.left {
					t.Errorf("%d elements, %v, want %d", n, err, step.left)
				}
			}
		})
	}
}

// An empty cart keeps its version vector. Clear must work even if that vector alone exceeds the
// value size limit.
func TestCartOfTooManyAuthorsCanBeCleared(t *testing.T) {
	var copies [][]byte
	for side := range uint64(2) {
		past := version.Vector{}
		for n := range uint64(40_000) {
			past = append(past, version.Dot{
				Node: 1 + n + side<<32, Epoch: 1 << 40, Counter: 1,
			})
		}
		copies = append(copies, append([]byte("C"), version.Set{Vector: past}.Encode()...))
	}

	cart, ctx := clientWithSiblings(copies...).Cart("k"), context.Background()
	if err := cart.Add(ctx, "milk", 1); !errors.Is(err, store.ErrTooLarge) {
		t.Fatalf("got %v, want ErrTooLarge", err)
	}
	if err := errors.Join(cart.Clear(ctx), cart.Add(ctx, "milk", 1)); err != nil {
		t.Error(err)
	}
}

// A sibling of another type is removed only by Mend or Clear, and Mend keeps the other siblings.
func TestForeignValuesCanBeRemoved(t *testing.T) {
	ctx, by := context.Background(), &crdt.Author{ID: version.Actor{Node: 1}}
	foreign := []byte(`["milk"]`)
	cart := clientWithSiblings(foreign, crdt.Cart{}.Add(by, "eggs", 6).Encode()).Cart("k")
	if err := cart.Add(ctx, "bread", 1); !errors.Is(err, store.ErrInvalid) || !strings.Contains(err.Error(), "Mend") {
		t.Errorf("add: %v, want ErrInvalid that suggests Mend", err)
	}

	if _, err := cart.Items(ctx); err == nil || !strings.Contains(err.Error(), "Mend") {
		t.Errorf("items: %v, want an error that suggests Mend", err)
	}
	if err := errors.Join(cart.Mend(ctx), cart.Mend(ctx), cart.Add(ctx, "bread", 1)); err != nil {
		t.Error(err)
	}
	if got, err := cart.Items(ctx); err != nil || got["eggs"] != 6 || got["bread"] != 1 {
		t.Errorf("got %v, %v; want 6 eggs and 1 bread", got, err)
	}

	c := clientWithSiblings(foreign)
	set, counter := c.Set("k"), clientWithSiblings(foreign).Counter("k")
	register := clientWithSiblings(foreign).Register("k")
	if err := errors.Join(set.Mend(ctx), set.Add(ctx, "a"), counter.Mend(ctx), counter.Add(ctx, 1),
		register.Mend(ctx), register.Set(ctx, []byte("a"))); err != nil {
		t.Error(err)
	}

	cleared := clientWithSiblings(foreign).Cart("k")
	if err := errors.Join(cleared.Clear(ctx), cleared.Add(ctx, "milk", 1)); err != nil {
		t.Error(err)
	}
}
