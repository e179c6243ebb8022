package rules

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
)

// optionalRules returns the rules of the optional functions. They are shown only for a client that
// has the function.
func optionalRules() []rule {
	with := func(f string) []string { return []string{harness.Get, harness.Put, f} }
	return []rule{
		{"returns a node's own copy for get-local", with(harness.GetLocal), checkLocal},
		{"names the owners of a key", with(harness.Owners), checkOwners},
		{"lists the keys of a prefix in pages", with(harness.Scan), checkScan},
		{"puts a value that expires after its TTL", with(harness.PutTTL), checkTTL},
	}
}

// first does the first operation of an optional function. A custom function of the same name would
// answer with a result, or fail for lack of its arguments; the rule is then skipped.
func (t *trial) first(ctx context.Context, op harness.Op) (harness.Reading, error) {
	got, err := t.do(ctx, op)
	var b *bridge.Broken
	if errors.As(err, &b) && b.Rule == bridge.Words && !strings.Contains(b.Problem, `"result"`) {
		return got, err
	}
	if err == nil && got.Result != nil {
		err = errors.New(`it has a "result"`)
	}
	if err != nil {
		err = skipped(fmt.Sprintf("unless %s is a custom function, it does not work: %v", op.F, err))
	}
	return got, err
}

func checkLocal(ctx context.Context, t *trial) error {
	const remedy = "answer as for a get, with no siblings if the node has no copy"
	op := harness.Op{F: harness.GetLocal, Key: t.key(), ReadOnly: true}
	got, err := t.first(ctx, op)
	if err != nil {
		return err
	}
	if values := valuesOf(got); len(values) > 0 {
		return broken(remedy, "a get-local of a missing key showed %s", words(values))
	}
	op.Key, _, err = t.begin(ctx)
	if err != nil {
		return err
	}
	for _, n := range slices.Sorted(maps.Keys(t.hello.Nodes)) {
		h := t.hello
		h.Node, h.Address = n, h.Nodes[n]
		c, err := t.options.Open(ctx, h)
		if err != nil {
			return err
		}
		got, _ := t.doBy(ctx, c, op) // only the first node must be up
		_ = c.Close()                // checkExit tests Close
		if values := valuesOf(got); slices.Equal(values, []string{"a"}) {
			return nil
		} else if len(values) > 0 {
			return broken(remedy, `a get-local on %s showed %s, want "a"`, n, words(values))
		}
	}
	return skipped("no node showed a copy of a new key: name all nodes with --at")
}

func checkOwners(ctx context.Context, t *trial) error {
	const remedy = `answer "owners":["n2","n3"] from the ring, whether or not the key exists`
	op := harness.Op{F: harness.Owners, Key: t.key(), ReadOnly: true}
	before, err := t.first(ctx, op)
	if err != nil {
		return err
	}
	if err := t.put(ctx, op.Key, "a", nil); err != nil {
		return err
	}
	after, err := t.do(ctx, op)
	slices.Sort(before.Owners)
	slices.Sort(after.Owners)
	if err == nil && (len(after.Owners) == 0 || !slices.Equal(before.Owners, after.Owners)) {
		return broken(remedy, "the owners were %q before a put, and %q after it", before.Owners,
			after.Owners)
	}
	return err
}

func checkScan(ctx context.Context, t *trial) error {
	stem := t.key()
	page := harness.Page{Prefix: stem + "-m", Limit: 2}
	if _, err := t.first(ctx, harness.Op{F: harness.Scan, Page: &page}); err != nil {
		return err
	}
	var want []string
	for _, ending := range []string{"-a", "-m", "-m1", "-m10", "-m2", "-m3", "-z"} {
		key := stem + ending
		t.keys = append(t.keys, key)
		if err := t.put(ctx, key, "a", nil); err != nil {
			return err
		}
		if strings.HasPrefix(key, page.Prefix) {
			want = append(want, key)
		}
	}
	for began := time.Now(); ; pause(ctx, 100*time.Millisecond) {
		got, err := t.list(ctx, page)
		if err != nil || slices.Equal(got, want) {
			return err
		}
		if time.Since(began) > t.limits.show {
			return broken(`answer with the whole "keys" that begin with "key", and with "next" unless `+
				"the page is the last", "a scan of %q showed %s, want %s", page.Prefix, words(got),
				words(want))
		}
	}
}

// list returns the keys of all pages, sorted.
func (t *trial) list(ctx context.Context, page harness.Page) (keys []string, err error) {
	const pagesMax = 1000
	for range pagesMax {
		got, err := t.do(ctx, harness.Op{F: harness.Scan, Page: &page})
		if err != nil || got.Listing == nil {
			return keys, err
		}
		if n := len(got.Listing.Keys); n > page.Limit {
			return nil, broken(`pass "limit" to the store`, "a page has %d keys, and its limit was %d",
				n, page.Limit)
		}
		keys = append(keys, got.Listing.Keys...)
		slices.Sort(keys)
		if got.Listing.Next == "" {
			return keys, nil
		}
		if got.Listing.Next == page.After {
			break
		}
		page.After = got.Listing.Next
	}
	return nil, broken(`continue at "after", and leave out "next" on the last page`,
		"the pages of a scan do not end")
}

func checkTTL(ctx context.Context, t *trial) error {
	const remedy = `pass "ttl" to the store; it is in seconds`
	long := harness.Op{F: harness.PutTTL, Key: t.key(), Value: "a", TTL: 10 * time.Minute}
	short := harness.Op{F: harness.PutTTL, Key: t.key(), Value: "a", TTL: time.Second}
	if _, err := t.first(ctx, long); err != nil {
		return err
	}
	if _, err := t.do(ctx, short); err != nil {
		return skipped("the store may have a minimum TTL: " + err.Error())
	}
	pause(ctx, short.TTL)
	if _, err := t.awaitValues(ctx, long.Key, "a"); err != nil {
		return broken(remedy, "a value with a TTL of %v was gone after %v", long.TTL, short.TTL)
	}
	if _, err := t.awaitValues(ctx, short.Key); err != nil {
		return broken(remedy+". If the store is this late by design, state its ttl-granularity",
			"a value with a TTL of %v was not gone after %v", short.TTL, short.TTL+t.limits.show)
	}
	return nil
}
