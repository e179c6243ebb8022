package property_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/runner"
	"cartwheel/harness/target"
	"cartwheel/internal/checker/property"
	"cartwheel/workloads/kv"
)

// featureMatrix is the defect matrix of listings and expiry. Its columns are the models of both
// gets and listings, and only the first two claim an order. An invalid run must find the anomaly.
const featureMatrix = `
#                  linearizable quorum quorum+lww eventual lww
scan none                     .    .    .    .    .   -
scan short-pages              .    .    .    .    .   -
scan snapshots                .    .    .    .    .   -
scan lagging-replica          X    X    X    .    .   unlisted-key
scan lagging-index            X    X    X    .    .   unlisted-key
scan descends                 X    X    .    .    .   unordered-listing
scan skips-between-pages      X    X    X    X    X   unlisted-key
scan repeats-between-pages    X    X    X    X    X   listed-twice
scan never-advances           X    X    X    X    X   listed-twice
scan limit-counts-tombstones  X    X    -    -    -   truncated-listing
scan limit-counts-tombstones  -    -    X    X    X   unlisted-key
scan lists-tombstones         X    X    X    X    X   listed-deleted-key
scan passes-prefix            X    X    X    X    X   listed-phantom-key
scan omits-prefix-itself      X    X    X    X    X   unlisted-key
scan ignores-limit            X    X    X    X    X   overfull-page
scan rejects-scans            ?    ?    ?    ?    ?   -
ttl  none                     .    .    .    .    .   -
ttl  rounds-down              .    .    .    .    .   -
ttl  rounds-up                .    .    .    .    .   -
ttl  lagging-replica          X    X    X    .    .   stale-read
ttl  never-expires            X    X    X    X    X   outlived-ttl
ttl  repair-renews            X    X    X    X    X   outlived-ttl
ttl  third-of-ttl             X    X    X    X    X   expired-early
ttl  milliseconds             X    X    X    X    X   expired-early
ttl  keeps-old-ttl            X    X    X    X    .   expired-early
ttl  uncovers                 X    X    X    X    .   uncovered-value
`

// A featureStore is a linearizable store with scans and TTLs, unless it has a defect. It is its own
// client.
type featureStore struct {
	directClient // for Close
	defect       string

	mu   sync.Mutex
	rand *rand.Rand
	logs map[string][]entry
}

type entry struct {
	value       string // empty: a delete
	at, expires time.Time
}

func (f *featureStore) Get(ctx context.Context, key string, _ harness.ReadOptions,
) (harness.Reading, error) {
	return f.Do(ctx, harness.Op{F: harness.Get, Key: key})
}

func (f *featureStore) Put(ctx context.Context, key, value string, _ []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	return f.Do(ctx, harness.Op{F: harness.Put, Key: key, Value: value})
}

func (f *featureStore) Delete(ctx context.Context, key string, _ []byte, o harness.WriteOptions,
) (harness.Reading, error) {
	return f.Put(ctx, key, "", nil, o)
}

func (f *featureStore) Do(_ context.Context, op harness.Op) (r harness.Reading, err error) {
	time.Sleep(5 * time.Millisecond) // virtual time, so that operations overlap
	defer time.Sleep(5 * time.Millisecond)
	f.mu.Lock()
	defer f.mu.Unlock()
	asOf := time.Now()
	if f.defect == "lagging-replica" && f.rand.IntN(3) == 0 ||
		f.defect == "lagging-index" && op.Page != nil {
		asOf = asOf.Add(-3 * s)
	}
	switch {
	case op.Page != nil && f.defect == "rejects-scans":
		err = context.DeadlineExceeded
	case op.Page != nil:
		r.Listing = f.scan(*op.Page, asOf)
	case op.F != harness.Get:
		f.logs[op.Key] = append(f.logs[op.Key], entry{op.Value, time.Now(), f.expiry(op)})
		if f.rand.IntN(30) == 0 {
			err = context.DeadlineExceeded
		}
	case f.value(op.Key, asOf) != "":
		r.Siblings = []harness.Sibling{{Value: f.value(op.Key, asOf)}}
	}
	return r, err
}

func (f *featureStore) expiry(put harness.Op) time.Time {
	if old := f.logs[put.Key]; f.defect == "keeps-old-ttl" && put.TTL == 0 && len(old) > 0 {
		return old[0].expires
	}
	fraction := time.Duration(time.Now().Nanosecond())
	ttl := cmp.Or(put.TTL, 10000*time.Hour)
	return time.Now().Add(cmp.Or(map[string]time.Duration{
		"rounds-down": ttl - fraction, "rounds-up": ttl - fraction + s, "never-expires": time.Hour,
		"third-of-ttl": ttl / 3, "milliseconds": ttl / 1000,
	}[f.defect], ttl))
}

