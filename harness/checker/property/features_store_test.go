package property_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"cartwheel/harness"
)

// A featureStore is a linearizable store with scans and TTLs, unless its traits say otherwise.
type featureStore struct {
	traits []string

	mu      sync.Mutex
	rand    *rand.Rand
	logs    map[string][]featureEntry
	cursors []scanPosition
}

type featureEntry struct {
	value       string // empty: a delete
	at, expires time.Time
	timedOut    bool
}

// A scanPosition is where a listing continues.
type scanPosition struct {
	from   string // the first key of the next page
	others int    // how many keys of other users it has yet to examine
	began  time.Time
}

func newFeatureStore(traits string) *featureStore {
	return &featureStore{
		traits: strings.Split(traits, ","), rand: rand.New(rand.NewPCG(1, 2)),
		logs: map[string][]featureEntry{},
	}
}

func (f *featureStore) has(trait string) bool { return slices.Contains(f.traits, trait) }

type featureClient struct {
	*featureStore
	node harness.NodeID
}

func (featureClient) Close() error { return nil }

func (f featureClient) Get(ctx context.Context, key string, _ harness.ReadOptions) (harness.Reading, error) {
	return f.Do(ctx, harness.Op{F: harness.Get, Key: key})
}

func (f featureClient) Put(
	ctx context.Context, key, value string, _ []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	return f.Do(ctx, harness.Op{F: harness.Put, Key: key, Value: value})
}

func (f featureClient) Delete(
	ctx context.Context, key string, _ []byte, o harness.WriteOptions,
) (harness.Reading, error) {
	return f.Put(ctx, key, "", nil, o)
}

func (f featureClient) Do(_ context.Context, op harness.Op) (r harness.Reading, err error) {
	time.Sleep(5 * time.Millisecond) // virtual time, so that operations overlap
	defer time.Sleep(5 * time.Millisecond)
	f.mu.Lock()
	defer f.mu.Unlock()

	asOf, log := time.Now(), f.logs[op.Key]
	if f.has("lagging-replica") && f.rand.IntN(3) == 0 || f.has("lagging-index") && op.Page != nil {
		asOf = asOf.Add(-3 * s)
	}
	if f.has("diverges") && f.node == "n3" && len(log) > 0 {
		asOf = log[0].at
	}

	switch {
	case op.Page != nil && f.has("rejects-scans"):
		err = context.DeadlineExceeded
	case op.Page != nil:
		r.Listing = f.scan(*op.Page, asOf)
	case op.F != harness.Get:
		err = f.write(op)
	case f.value(op.Key, asOf) != "":
		r.Siblings = []harness.Sibling{{Value: f.value(op.Key, asOf)}}
	}
	return r, err
}

func (f *featureStore) write(op harness.Op) error {
	if f.has("minimum-ttl") && op.TTL > 0 && op.TTL < 10*s {
		return harness.NotDone(errors.New("the TTL must be 10 s or more"))
	}
	if f.has("ignores-deletes") && op.Value == "" {
		return nil
	}

	e := featureEntry{value: op.Value, at: time.Now(), expires: f.expiry(op), timedOut: f.rand.IntN(30) == 0}
	switch {
	case f.has("timeouts"), f.has("timeout-skips-index"):
		e.timedOut = f.rand.IntN(3) == 0
	case f.has("timeout-never-expires") && op.TTL > 0 && f.rand.IntN(3) == 0:
		e.timedOut, e.expires = true, e.at.Add(time.Hour)
	}

	f.logs[op.Key] = append(f.logs[op.Key], e)
	if e.timedOut {
		return context.DeadlineExceeded
	}
	return nil
}

