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

// A plannedWrite is a write together with the views whose versions it supersedes.
type plannedWrite struct {
	store.Write
	model *keyModel
	past  []observedResponse
}

// Times to live: one short enough for the episode to wait for, and two that outlast the episode.
const shortTTL = 40 * time.Millisecond

var ttlChoices = []time.Duration{shortTTL, 2 * episodeTimeout, store.TTLMax}

func (k *keysEpisode) drawWrite(key *keyModel) plannedWrite {
	w := plannedWrite{Write: store.Write{Key: key.name, Options: k.write}, model: key}
	if n := len(key.views); n > 0 && !k.oneIn(4) && !k.equalValues {
		w.past = []observedResponse{pick(k.randomSource, key.views[n-1], pick(k.randomSource, key.views...))}
		w.Context, w.Tombstone = w.past[0].context, k.oneIn(2)
	}
	if w.Tombstone {
		return w
	}

	k.valuesWritten++
	w.Value = fmt.Appendf(nil, "v%d", k.valuesWritten)
	switch {
	case k.equalValues || k.oneIn(8):
		w.Value = pick(k.randomSource, nil, []byte("same"), []byte("same"), []byte{0})
	case k.oneIn(60) && !k.SlowHints:
		w.Value = append(w.Value, strings.Repeat("~", 70<<10)...)
	}

	if k.usesTTLs && k.oneIn(2) {
		w.Options.TTL = pick(k.randomSource, ttlChoices...)
	}
	return w
}

func (k *keysEpisode) describe(w plannedWrite) string {
	var past []string
	for _, r := range w.past {
		for _, s := range client.Live(r.siblings) {
			past = append(past, string(s.Value))
		}
	}

	text := fmt.Sprintf("%s, %q", k.shortName(w.Key), w.Value)
	if w.Tombstone {
		text = k.shortName(w.Key) + ", delete"
	}
	if w.Options.TTL > 0 {
		text += fmt.Sprint(" for ", w.Options.TTL)
	}
	return fmt.Sprintf("%s, after %q", text, past)
}

// put makes one write through a randomly chosen API call.
func (k *keysEpisode) put(ctx context.Context) error {
	w := k.drawWrite(pick(k.randomSource, k.keys...))
	var res store.WriteResult
	var err, checkErr error
	call, attempts := "Put", 1
	switch {
	case k.oneIn(3) && (!w.Tombstone || slices.ContainsFunc(w.model.sessionViews, observedResponse.hasSiblings)):
		call, w.past = "Session", w.model.sessionViews
	case w.Tombstone:
		call = "Delete"
	case k.bucket == k.Owners && k.oneIn(3):
		call, attempts, w.Options = "Update", updateAttempts, store.WriteOptions{}
	case k.oneIn(2):
		call, attempts = "PutAgain", 1+k.IntN(3)
	}

	t := k.link.traceWrites(w.Key, k.drawLinkFaults(attempts)...)
	switch {
	case call == "Session" && w.Tombstone:
		res, err = k.session.Delete(ctx, w.Key, w.Options)
	case call == "Session":
		res, err = k.session.Put(ctx, w.Key, w.Value, w.Options)
	case call == "Delete":
		res, err = k.kv.Delete(ctx, w.Key, w.Context, w.Options)
	case call == "PutAgain":
		res, _, err = k.kv.PutAgain(ctx, w.Key, w.Value, w.Context, attempts, w.Options)
	case call == "Update":
		var given []store.Sibling
		res, err = k.kv.Update(ctx, w.Key, func(live []store.Sibling) ([]byte, error) {
			given = live
			return w.Value, nil
		})
		w.past = []observedResponse{{siblings: given}}
	default:
		res, err = k.kv.Put(ctx, w.Key, w.Value, w.Context, w.Options)
	}

	k.logCall(err, "%s(%s)%s", call, k.describe(w), t)
	if call == "Update" {
		checkErr = k.checkLiveSiblings(w.model, w.past[0].siblings)
	}
	if call == "Session" && err == nil {
		w.model.sessionViews = append(w.model.sessionViews, observedResponse{res.Context, res.Siblings})
	}
	return cmp.Or(k.checkWriteOutcome(ctx, t, attempts, err),
		checkErr, k.checkAndApplyWrite(w, t, res, err), waitForExpiry(ctx, w))
}

