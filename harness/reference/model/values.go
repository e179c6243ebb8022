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

// A crdtEpisode is an episode in which two clients change one CRDT.
type crdtEpisode struct {
	*episode
	key           store.Key
	ops           [2]crdtOps
	adds          []*crdtAddition
	readSnapshots []crdtSnapshot // one per read

	written         version.Vector // the union of the vectors of all written values
	mustReuseAuthor [2]bool        // whether each client has an author that it must reuse
}

type crdtSnapshot struct {
	answer *storepb.GetReply
	adds   []*crdtAddition
}

func (e *episode) runCRDTEpisode(ctx context.Context) error {
	behind := &clock.Skewed{Base: clock.System}
	behind.Set(-time.Hour)
	c := &crdtEpisode{episode: e, key: e.drawPrefix(e.Owners)}
	newOps := pick(e.randomSource, e.cartOps, e.setOps, e.setOps, e.counterOps, e.registerOps)
	c.ops = [2]crdtOps{newOps(e.kv, c.key), newOps(e.newClient(behind), c.key)}
	e.logCall(nil, "Clients A and B share the %s %q. The clock of B is behind.", c.ops[0].name, c.key)

	for range 8 {
		who := pick(e.randomSource, 0, 0, 1)
		var err error
		switch {
		case e.oneIn(8):
			err = c.addWrongTypeSibling(ctx, who)
		case e.oneIn(3) && c.mergesPredictably():
			var other error
			err = c.makeEdit(ctx, who, func() { other = c.makeEdit(ctx, 1-who, nil) })
			err = cmp.Or(other, err)
		default:
			err = c.makeEdit(ctx, who, nil)
		}

		if err == nil {
			err = c.checkRead(ctx, e.IntN(2))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// mergesPredictably reports whether concurrent changes have a predictable result. In a register
// either may win.
func (c *crdtEpisode) mergesPredictably() bool { return c.ops[0].name != "Register" }

// makeEdit makes one edit. If meanwhile is not nil, it runs between the edit's read and its write.
func (c *crdtEpisode) makeEdit(ctx context.Context, who int, meanwhile func()) error {
	edit, seen := c.ops[who].edit(), slices.Clone(c.adds)
	var t *writeTrace
	if meanwhile == nil {
		t = c.link.traceWrites(c.key, c.drawLinkFaults(updateAttempts)...)
	} else {
		t = c.link.traceWrites(c.key)
		t.before = func() {
			c.logCall(nil, "%c has read for a call that ends after the next", 'A'+who)
			meanwhile()
		}
	}

	if back := 2 + c.IntN(2); back <= len(c.readSnapshots) && c.mergesPredictably() && c.oneIn(3) {
		old := c.readSnapshots[len(c.readSnapshots)-back]
		t.staleReply, seen = old.answer, old.adds
		edit.name += fmt.Sprintf(", on the value of %d reads ago", back)
	}

	err := edit.do(ctx)
	c.link.traceWrites(c.key)
	c.logCall(err, "%c: %s%s", 'A'+who, edit.name, t)
	return cmp.Or(c.checkWriteOutcome(ctx, t, updateAttempts, err),
		c.checkAndApplyEdit(edit, seen, t, err), c.checkAuthorReuse(who, t))
}

// checkAuthorReuse checks that a client reuses its author unless a fault occurred, because each new
// author makes the value larger.
func (c *crdtEpisode) checkAuthorReuse(who int, t *writeTrace) error {
	before := len(c.written)
	for _, w := range t.sent {
		if len(w.Value) > 0 {
			parts, _ := version.DecodeSet(w.Value[1:]) // the next read reports a decoding error
			c.written = c.written.Join(parts.Vector)
		}
	}
	calm, fresh := t.staleReply == nil && len(t.faults) == 0 && c.mergesPredictably(), len(c.written) > before
	had := c.mustReuseAuthor[who]
	c.mustReuseAuthor[who] = calm && (had || fresh)
	return c.expect(!calm || !had || !fresh, "It has taken a new author.")
}

// checkAndApplyEdit applies an edit to the model if it was stored. It checks that the written value
// contains no removed parts.
func (c *crdtEpisode) checkAndApplyEdit(e crdtEdit, seen []*crdtAddition, t *writeTrace, err error) error {
	if err != nil && len(t.stored) == 0 {
		return nil
	}

	removed := func(a *crdtAddition) bool {
		return e.removes != nil && e.removes(*a) && slices.Contains(seen, a)
	}
	most := len(slices.DeleteFunc(slices.Clone(seen), removed)) + len(e.adds)
	c.adds = slices.DeleteFunc(c.adds, removed)
	for _, a := range e.adds {
		c.adds = append(c.adds, &a)
	}

	if len(t.sent) == 0 || len(t.sent[0].Value) == 0 {
		return nil
	}

	parts, _ := version.DecodeSet(t.sent[0].Value[1:]) // the next read reports a decoding error
	return c.expect(len(parts.Versions) <= most, "It wrote %d parts, and %d are needed at most.",
		len(parts.Versions), most)
}

func (c *crdtEpisode) checkRead(ctx context.Context, who int) error {
	want := map[string]int64{}
	for _, a := range c.adds {
		want[a.item] = c.ops[who].sum(want[a.item], *a)
	}
	got, err := c.ops[who].read(ctx)
	c.readSnapshots = append(c.readSnapshots, crdtSnapshot{c.link.lastGetReply, slices.Clone(c.adds)})
	for _, m := range []map[string]int64{got, want} {
		if m["sum"] == 0 {
			delete(m, "sum")
		}
	}
	return cmp.Or(c.logAndCheckCall(ctx, err, nil, "%c: a read", 'A'+who),
		c.expect(maps.Equal(got, want), "It got %s, but the model has %s.", formatAmounts(got), formatAmounts(want)))
}

func formatAmounts(value map[string]int64) string {
	return strings.TrimPrefix(fmt.Sprintf("%#v", value), "map[string]int64")
}

// addWrongTypeSibling adds a sibling of another type. Reads must then fail until a client calls
// Mend or Clear.
func (c *crdtEpisode) addWrongTypeSibling(ctx context.Context, who int) error {
	if c.mustReuseAuthor = [2]bool{}; c.oneIn(3) {
		return c.logAndCheckCall(ctx, c.ops[who].repair(ctx), nil, "%c: Mend()", 'A'+who)
	}

	other := crdt.Counter{}.Encode()
	if c.ops[who].name == "Counter" {
		other = crdt.Set{}.Encode()
	}

	other = pick(c.randomSource, other, []byte("text"), nil)
	_, err := c.kv.Put(ctx, c.key, other, nil, store.WriteOptions{})
	if err := c.logAndCheckCall(ctx, err, nil, "Put(%q), without a context", other); err != nil {
		return err
	}

	_, err = c.ops[who].read(ctx)
	if err := c.logAndCheckCall(ctx, err, store.ErrInvalid, "%c: a read", 'A'+who); err != nil {
		return err
	}
	if c.ops[who].clear != nil && c.oneIn(2) {
		c.adds = nil
		return c.logAndCheckCall(ctx, c.ops[who].clear(ctx), nil, "%c: Clear()", 'A'+who)
	}
	return c.logAndCheckCall(ctx, c.ops[who].repair(ctx), nil, "%c: Mend()", 'A'+who)
}