func (f *featureStore) expiry(put harness.Op) time.Time {
	old := f.logs[put.Key]
	if put.TTL == 0 &&
		(f.has("keeps-old-ttl") && len(old) == 1 || f.has("delete-keeps-timer") && len(old) > 1 && old[1].value == "") {
		return old[0].expires
	}
	fraction := time.Duration(time.Now().Nanosecond())
	ttl := cmp.Or(put.TTL, 10000*time.Hour)
	return time.Now().Add(cmp.Or(map[string]time.Duration{
		"rounds-down": ttl - fraction, "rounds-up": ttl - fraction + s, "never-expires": time.Hour,
		"third-of-ttl": ttl / 3, "milliseconds": ttl / 1000,
	}[f.traits[0]], ttl))
}

func (f *featureStore) value(key string, asOf time.Time) string {
	for _, e := range slices.Backward(f.logs[key]) {
		switch over := time.Since(e.expires); {
		case e.at.After(asOf):
		case over < 0, f.has("repair-renews") && over > 2*s && over < 5*s:
			return e.value
		case !f.has("uncovers"):
			return ""
		}
	}
	return ""
}

// isListed reports whether listings show a key.
func (f *featureStore) isListed(key string, asOf time.Time) bool {
	last := f.logs[key][len(f.logs[key])-1]
	return f.value(key, asOf) != "" || f.has("lists-tombstones") ||
		f.has("lists-expired") && last.value != "" || f.has("timeout-skips-index") && last.timedOut
}

// scan keeps the positions of listings, and names them in its tokens.
func (f *featureStore) scan(p harness.Page, asOf time.Time) *harness.Listing {
	at := scanPosition{began: asOf}
	cursor, err := strconv.Atoi(p.After)
	switch {
	case err == nil:
		at = f.cursors[cursor]
	case f.has("caps-limit"):
		at.others = 1e6
	case f.has("examines-others"):
		at.others = 2500
	}

	if f.has("snapshots") {
		asOf = at.began
	}

	l, more := &harness.Listing{}, true
	switch {
	case f.has("caps-limit"):
		at.others -= min(p.Limit, 10)
	case at.others > 0:
		at.others -= p.Limit
	default:
		l.Keys, at.from = f.page(p, at.from, asOf)
		more = at.from != ""
	}

	if !f.has("cursor") || err != nil {
		cursor = len(f.cursors)
		f.cursors = append(f.cursors, at)
	}
	if f.cursors[cursor] = at; more {
		l.Next = fmt.Sprint(cursor)
	}
	return l
}

// page returns the keys of a page, and the first key of the next.
func (f *featureStore) page(p harness.Page, from string, asOf time.Time) (keys []string, next string) {
	hidden := func(key string) bool { return !f.isListed(key, asOf) }
	filtersLate := f.has("short-pages") || f.has("limit-counts-tombstones")
	keys = slices.DeleteFunc(slices.Sorted(maps.Keys(f.logs)), func(key string) bool {
		passed := map[string]bool{
			"descends": from != "" && key > from, "skips-between-pages": key == from,
			"omits-prefix-itself": key == p.Prefix,
		}[f.traits[0]] || key < from && !f.has("descends") && !f.has("never-advances")
		return !strings.HasPrefix(key, p.Prefix) && (!f.has("passes-prefix") || key < p.Prefix) ||
			passed || hidden(key) && !filtersLate
	})
	if f.has("descends") {
		slices.Reverse(keys)
	}
	if f.has("ignores-limit") {
		p.Limit += 3
	}

	if len(keys) > p.Limit {
		next = keys[p.Limit]
		keys = keys[:p.Limit]
		if f.has("repeats") && f.rand.IntN(3) == 0 {
			next = keys[p.Limit-1]
		}
	}

	keys = slices.DeleteFunc(keys, hidden)
	if f.has("limit-counts-tombstones") && len(keys) < p.Limit {
		next = ""
	}

	rewritten := slices.IndexFunc(keys, func(key string) bool { return len(f.logs[key]) > 2 })
	if f.has("row-per-put") && rewritten >= 0 && len(keys) < p.Limit {
		keys = slices.Insert(keys, rewritten, keys[rewritten])
	}
	return keys, next
}
