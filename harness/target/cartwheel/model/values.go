package model

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/clock"
	"cartwheel/store/crdt"
)

// An add is a part of a value. A change removes only adds that its client has read.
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

// A kind is a type of value, as one client uses it.
type kind struct {
	name string
	edit func() edit
	mend func(context.Context) error
	// read returns what the value has of each item, and sum what it must have.
	read func(context.Context) (map[string]int64, error)
	sum  func(before int64, a add) int64
}

var items = []string{"a", "b", "c", "", "a\x00"}

func plus(before int64, a add) int64 { return before + a.n }
func once(int64, add) int64          { return 1 }

func (e *episode) cart(kv *client.Client, key store.Key) kind {
	v := kv.Cart(key)
	return kind{
		name: "Cart", mend: v.Mend, sum: plus,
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
		name: "Set", mend: v.Mend, sum: once,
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

// A value is an episode in which two clients change one value that merges by itself.
type value struct {
	*episode
	key  store.Key
	by   [2]kind
	adds []*add
}

func (e *episode) values(ctx context.Context) error {
	behind := &clock.Skewed{Base: clock.System}
	behind.Set(-time.Hour)
	v := &value{episode: e, key: e.prefix(e.Owners)}
	of := pick(e.dice, e.cart, e.set, e.set, e.counter, e.register)
	v.by = [2]kind{of(e.kv, v.key), of(e.client(behind), v.key)}
	e.note(nil, "Clients 0 and 1 share the %s %q. The clock of 1 is behind.", v.by[0].name, v.key)
	for range 6 {
		who := e.IntN(2)
		var err error
		switch {
		case e.oneIn(8):
			err = v.spoil(ctx, who)
		case e.oneIn(2) && v.by[0].name != "Register": // the last of two at once may be either
			var other error
			err = v.change(ctx, who, func() { other = v.change(ctx, 1-who, nil) })
			err = cmp.Or(other, err)
		default:
			err = v.change(ctx, who, nil)
		}
		if err == nil {
			err = v.read(ctx, e.IntN(2))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// change makes one edit. If there is something to do meanwhile, that comes between its read and its
// write.
func (v *value) change(ctx context.Context, who int, meanwhile func()) error {
	edit, seen := v.by[who].edit(), slices.Clone(v.adds)
	var t *trip
	if meanwhile == nil {
		t = v.link.await(v.key, v.mishaps(updateAttempts)...)
	} else {
		t = v.link.await(v.key)
		t.before = func() {
			v.note(nil, "%d reads for its next call", who)
			meanwhile()
		}
	}
	err := edit.do(ctx)
	v.note(err, "%d: %s%s", who, edit.name, t)
	if err == nil || len(t.stored) > 0 {
		v.adds = slices.DeleteFunc(v.adds, func(a *add) bool {
			return edit.removes != nil && edit.removes(*a) && slices.Contains(seen, a)
		})
		for _, a := range edit.adds {
			v.adds = append(v.adds, &a)
		}
	}
	return v.arrived(ctx, t, updateAttempts, err)
}

func (v *value) read(ctx context.Context, who int) error {
	want := map[string]int64{}
	for _, a := range v.adds {
		want[a.item] = v.by[who].sum(want[a.item], *a)
	}
	got, err := v.by[who].read(ctx)
	for _, m := range []map[string]int64{got, want} {
		if m["sum"] == 0 {
			delete(m, "sum")
		}
	}
	return cmp.Or(v.did(ctx, err, nil, "%d reads", who),
		v.expect(maps.Equal(got, want), "It got %#v, and there is %#v.", got, want))
}

// spoil puts something else beside the value, which keeps clients from using it until one mends it.
func (v *value) spoil(ctx context.Context, who int) error {
	v.link.await(v.key)
	if v.oneIn(3) {
		return v.did(ctx, v.by[who].mend(ctx), nil, "%d: Mend()", who)
	}
	other := crdt.Counter{}.Encode()
	if v.by[who].name == "Counter" {
		other = crdt.Set{}.Encode()
	}
	other = pick(v.dice, other, []byte("text"), nil)
	_, err := v.kv.Put(ctx, v.key, other, nil, store.WriteOptions{})
	if err := v.did(ctx, err, nil, "Put(%q), without a context", other); err != nil {
		return err
	}
	_, err = v.by[who].read(ctx)
	if err := v.did(ctx, err, store.ErrInvalid, "%d reads", who); err != nil {
		return err
	}
	return v.did(ctx, v.by[who].mend(ctx), nil, "%d: Mend()", who)
}
