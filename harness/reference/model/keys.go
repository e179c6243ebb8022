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

// A keyModel is the model of one key: the state that the store must have.
type keyModel struct {
	name store.Key
	live map[store.WriteID][]byte // siblings that are not tombstones
	// All values written, including superseded ones but not expired ones.
	everWritten  map[store.WriteID][]byte
	views        []observedResponse // responses about the key that had siblings
	sessionViews []observedResponse // the views that the session received
}

// An observedResponse is one response. A write with its context supersedes the siblings that it
// shows.
type observedResponse struct {
	context  store.Context
	siblings []store.Sibling
}

// A keysEpisode is an episode of plain keys.
type keysEpisode struct {
	*episode
	prefix   store.Key
	keys     []*keyModel // sorted
	session  *client.Session
	bucket   string
	usesTTLs bool // use TTLs and, sometimes, the last-write-wins bucket
	// Write without contexts and with few distinct values, so equal siblings accumulate.
	equalValues   bool
	read          store.ReadOptions
	write         store.WriteOptions
	valuesWritten int // number of values written so far
}

func (e *episode) runKeysEpisode(ctx context.Context, timed bool) error {
	bucket := pick(e.randomSource, "", e.Owners)
	if timed && e.oneIn(2) {
		bucket = e.LastWrite
	}

	k := &keysEpisode{
		episode: e, prefix: e.drawPrefix(bucket), session: e.kv.Session(), bucket: bucket, usesTTLs: timed,
	}
	if bucket != e.Owners || e.oneIn(2) {
		k.read = pick(e.randomSource, store.ReadOptions{PR: 2}, store.ReadOptions{R: 3, Mode: store.Strict})
		k.write = pick(e.randomSource, store.WriteOptions{PW: 2}, store.WriteOptions{W: 3, Mode: store.Strict})
		k.write.Durability = store.DurabilityAll
	}

	k.logCall(nil, "K is %q. Reads ask for %s, writes for %s.",
		k.prefix, formatNonZeroFields(k.read), formatNonZeroFields(k.write))
	ends := []store.Key{"", "\x00", "0", "00", "0\xff", "1", "1/", "2", "3", "4", "5", "\xff", "\xff\xff"}
	for _, i := range slices.Sorted(slices.Values(e.Perm(len(ends))[:pick(e.randomSource, 1, 2, 2, 13)])) {
		k.keys = append(k.keys, &keyModel{
			name: k.prefix + ends[i],
			live: map[store.WriteID][]byte{}, everWritten: map[store.WriteID][]byte{},
		})
	}

	if !timed && e.oneIn(5) {
		return pick(e.randomSource, k.fillSiblingsThenMerge, k.putWithoutWriteID,
			k.readWithUnreachableFloor, k.readWithUnreachableFloor, k.checkSessionKeyLimit)(ctx)
	}

	k.equalValues = e.oneIn(6)
	steps := []func(context.Context) error{k.get, k.get, k.put, k.put, k.put, k.writeMany, k.putWithWrongContext}
	for i := range 9 {
		step := pick(e.randomSource, steps...)
		if i < 2 && len(k.keys) > 2 {
			step = k.writeMany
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
	return k.checkListing(ctx)
}

// shortName abbreviates a key for the transcript.
func (k *keysEpisode) shortName(key store.Key) string {
	return fmt.Sprintf("K+%q", strings.TrimPrefix(string(key), string(k.prefix)))
}

func (k *keysEpisode) get(ctx context.Context) error {
	key, o := pick(k.randomSource, k.keys...), k.read
	switch name := k.shortName(key.name); {
	case k.oneIn(4):
		return k.getMany(ctx)
	case k.oneIn(2):
		res, err := k.kv.Get(ctx, key.name, o)
		return cmp.Or(k.logAndCheckCall(ctx, err, nil, "Get(%s)", name), k.checkRead(key, res))
	default:
		floors := slices.Clone(key.sessionViews)
		if len(key.views) > 0 && k.oneIn(2) {
			floors = append(floors, pick(k.randomSource, key.views...))
			o.Floor = floors[len(floors)-1].context
		}
		res, err := k.session.Get(ctx, key.name, o)
		key.sessionViews = append(key.sessionViews, observedResponse{res.Context, res.Siblings})
		return cmp.Or(k.logAndCheckCall(ctx, err, nil, "Session.Get(%s)", name), k.checkRead(key, res),
			k.expect(contextCoversAll(key.name, k.link.lastReadOptions.Floor, floors),
				"It asked for less than it has seen."),
			k.expect(k.link.lastReadOptions.Timeout > 0, "It has not told the node when to give up."))
	}
}

// contextCoversAll reports whether a context includes those of all views.
func contextCoversAll(key store.Key, c store.Context, views []observedResponse) bool {
	all, _ := version.DecodeToken(key, c) // a damaged context covers nothing
	return !slices.ContainsFunc(views, func(r observedResponse) bool {
		one, _ := version.DecodeToken(key, r.context)
		return !all.Vector.Includes(one.Vector)
	})
}

func (k *keysEpisode) getMany(ctx context.Context) error {
	var names []store.Key
	for _, key := range k.keys {
		names = append(names, key.name)
	}

	all := k.kv.GetMany(ctx, names, k.read)
	k.logCall(nil, "GetMany(all %d keys)", len(names))
	if err := cmp.Or(k.linkOrContextError(ctx),
		k.expect(len(all) == len(names), "It has %d outcomes.", len(all))); err != nil {
		return err
	}

	for i, got := range all {
		if err := cmp.Or(k.expect(got.Err == nil, "%s: %v", k.shortName(names[i]), got.Err),
			k.checkRead(k.keys[i], got.ReadResult)); err != nil {
			return err
		}
	}
	return nil
}

func (k *keysEpisode) getOne(ctx context.Context, key *keyModel) error {
	values := slices.CompactFunc(sortedValues(key.live), bytes.Equal)
	value, found, err := k.kv.GetOne(ctx, key.name, client.Only)
	if len(values) > 1 {
		return k.logAndCheckCall(ctx, err, client.ErrConflict, "GetOne(%s, Only)", k.shortName(key.name))
	}
	return cmp.Or(k.logAndCheckCall(ctx, err, nil, "GetOne(%s, Only)", k.shortName(key.name)),
		k.expect(found == (len(values) == 1) && bytes.Equal(value, bytes.Join(values, nil)),
			"It gave %q and %t, and the key has %q.", value, found, values))
}

// checkRead checks a read against the model and records it as a view.
func (k *keysEpisode) checkRead(key *keyModel, res store.ReadResult) error {
	if len(res.Siblings) > 0 {
		key.views = append(key.views, observedResponse{res.Context, res.Siblings})
	}
	return k.checkLiveSiblings(key, client.Live(res.Siblings))
}

func (k *keysEpisode) checkLiveSiblings(key *keyModel, live []store.Sibling) error {
	got := map[store.WriteID][]byte{}
	for _, s := range live {
		got[s.WriteID] = s.Value
	}
	if len(live) == len(got) && maps.EqualFunc(got, key.live, bytes.Equal) {
		return nil
	}

	name := k.shortName(key.name)
	t := transcript{slices.DeleteFunc(slices.Clone(k.calls), func(call string) bool {
		// Omit calls on other keys.
		return strings.Contains(call, "K+") && !strings.Contains(call, name)
	})}
	return t.expect(false, "It shows %q of %s, in %d siblings, but the model has %q.",
		sortedValues(got), name, len(live), sortedValues(key.live))
}

func sortedValues(siblings map[store.WriteID][]byte) [][]byte {
	return slices.SortedFunc(maps.Values(siblings), bytes.Compare)
}
