package model

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/store"
	"cartwheel/store/client"
)

// A change is a write together with the views whose versions it supersedes.
type change struct {
	store.Write
	of   *key
	past []view
}

// Times to live: one short enough for the episode to wait for, and two that outlast the episode.
const briefly = 40 * time.Millisecond

var lives = []time.Duration{briefly, 2 * lasts, store.TTLMax}

func (k *keyring) draw(of *key) change {
	c := change{Write: store.Write{Key: of.name, Options: k.write}, of: of}
	if n := len(of.views); n > 0 && !k.oneIn(4) && !k.alike {
		c.past = []view{pick(k.dice, of.views[n-1], pick(k.dice, of.views...))}
		c.Context, c.Tombstone = c.past[0].context, k.oneIn(2)
	}
	if c.Tombstone {
		return c
	}
	k.values++
	c.Value = fmt.Appendf(nil, "v%d", k.values)
	switch {
	case k.alike || k.oneIn(8):
		c.Value = pick(k.dice, nil, []byte("same"), []byte("same"), []byte{0})
	case k.oneIn(60) && !k.SlowHints:
		c.Value = append(c.Value, strings.Repeat("~", 70<<10)...)
	}
	if k.timed && k.oneIn(2) {
		c.Options.TTL = pick(k.dice, lives...)
	}
	return c
}

func (k *keyring) describe(c change) string {
	var past []string
	for _, v := range c.past {
		for _, s := range client.Live(v.shows) {
			past = append(past, string(s.Value))
		}
	}
	text := fmt.Sprintf("%s, %q", k.name(c.Key), c.Value)
	if c.Tombstone {
		text = k.name(c.Key) + ", delete"
	}
	if c.Options.TTL > 0 {
		text += fmt.Sprint(" for ", c.Options.TTL)
	}
	return fmt.Sprintf("%s, after %q", text, past)
}

// put makes one write through a randomly chosen API call.
func (k *keyring) put(ctx context.Context) error {
	c := k.draw(pick(k.dice, k.keys...))
	var res store.WriteResult
	var err, wrong error
	call, attempts := "Put", 1
	switch {
	case k.oneIn(3) && (!c.Tombstone || slices.ContainsFunc(c.of.seen, view.any)):
		call, c.past = "Session", c.of.seen
	case c.Tombstone:
		call = "Delete"
	case k.bucket == k.Owners && k.oneIn(3):
		call, attempts, c.Options = "Update", updateAttempts, store.WriteOptions{}
	case k.oneIn(2):
		call, attempts = "PutAgain", 1+k.IntN(3)
	}
	t := k.link.await(c.Key, k.mishaps(attempts)...)
	switch {
	case call == "Session" && c.Tombstone:
		res, err = k.session.Delete(ctx, c.Key, c.Options)
	case call == "Session":
		res, err = k.session.Put(ctx, c.Key, c.Value, c.Options)
	case call == "Delete":
		res, err = k.kv.Delete(ctx, c.Key, c.Context, c.Options)
	case call == "PutAgain":
		res, _, err = k.kv.PutAgain(ctx, c.Key, c.Value, c.Context, attempts, c.Options)
	case call == "Update":
		var given []store.Sibling
		res, err = k.kv.Update(ctx, c.Key, func(live []store.Sibling) ([]byte, error) {
			given = live
			return c.Value, nil
		})
		c.past = []view{{shows: given}}
	default:
		res, err = k.kv.Put(ctx, c.Key, c.Value, c.Context, c.Options)
	}
	k.note(err, "%s(%s)%s", call, k.describe(c), t)
	if call == "Update" {
		wrong = k.holds(c.of, c.past[0].shows)
	}
	if call == "Session" && err == nil {
		c.of.seen = append(c.of.seen, view{res.Context, res.Siblings})
	}
	return cmp.Or(k.arrived(ctx, t, attempts, err), wrong, k.wrote(c, t, res, err), expire(ctx, c))
}

// updateAttempts is how often [client.Client.Update] tries.
const updateAttempts = 5

func (v view) any() bool { return len(v.shows) > 0 }

// wrote checks a write's request and response, and applies the write to the model if it was
// stored.
func (k *keyring) wrote(c change, t *trip, res store.WriteResult, err error) error {
	for _, w := range t.sent {
		if w.Options != c.Options {
			return k.expect(false, "It was sent with %s.", set(w.Options))
		}
	}
	if len(t.stored) == 0 {
		return k.expect(err != nil, "It was not sent.")
	}
	id := t.stored[0]
	if k.bucket == k.LastWrite {
		clear(c.of.live)
	}
	for _, v := range c.past {
		for _, s := range v.shows {
			delete(c.of.live, s.WriteID)
		}
	}
	if !c.Tombstone && c.Options.TTL != briefly {
		c.of.live[id], c.of.ever[id] = c.Value, c.Value
	}
	if err != nil {
		return nil
	}
	// The coordinator may still hold superseded versions.
	for _, s := range client.Live(res.Siblings) {
		if was, is := c.of.ever[s.WriteID]; s.WriteID != id && (!is || !bytes.Equal(was, s.Value)) {
			return k.expect(false, "Its answer shows %q, which was not written or has expired.",
				s.Value)
		}
	}
	c.of.views = append(c.of.views, view{res.Context, res.Siblings})
	shown := slices.ContainsFunc(res.Siblings, func(s store.Sibling) bool {
		return s.WriteID == id && (c.Options.TTL == briefly ||
			s.Tombstone == c.Tombstone && bytes.Equal(s.Value, c.Value))
	})
	return k.expect(shown && res.WriteID == id, "Its answer does not show the write of %s.",
		k.name(c.Key))
}

// expire waits until values with the short TTL have expired on every correct clock.
func expire(ctx context.Context, all ...change) error {
	if !slices.ContainsFunc(all, func(c change) bool { return c.Options.TTL == briefly }) {
		return nil
	}
	select {
	case <-time.After(3 * briefly):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// many writes to all keys in one batch, and retries some failed writes with their write ids, as
// the library recommends.
func (k *keyring) many(ctx context.Context) error {
	var all []change
	var writes []store.Write
	var trips []*trip
	for _, of := range k.keys {
		c := k.draw(of)
		all, writes = append(all, c), append(writes, c.Write)
		trips = append(trips, k.link.await(c.Key, k.mishaps(1)...))
	}
	for i, got := range k.kv.WriteMany(ctx, writes) {
		k.note(got.Err, "WriteMany(%s)%s", k.describe(all[i]), trips[i])
		err := k.arrived(ctx, trips[i], 1, got.Err)
		if err == nil && got.Err != nil && k.oneIn(2) && k.bucket != k.LastWrite {
			writes[i].WriteID = got.WriteID
			got = k.kv.WriteMany(ctx, writes[i:i+1])[0]
			k.note(got.Err, "WriteMany(%s again, with the WriteID of its outcome)", k.name(all[i].Key))
			err = k.arrived(ctx, trips[i], 2, got.Err)
		}
		if err := cmp.Or(err, k.wrote(all[i], trips[i], got.WriteResult, got.Err)); err != nil {
			return err
		}
	}
	return expire(ctx, all...)
}