func (f *featureStore) value(key string, asOf time.Time) string {
	for _, e := range slices.Backward(f.logs[key]) {
		switch over := time.Since(e.expires); {
		case e.at.After(asOf):
		case over < 0, f.defect == "repair-renews" && over > 2*s && over < 5*s:
			return e.value
		case f.defect != "uncovers":
			return ""
		}
	}
	return ""
}

// scan uses the first key of the next page as the token, with the time of the first page.
func (f *featureStore) scan(p harness.Page, asOf time.Time) *harness.Listing {
	from, began, _ := strings.Cut(p.After, " ")
	if f.defect == "snapshots" && began != "" {
		asOf, _ = time.Parse(time.RFC3339Nano, began)
	}
	deleted := func(key string) bool { return f.value(key, asOf) == "" && f.defect != "lists-tombstones" }
	filtersLate := f.defect == "short-pages" || f.defect == "limit-counts-tombstones"
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(f.logs)), func(key string) bool {
		passed := map[string]bool{
			"descends": from != "" && key > from, "skips-between-pages": key == from,
			"omits-prefix-itself": key == p.Prefix,
		}[f.defect] || key < from && f.defect != "descends" && f.defect != "never-advances"
		return !strings.HasPrefix(key, p.Prefix) && (f.defect != "passes-prefix" || key < p.Prefix) ||
			passed || deleted(key) && !filtersLate
	})
	if f.defect == "descends" {
		slices.Reverse(keys)
	}
	l := &harness.Listing{Keys: keys}
	if len(keys) > p.Limit && f.defect != "ignores-limit" {
		l.Keys, l.Next = keys[:p.Limit], keys[p.Limit]+" "+asOf.Format(time.RFC3339Nano)
		if f.defect == "repeats-between-pages" {
			l.Next = keys[p.Limit-1]
		}
	}
	l.Keys = slices.DeleteFunc(l.Keys, deleted)
	if f.defect == "limit-counts-tombstones" && len(l.Keys) < p.Limit {
		l.Next = ""
	}
	return l
}

func runFeature(t *testing.T, workload, defect string, terms harness.Terms) harness.Result {
	terms.Can = []string{harness.Get, harness.Put, harness.Delete, harness.Scan, harness.PutTTL}
	w, err := kv.New(workload, terms)
	if err != nil {
		t.Fatal(err)
	}
	store := &featureStore{defect: defect, rand: rand.New(rand.NewPCG(1, 2)), logs: map[string][]entry{}}
	described := target.Store{Name: "fake", Protocol: target.Clients(terms.Abilities,
		func(context.Context, target.Hello) (harness.Client, error) { return store, nil })}
	res, err := runner.Run(t.Context(), runner.Options{
		Seed: 7, Workload: w, Time: 15 * s, ConvergeLimit: 8 * s, Cluster: fake.New(3),
		Target: described.Target(target.Run{Workload: w.Name, Terms: w.Terms}),
	})
	if err != nil {
		t.Fatal(err)
	}
	return res
}

// With -short it runs one cell of each row.
func TestFeatureMatrix(t *testing.T) {
	lines := strings.Split(strings.TrimSpace(featureMatrix), "\n")
	models := strings.Fields(lines[0])[1:]
	for n, line := range lines[1:] {
		row := strings.Fields(line)
		for i, model := range models {
			if row[2+i] == "-" || testing.Short() && n%len(models) != i {
				continue
			}
			t.Run(fmt.Sprintf("%s/%s/%s", row[0], row[1], model), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					p := harness.Promise(model)
					res := runFeature(t, row[0], row[1],
						harness.Terms{Promise: p, Listings: harness.Listings{Promise: p, Ordered: i < 2}})
					t.Log(strings.Join(res.Reasons, "\n"))
					if res.Verdict != marks[row[2+i]] ||
						res.Verdict == harness.Invalid && !slices.Contains(kindsOf(res), row[len(row)-1]) {
						t.Errorf("got %s with %v", res.Verdict, kindsOf(res))
					}
				})
			})
		}
	}
}

func TestExpiryAllowsForAsMuchSkewAsWasInjected(t *testing.T) {
	const put = "fault f1 inject clock jump nodes=n1; 0 put x a ok; 1 get x ok sees=a; "
	for _, reads := range []string{
		"1 get x ok at=6s; 1 get x ok at=30s", "1 get x ok sees=a at=14s",
	} {
		for offset, want := range map[time.Duration]string{2 * s: "X", -2 * s: "X", 4 * s: ".", -4 * s: "."} {
			h := historyOf(t, put+reads)
			for i, op := range h {
				if op.Fault != nil {
					op.Fault.Skew = &harness.Skew{Offset: offset}
				} else if op.F == harness.Put {
					h[i].TTL = 10 * s
				}
			}
			f := property.Expiry{Model: harness.Quorum, Granularity: s}.Checker().Check(t.Context(), h)
			if f.Verdict != marks[want] {
				t.Errorf("%s, offset %v: got %s: %s", reads, offset, f.Verdict, f.Summary)
			}
		}
	}
}
