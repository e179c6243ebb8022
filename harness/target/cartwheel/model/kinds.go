package model

import (
	"context"
	"fmt"
	"math"
	"slices"

	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/crdt"
)

// An add is one addition to a CRDT. A removal affects only the adds that its client has read.
type add struct {
	item string
	n    int64
}

// An edit is a call that changes a value.
type edit struct {
	name    string
	do      func(context.Context) error
	adds    []add
	removes func(add) bool // nil: none
}

func everything(add) bool { return true }

func among(items []string) func(add) bool {
	return func(a add) bool { return slices.Contains(items, a.item) }
}

// A kind is one client's operations on one CRDT type.
type kind struct {
	name string
	edit func() edit
	// Both remove siblings of other types. clear is nil for types that lack it.
	mend, clear func(context.Context) error
	// read returns the value's amount of each item. sum computes the expected amount after an add.
	read func(context.Context) (map[string]int64, error)
	sum  func(before int64, a add) int64
}

var items = []string{"a", "b", "c", "", "a\x00"}

func plus(before int64, a add) int64 { return before + a.n }
func once(int64, add) int64          { return 1 }

func (e *episode) cart(kv *client.Client, key store.Key) kind {
	v := kv.Cart(key)
	return kind{
		name: "Cart", mend: v.Mend, clear: v.Clear, sum: plus,
		edit: func() edit {
			all, n := some(e.dice, items...), pick(e.dice, 1, 2, 128, crdt.QuantityMax)
			adding := edit{fmt.Sprintf("Add(%q, %d)", all[0], n), func(ctx context.Context) error {
				return v.Add(ctx, all[0], n)
			}, []add{{all[0], int64(n)}}, nil}
			return pick(e.dice, adding, adding, adding, edit{"Clear()", v.Clear, nil, everything},
				edit{fmt.Sprintf("Remove(%q)", all[0]), func(ctx context.Context) error {
					return v.Remove(ctx, all[0])
				}, nil, among(all[:1])},
				edit{fmt.Sprintf("RemoveItems(%q)", all), func(ctx context.Context) error {
					return v.RemoveItems(ctx, all...)
				}, nil, among(all)})
		},
		read: func(ctx context.Context) (map[string]int64, error) {
			all, err := v.Items(ctx)
			got := map[string]int64{}
			for item, n := range all {
				got[item] = int64(n)
			}
			return got, err
		},
	}
}

func (e *episode) set(kv *client.Client, key store.Key) kind {
	v := kv.Set(key)
	return kind{
		name: "Set", mend: v.Mend, clear: v.Clear, sum: once,
		edit: func() edit {
			all := some(e.dice, items...)
			adding := edit{name: fmt.Sprintf("Add(%q)", all), do: func(ctx context.Context) error {
				return v.Add(ctx, all...)
			}}
			for _, item := range all {
				adding.adds = append(adding.adds, add{item: item})
			}
			removing := edit{fmt.Sprintf("Remove(%q)", all), func(ctx context.Context) error {
				return v.Remove(ctx, all...)
			}, nil, among(all)}
			return pick(e.dice, adding, adding, adding, removing, removing,
				edit{"Clear()", v.Clear, nil, everything})
		},
		read: func(ctx context.Context) (map[string]int64, error) {
			all, err := v.Elements(ctx)
			got := map[string]int64{}
			for _, item := range all {
				got[item]++
			}
			return got, err
		},
	}
}

func (e *episode) counter(kv *client.Client, key store.Key) kind {
	v := kv.Counter(key)
	return kind{
		name: "Counter", mend: v.Mend, sum: plus,
		edit: func() edit {
			n := pick[int64](e.dice, 0, 1, -1, 64, -1<<31, 1<<40, math.MaxInt64, math.MinInt64)
			return edit{fmt.Sprintf("Add(%d)", n), func(ctx context.Context) error {
				return v.Add(ctx, n)
			}, []add{{"sum", n}}, nil}
		},
		read: func(ctx context.Context) (map[string]int64, error) {
			n, err := v.Value(ctx)
			return map[string]int64{"sum": n}, err
		},
	}
}

func (e *episode) register(kv *client.Client, key store.Key) kind {
	v := kv.Register(key)
	return kind{
		name: "Register", mend: v.Mend, sum: once,
		edit: func() edit {
			value := pick(e.dice, items...)
			return edit{fmt.Sprintf("Set(%q)", value), func(ctx context.Context) error {
				return v.Set(ctx, []byte(value))
			}, []add{{item: value}}, everything}
		},
		read: func(ctx context.Context) (map[string]int64, error) {
			value, found, err := v.Get(ctx)
			if !found {
				return nil, err
			}
			return map[string]int64{string(value): 1}, err
		},
	}
}
