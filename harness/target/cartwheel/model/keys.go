package model

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/version"
)

// A key is the model of one key: the state that the store must have.
type key struct {
	name store.Key
	live map[store.WriteID][]byte // siblings that are not tombstones
	// All values written, including superseded ones but not expired ones.
	ever  map[store.WriteID][]byte
	views []view // responses about the key that had siblings
	seen  []view // the views that the session received
}

// A view is one response. A write with its context supersedes the siblings that it shows.
type view struct {
	context store.Context
	shows   []store.Sibling
}

// A keyring is an episode of plain keys.
type keyring struct {
	*episode
	prefix  store.Key
	keys    []*key // sorted
	session *client.Session
	bucket  string
	timed   bool // use TTLs and, sometimes, the last-write-wins bucket
	// Write without contexts and with few distinct values, so equal siblings accumulate.
	alike  bool
	read   store.ReadOptions
	write  store.WriteOptions
	values int // number of values written so far
}

func (e *episode) keys(ctx context.Context, timed bool) error {
	bucket := pick(e.dice, "", e.Owners)
	if timed && e.oneIn(2) {
		bucket = e.LastWrite
	}
	k := &keyring{
		episode: e, prefix: e.prefix(bucket), session: e.kv.Session(), bucket: bucket, timed: timed,
	}
	if bucket != e.Owners || e.oneIn(2) {
		k.read = pick(e.dice, store.ReadOptions{PR: 2}, store.ReadOptions{R: 3, Mode: store.Strict})
		k.write = pick(e.dice, store.WriteOptions{PW: 2},
			store.WriteOptions{W: 3, Mode: store.Strict})
		k.write.Durability = store.DurabilityAll
	}
	k.note(nil, "K is %q. Reads ask for %s, writes for %s.", k.prefix, set(k.read), set(k.write))
	ends := []store.Key{
		"", "\x00", "0", "00", "0\xff", "1", "1/", "2", "3", "4", "5", "\xff", "\xff\xff",
	}
	for _, i := range slices.Sorted(slices.Values(e.Perm(len(ends))[:pick(e.dice, 1, 2, 2, 13)])) {
		k.keys = append(k.keys, &key{
			name: k.prefix + ends[i],
			live: map[store.WriteID][]byte{}, ever: map[store.WriteID][]byte{},
		})
	}
	if !timed && e.oneIn(5) {
		return pick(e.dice, k.flood, k.plain, k.unseen, k.unseen, k.fillSession)(ctx)
	}
	k.alike = e.oneIn(6)
	steps := []func(context.Context) error{k.get, k.get, k.put, k.put, k.put, k.many, k.confuse}
	for i := range 9 {
		step := pick(e.dice, steps...)
		if i < 2 && len(k.keys) > 2 {
			step = k.many
		}
		if err := step(ctx); err != nil {
			return err
		}
	}
	if bucket == e.Owners {
		if err := k.getOne(ctx, k.keys[0]); err != nil {
			return err
		}
	}
	if err := k.getMany(ctx); err != nil || len(k.keys) <= 2 && e.oneIn(2) {
		return err
	}
	return k.list(ctx)
}

// name abbreviates a key for the transcript.
func (k *keyring) name(of store.Key) string {
	return fmt.Sprintf("K+%q", strings.TrimPrefix(string(of), string(k.prefix)))
}

func (k *keyring) get(ctx context.Context) error {
	of, o := pick(k.dice, k.keys...), k.read
	switch name := k.name(of.name); {
	case k.oneIn(4):
		return k.getMany(ctx)
	case k.oneIn(2):
		res, err := k.kv.Get(ctx, of.name, o)
		return cmp.Or(k.did(ctx, err, nil, "Get(%s)", name), k.shown(of, res))
	default:
		floors := slices.Clone(of.seen)
		if len(of.views) > 0 && k.oneIn(2) {
			floors = append(floors, pick(k.dice, of.views...))
			o.Floor = floors[len(floors)-1].context
		}
		res, err := k.session.Get(ctx, of.name, o)
		of.seen = append(of.seen, view{res.Context, res.Siblings})
		return cmp.Or(k.did(ctx, err, nil, "Session.Get(%s)", name), k.shown(of, res),
			k.expect(covers(of.name, k.link.read.Floor, floors), "It asked for less than it has seen."),
			k.expect(k.link.read.Timeout > 0, "It has not told the node when to give up."))
	}
}

// covers reports whether a context includes those of all views.
func covers(of store.Key, c store.Context, views []view) bool {
	all, _ := version.DecodeToken(of, c) // a damaged context covers nothing
	return !slices.ContainsFunc(views, func(v view) bool {
		one, _ := version.DecodeToken(of, v.context)
		return !all.Vector.Includes(one.Vector)
	})
}

func (k *keyring) getMany(ctx context.Context) error {
	var names []store.Key
	for _, of := range k.keys {
		names = append(names, of.name)
	}
	all := k.kv.GetMany(ctx, names, k.read)
	k.note(nil, "GetMany(all %d keys)", len(names))
	if err := cmp.Or(k.disturbed(ctx),
		k.expect(len(all) == len(names), "It has %d outcomes.", len(all))); err != nil {
		return err
	}
	for i, got := range all {
		if err := cmp.Or(k.expect(got.Err == nil, "%s: %v", k.name(names[i]), got.Err),
			k.shown(k.keys[i], got.ReadResult)); err != nil {
			return err
		}
	}
	return nil
}

func (k *keyring) getOne(ctx context.Context, of *key) error {
	values := slices.CompactFunc(sorted(of.live), bytes.Equal)
	value, found, err := k.kv.GetOne(ctx, of.name, client.Only)
	if len(values) > 1 {
		return k.did(ctx, err, client.ErrConflict, "GetOne(%s, Only)", k.name(of.name))
	}
	return cmp.Or(k.did(ctx, err, nil, "GetOne(%s, Only)", k.name(of.name)),
		k.expect(found == (len(values) == 1) && bytes.Equal(value, bytes.Join(values, nil)),
			"It gave %q and %t, and the key has %q.", value, found, values))
}

// shown checks a read against the model and records it as a view.
func (k *keyring) shown(of *key, res store.ReadResult) error {
	if len(res.Siblings) > 0 {
		of.views = append(of.views, view{res.Context, res.Siblings})
	}
	return k.holds(of, client.Live(res.Siblings))
}

func (k *keyring) holds(of *key, live []store.Sibling) error {
	got := map[store.WriteID][]byte{}
	for _, s := range live {
		got[s.WriteID] = s.Value
	}
	if len(live) == len(got) && maps.EqualFunc(got, of.live, bytes.Equal) {
		return nil
	}
	name := k.name(of.name)
	t := transcript{slices.DeleteFunc(slices.Clone(k.calls), func(call string) bool {
		// Omit calls on other keys.
		return strings.Contains(call, "K+") && !strings.Contains(call, name)
	})}
	return t.expect(false, "It shows %q of %s, in %d siblings, but the model has %q.", sorted(got),
		name,
		len(live), sorted(of.live))
}

func sorted(siblings map[store.WriteID][]byte) [][]byte {
	return slices.SortedFunc(maps.Values(siblings), bytes.Compare)
}