// updateAttempts is how often [client.Client.Update] tries.
const updateAttempts = 5

func (r observedResponse) hasSiblings() bool { return len(r.siblings) > 0 }

// checkAndApplyWrite checks a write's request and response, and applies the write to the model if
// it was stored.
func (k *keysEpisode) checkAndApplyWrite(p plannedWrite, t *writeTrace, res store.WriteResult, err error) error {
	for _, w := range t.sent {
		if w.Options != p.Options {
			return k.expect(false, "It was sent with %s.", formatNonZeroFields(w.Options))
		}
	}
	if len(t.stored) == 0 {
		return k.expect(err != nil, "It was not sent.")
	}

	id := t.stored[0]
	if k.bucket == k.LastWrite {
		clear(p.model.live)
	}

	for _, r := range p.past {
		for _, s := range r.siblings {
			delete(p.model.live, s.WriteID)
		}
	}

	if !p.Tombstone && p.Options.TTL != shortTTL {
		p.model.live[id], p.model.everWritten[id] = p.Value, p.Value
	}
	if err != nil {
		return nil
	}

	// The coordinator may still hold superseded versions.
	for _, s := range client.Live(res.Siblings) {
		if was, ok := p.model.everWritten[s.WriteID]; s.WriteID != id && (!ok || !bytes.Equal(was, s.Value)) {
			return k.expect(false, "Its answer shows %q, which was not written or has expired.", s.Value)
		}
	}

	p.model.views = append(p.model.views, observedResponse{res.Context, res.Siblings})
	shown := slices.ContainsFunc(res.Siblings, func(s store.Sibling) bool {
		return s.WriteID == id &&
			(p.Options.TTL == shortTTL || s.Tombstone == p.Tombstone && bytes.Equal(s.Value, p.Value))
	})
	return k.expect(shown && res.WriteID == id, "Its answer does not show the write of %s.", k.shortName(p.Key))
}

// waitForExpiry waits until values with the short TTL have expired on every correct clock.
func waitForExpiry(ctx context.Context, all ...plannedWrite) error {
	if !slices.ContainsFunc(all, func(w plannedWrite) bool { return w.Options.TTL == shortTTL }) {
		return nil
	}
	select {
	case <-time.After(3 * shortTTL):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// writeMany writes to all keys in one batch, and retries some failed writes with their write ids,
// as the library recommends.
func (k *keysEpisode) writeMany(ctx context.Context) error {
	var all []plannedWrite
	var writes []store.Write
	var trips []*writeTrace
	for _, key := range k.keys {
		w := k.drawWrite(key)
		all, writes = append(all, w), append(writes, w.Write)
		trips = append(trips, k.link.traceWrites(w.Key, k.drawLinkFaults(1)...))
	}

	for i, got := range k.kv.WriteMany(ctx, writes) {
		k.logCall(got.Err, "WriteMany(%s)%s", k.describe(all[i]), trips[i])
		err := k.checkWriteOutcome(ctx, trips[i], 1, got.Err)
		if err == nil && got.Err != nil && k.oneIn(2) && k.bucket != k.LastWrite {
			writes[i].WriteID = got.WriteID
			got = k.kv.WriteMany(ctx, writes[i:i+1])[0]
			k.logCall(got.Err, "WriteMany(%s again, with the WriteID of its outcome)", k.shortName(all[i].Key))
			err = k.checkWriteOutcome(ctx, trips[i], 2, got.Err)
		}
		if err := cmp.Or(err, k.checkAndApplyWrite(all[i], trips[i], got.WriteResult, got.Err)); err != nil {
			return err
		}
	}
	return waitForExpiry(ctx, all...)
}
