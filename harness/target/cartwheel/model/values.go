package model

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/store"
	"cartwheel/store/clock"
	"cartwheel/store/crdt"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

// A value is an episode in which two clients change one CRDT.
type value struct {
	*episode
	key  store.Key
	by   [2]kind
	adds []*add
	past []snapshot // one per read

	written version.Vector // the union of the vectors of all written values
	author  [2]bool        // whether each client has an author that it must reuse
}

type snapshot struct {
	answer *storepb.GetReply
	adds   []*add
}

func (e *episode) values(ctx context.Context) error {
	behind := &clock.Skewed{Base: clock.System}
	behind.Set(-time.Hour)
	v := &value{episode: e, key: e.prefix(e.Owners)}
	of := pick(e.dice, e.cart, e.set, e.set, e.counter, e.register)
	v.by = [2]kind{of(e.kv, v.key), of(e.client(behind), v.key)}
	e.note(nil, "Clients A and B share the %s %q. The clock of B is behind.", v.by[0].name, v.key)
	for range 8 {
		who := pick(e.dice, 0, 0, 1)
		var err error
		switch {
		case e.oneIn(8):
			err = v.spoil(ctx, who)
		case e.oneIn(3) && v.merges():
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

// merges reports whether concurrent changes have a predictable result. In a register either may
// win.
func (v *value) merges() bool { return v.by[0].name != "Register" }

// change makes one edit. If meanwhile is not nil, it runs between the edit's read and its write.
func (v *value) change(ctx context.Context, who int, meanwhile func()) error {
	edit, seen := v.by[who].edit(), slices.Clone(v.adds)
	var t *trip
	if meanwhile == nil {
		t = v.link.await(v.key, v.mishaps(updateAttempts)...)
	} else {
		t = v.link.await(v.key)
		t.before = func() {
			v.note(nil, "%c has read for a call that ends after the next", 'A'+who)
			meanwhile()
		}
	}
	if back := 2 + v.IntN(2); back <= len(v.past) && v.merges() && v.oneIn(3) {
		old := v.past[len(v.past)-back]
		t.stale, seen = old.answer, old.adds
		edit.name += fmt.Sprintf(", on the value of %d reads ago", back)
	}
	err := edit.do(ctx)
	v.link.await(v.key)
	v.note(err, "%c: %s%s", 'A'+who, edit.name, t)
	return cmp.Or(v.arrived(ctx, t, updateAttempts, err), v.edited(edit, seen, t, err),
		v.signed(who, t))
}

// signed checks that a client reuses its author unless a fault occurred, because each new author
// makes the value larger.
func (v *value) signed(who int, t *trip) error {
	before := len(v.written)
	for _, w := range t.sent {
		if len(w.Value) > 0 {
			parts, _ := version.DecodeSet(w.Value[1:]) // the next read reports a decoding error
			v.written = v.written.Join(parts.Vector)
		}
	}
	calm, fresh := t.stale == nil && len(t.mishaps) == 0 && v.merges(), len(v.written) > before
	had := v.author[who]
	v.author[who] = calm && (had || fresh)
	return v.expect(!calm || !had || !fresh, "It has taken a new author.")
}

// edited applies an edit to the model if it was stored. It checks that the written value contains
// no removed parts.
func (v *value) edited(e edit, seen []*add, t *trip, err error) error {
	if err != nil && len(t.stored) == 0 {
		return nil
	}
	removed := func(a *add) bool {
		return e.removes != nil && e.removes(*a) && slices.Contains(seen, a)
	}
	most := len(slices.DeleteFunc(slices.Clone(seen), removed)) + len(e.adds)
	v.adds = slices.DeleteFunc(v.adds, removed)
	for _, a := range e.adds {
		v.adds = append(v.adds, &a)
	}
	if len(t.sent) == 0 || len(t.sent[0].Value) == 0 {
		return nil
	}
	parts, _ := version.DecodeSet(t.sent[0].Value[1:]) // the next read reports a decoding error
	return v.expect(len(parts.Versions) <= most, "It wrote %d parts, and %d are needed at most.",
		len(parts.Versions), most)
}

func (v *value) read(ctx context.Context, who int) error {
	want := map[string]int64{}
	for _, a := range v.adds {
		want[a.item] = v.by[who].sum(want[a.item], *a)
	}
	got, err := v.by[who].read(ctx)
	v.past = append(v.past, snapshot{v.link.got, slices.Clone(v.adds)})
	for _, m := range []map[string]int64{got, want} {
		if m["sum"] == 0 {
			delete(m, "sum")
		}
	}
	return cmp.Or(v.did(ctx, err, nil, "%c: a read", 'A'+who),
		v.expect(maps.Equal(got, want), "It got %s, but the model has %s.", text(got), text(want)))
}

func text(value map[string]int64) string {
	return strings.TrimPrefix(fmt.Sprintf("%#v", value), "map[string]int64")
}

// spoil adds a sibling of another type. Reads must then fail until a client calls Mend or Clear.
func (v *value) spoil(ctx context.Context, who int) error {
	if v.author = [2]bool{}; v.oneIn(3) {
		return v.did(ctx, v.by[who].mend(ctx), nil, "%c: Mend()", 'A'+who)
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
	if err := v.did(ctx, err, store.ErrInvalid, "%c: a read", 'A'+who); err != nil {
		return err
	}
	if v.by[who].clear != nil && v.oneIn(2) {
		v.adds = nil
		return v.did(ctx, v.by[who].clear(ctx), nil, "%c: Clear()", 'A'+who)
	}
	return v.did(ctx, v.by[who].mend(ctx), nil, "%c: Mend()", 'A'+who)
}
