package model

import (
	"context"
	"fmt"
	"slices"

	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/crdt"
)

// A crdtAddition is one addition to a CRDT. A removal affects only the adds that its client has
// read.
type crdtAddition struct {
	item string
	n    int64
}

// A crdtEdit is a call that changes a value.
type crdtEdit struct {
	name    string
	do      func(context.Context) error
	adds    []crdtAddition
	removes func(crdtAddition) bool // nil: none
}

func anyAddition(crdtAddition) bool { return true }

func matchItems(items []string) func(crdtAddition) bool {
	return func(a crdtAddition) bool { return slices.Contains(items, a.item) }
}

// A crdtOps is one client's operations on one CRDT type.
type crdtOps struct {
	name string
	edit func() crdtEdit
	// Both remove siblings of other types. clear is nil for types that lack it.
	repair, clear func(context.Context) error
	// read returns the value's amount of each item. sum computes the expected amount after an add.
	read func(context.Context) (map[string]int64, error)
	sum  func(before int64, a crdtAddition) int64
}

var items = []string{"a", "b", "c", "", "a\x00"}

func sumAmounts(before int64, a crdtAddition) int64 { return before + a.n }
func countOnce(int64, crdtAddition) int64           { return 1 }

func (e *episode) cartOps(kv *client.Client, key store.Key) crdtOps {
	v := kv.Cart(key)
	return crdtOps{
		name:   "Cart",
		repair: v.Mend,
		clear:  v.Clear,
		sum:    sumAmounts,
		edit: func() crdtEdit {
			all, n := pickSome(e.randomSource, items...), pick(e.randomSource, 1, 2, 128, crdt.QuantityMax)
			adding := crdtEdit{fmt.Sprintf("Add(%q, %d)", all[0], n), func(ctx context.Context) error {
				return v.Add(ctx, all[0], n)
			}, []crdtAddition{{all[0], int64(n)}}, nil}
			return pick(e.randomSource, adding, adding, adding, crdtEdit{"Clear()", v.Clear, nil, anyAddition},
				crdtEdit{fmt.Sprintf("Remove(%q)", all[0]), func(ctx context.Context) error {
					return v.Remove(ctx, all[0])
				}, nil, matchItems(all[:1])}, crdtEdit{fmt.Sprintf("RemoveItems(%q)",
					all), func(ctx context.Context) error {
					return v.RemoveItems(ctx, all...)
				}, nil, matchItems(all)})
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

func (e *episode) setOps(kv *client.Client, key store.Key) crdtOps {
	v := kv.Set(key)
	return crdtOps{
		name:   "Set",
		repair: v.Mend,
		clear:  v.Clear,
		sum:    countOnce,
		edit: func() crdtEdit {
			all := pickSome(e.randomSource, items...)
			adding := crdtEdit{name: fmt.Sprintf("Add(%q)", all), do: func(ctx context.Context) error {
				return v.Add(ctx, all...)
			}}
			for _, item := range all {
				adding.adds = append(adding.adds, crdtAddition{item: item})
			}
			removing := crdtEdit{fmt.Sprintf("Remove(%q)", all), func(ctx context.Context) error {
				return v.Remove(ctx, all...)
			}, nil, matchItems(all)}
			return pick(e.randomSource, adding, adding, adding, removing, removing,
				crdtEdit{"Clear()", v.Clear, nil, anyAddition})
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

func (e *episode) counterOps(kv *client.Client, key store.Key) crdtOps {
	v := kv.Counter(key)
	return crdtOps{
		name:   "Counter",
		repair: v.Mend,
		sum:    sumAmounts,
		edit: func() crdtEdit {
			// The sum of an episode's 16 edits stays in range.
			n := pick[int64](e.randomSource, 0, 1, -1, 64, -1<<31, 1<<40, 1<<58, -1<<58)
			return crdtEdit{fmt.Sprintf("Add(%d)", n), func(ctx context.Context) error {
				return v.Add(ctx, n)
			}, []crdtAddition{{"sum", n}}, nil}
		},
		read: func(ctx context.Context) (map[string]int64, error) {
			n, err := v.Value(ctx)
			return map[string]int64{"sum": n}, err
		},
	}
}

func (e *episode) registerOps(kv *client.Client, key store.Key) crdtOps {
	v := kv.Register(key)
	return crdtOps{
		name:   "Register",
		repair: v.Mend,
		sum:    countOnce,
		edit: func() crdtEdit {
			value := pick(e.randomSource, items...)
			return crdtEdit{fmt.Sprintf("Set(%q)", value), func(ctx context.Context) error {
				return v.Set(ctx, []byte(value))
			}, []crdtAddition{{item: value}}, anyAddition}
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
