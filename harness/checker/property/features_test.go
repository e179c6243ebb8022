package property_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/dev/noisetest"
	"cartwheel/harness/engine"
	"cartwheel/harness/history/timeline"
	"cartwheel/harness/runner"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/internal/testmark"
	"cartwheel/workloads/kv"
)

// featureMatrix is the defect matrix of listings and expiry. Its columns are the models of both
// gets and listings, and only the first two claim an order. Under session, listings are eventual. An
// invalid run must find the anomaly, and an unknown one must say the text. A store may have several
// traits, and those that begin with "may-" are claims.
const featureMatrix = `
#                       linearizable quorum quorum+lww eventual lww session
scan none                          .    .    .    .    .    .   -
scan short-pages                   .    .    .    .    .    -   -
scan snapshots                     .    .    .    .    .    -   -
scan cursor                        .    .    .    .    .    -   -
scan examines-others               .    .    .    .    .    -   -
scan cursor,examines-others        .    .    .    .    .    -   -
scan caps-limit                    -    -    -    ?    -    -   less other data
scan repeats,may-repeat            .    .    .    .    .    -   -
scan ignores-limit,may-exceed      .    .    .    .    .    -   -
scan timeouts                      .    .    .    .    .    -   -
scan lagging-replica               X    X    X    .    .    -   unlisted-key
scan lagging-index                 X    X    X    .    .    -   unlisted-key
scan descends                      X    X    .    .    .    -   unordered-listing
scan descends,repeats,may-repeat   X    X    -    -    -    -   unordered-listing
scan skips-between-pages           X    X    X    X    X    -   unlisted-key
scan skips-between-pages,timeouts  X    X    X    X    X    -   unlisted-key
scan repeats                       X    X    X    X    X    -   listed-twice
scan row-per-put                   X    X    X    X    X    -   listed-twice
scan never-advances                X    -    -    X    -    -   listed-twice
scan never-advances,may-repeat     -    -    -    ?    -    -   did not end
scan limit-counts-tombstones       X    X    -    -    -    -   truncated-listing
scan limit-counts-tombstones       -    -    X    X    X    -   unlisted-key
scan lists-tombstones              X    X    X    X    X    -   listed-deleted-key
scan lists-tombstones,timeouts     X    X    X    X    X    -   listed-deleted-key
scan timeout-skips-index           X    X    X    X    X    -   listed-deleted-key
scan passes-prefix                 X    X    X    X    X    -   listed-phantom-key
scan omits-prefix-itself           X    X    X    X    X    -   unlisted-key
scan ignores-limit                 X    X    X    X    X    -   overfull-page
scan ignores-limit,may-repeat      X    X    X    X    X    -   overfull-page
scan rejects-scans                 ?    ?    ?    ?    ?    -   no scan
ttl  none                          .    .    .    .    .    .   -
ttl  rounds-down                   .    .    .    .    .    .   -
ttl  rounds-up                     .    .    .    .    .    .   -
ttl  timeouts                      .    .    .    .    .    .   -
ttl  repeats,ignores-limit         .    .    .    .    .    .   -
ttl  lists-expired,may-show-expired .   .    .    .    .    .   -
ttl  lagging-index                 X    X    X    .    .    .   unlisted-key
ttl  lagging-replica               X    X    X    .    .    -   stale-read
ttl  lagging-replica               -    -    -    -    -    X   own-write-unread
ttl  never-expires                 X    X    X    X    X    X   outlived-ttl
ttl  timeout-never-expires         X    X    X    X    X    X   outlived-ttl
ttl  repair-renews                 X    X    X    X    X    X   outlived-ttl
ttl  third-of-ttl                  X    X    X    X    X    X   expired-early
ttl  milliseconds                  X    X    X    X    X    X   expired-early
ttl  keeps-old-ttl                 X    X    X    X    .    X   expired-early
ttl  delete-keeps-timer            X    X    X    X    .    X   expired-early
ttl  delete-keeps-timer,timeouts   X    -    -    -    -    -   expired-early
ttl  ignores-deletes               X    X    .    X    .    X   resurrected
ttl  uncovers                      X    X    X    X    .    X   uncovered-value
ttl  diverges                      -    -    -    -    X    -   divergent
ttl  lists-expired                 X    X    X    X    X    X   listed-expired-key
ttl  lists-tombstones,may-show-expired X X   X    X    X    X   listed-deleted-key
ttl  minimum-ttl                   ?    ?    ?    ?    ?    ?   10 s or more
`

// unminimizedChecker spares a checker the search for small counterexamples, which takes most of a
// run.
type unminimizedChecker struct{ harness.Checker }

func (unminimizedChecker) ExplainsMinimally() {}

func runFeature(
	t *testing.T, workload string, store *featureStore, model harness.ConsistencyModel, ordered bool,
) harness.Result {
	terms := harness.Terms{Model: model, Listings: harness.Listings{
		Model: model, Ordered: ordered, Repeats: store.has("may-repeat"),
		ExceedsLimit: store.has("may-exceed"), ShowsExpired: store.has("may-show-expired"),
	}}
	if model == harness.SessionOrder {
		terms.Listings.Model = harness.EventuallyOne
	}

	terms.Can = []string{harness.Get, harness.Put, harness.Delete, harness.Scan, harness.PutTTL}
	w, err := kv.New(workload, terms)
	if err != nil {
		t.Fatal(err)
	}

	for i, c := range w.Checkers {
		if _, briefed := c.(harness.PlanAware); !briefed {
			w.Checkers[i] = unminimizedChecker{c}
		}
	}

	described := thirdparty.Store{Name: "fake", Protocol: thirdparty.NewDriverProtocol(terms.Abilities,
		func(_ context.Context, h thirdparty.Hello) (harness.Client, error) {
			return featureClient{featureStore: store, node: h.Node}, nil
		})}

	res, err := noisetest.Run(t, runner.Options{
		Seed: 7, Workload: w, Time: 15 * s, ConvergeLimit: 8 * s, Cluster: fake.New(3),
		Target: described.Connect(engine.Session{Workload: w.Name, Terms: w.Terms}),
	})
	if err != nil {
		t.Fatal(err)
	}
	return res
}

// Without -all-cases, it runs one cell of each row.
func TestFeatureMatrix(t *testing.T) {
	testmark.Slow(t)
	lines := strings.Split(strings.TrimSpace(featureMatrix), "\n")
	models := strings.Fields(lines[0])[1:]
	for n, line := range lines[1:] {
		row := strings.Fields(line)
		cells, finds := row[2:2+len(models)], strings.Join(row[2+len(models):], " ")
		for step := range models {
			i := (n + step) % len(models)
			if cells[i] == "-" {
				continue
			}

			t.Run(fmt.Sprintf("%s/%s/%s", row[0], row[1], models[i]), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					res := runFeature(t, row[0], newFeatureStore(row[1]), harness.ConsistencyModel(models[i]), i < 2)
					said := strings.Join(res.Reasons, "\n")
					if res.Verdict != marks[cells[i]] ||
						res.Verdict == harness.Invalid && !slices.Contains(kindsOf(res), finds) ||
						res.Verdict == harness.Unknown && !strings.Contains(said, finds) {
						t.Errorf("got %s with %v, want %s with %q:\n%s",
							res.Verdict, kindsOf(res), marks[cells[i]], finds, said)
					}
				})
			})

			if !*allCases {
				break
			}
		}
	}
}

func TestExpiryAllowsForAsMuchSkewAsWasInjected(t *testing.T) {
	const put = "fault f1 inject clock jump nodes=n1; 0 put x a ok; 1 get x ok sees=a; "
	for _, reads := range []string{"1 get x ok at=6s; 1 get x ok at=30s", "1 get x ok sees=a at=14s"} {
		for offset, want := range map[time.Duration]string{2 * s: "X", -2 * s: "X", 4 * s: ".", -4 * s: "."} {
			h := historyOf(t, put+reads)
			for i, op := range h {
				if op.Fault != nil {
					op.Fault.Skew = &harness.Skew{Offset: offset}
				} else if op.F == harness.Put {
					h[i].TTL = 10 * s
				}
			}
			terms := harness.Terms{Model: harness.Quorum, TTLGranularity: s}
			f := property.ExpiryOf(terms).Checker().Check(t.Context(), h)
			if f.Verdict != marks[want] {
				t.Errorf("%s, offset %v: got %s: %s; want %s", reads, offset, f.Verdict, f.Summary, marks[want])
			}
		}
	}
}

// A script may set clocks to any time while it runs, here from 5 s to 6 s. The TTL is 10 s.
func TestScriptExemptsOnlyTheValuesThatItCanHaveAffected(t *testing.T) {
	for _, c := range []struct {
		name       string
		put, read  time.Duration
		shown      bool
		claim      string
		want       harness.ClaimOutcome
		wantExempt int
	}{
		{"gone before it", 1 * s, 4 * s, false, "no early expiry", harness.ClaimViolated, 0},
		{"gone after it", 1 * s, 8 * s, false, "no early expiry", harness.ClaimNotChecked, 1},
		{"written after it", 7 * s, 9 * s, false, "no early expiry", harness.ClaimViolated, 0},
		{"it had no effect", 1 * s, 8 * s, true, "no early expiry", harness.ClaimHeld, 0},
		{"outlives it", 1 * s, 20 * s, true, "no late expiry", harness.ClaimViolated, 0},
		{"written under it", 5500 * time.Millisecond, 20 * s, true, "no late expiry", harness.ClaimNotChecked, 1},
	} {
		h := historyOf(t, "0 put x a ok; 1 get x ok sees=a; 1 get x ok")
		for i, at := range []time.Duration{c.put, c.put, c.put + 1, c.put + 1, c.read, c.read} {
			h[i].Time = at
		}

		h[0].TTL = 10 * s
		if c.shown {
			h[5].Siblings = h[3].Siblings
		}

		script := harness.Op{
			Process: harness.NemesisProcess, Fault: &harness.Fault{ID: "f1", Kind: "script"},
			Kind: harness.OK, Time: 5 * s,
		}

		healed := script
		healed.Action, healed.Time = timeline.Heal, 6*s
		terms := harness.Terms{Model: harness.Quorum}
		f := property.ExpiryOf(terms).Checker().Check(t.Context(), append(h, script, healed))
		got := f.Claims[slices.IndexFunc(f.Claims, func(r harness.ClaimResult) bool { return r.Name == c.claim })]
		if got.Outcome != c.want || len(got.Exempt) != c.wantExempt ||
			(f.Verdict == harness.Invalid) != (c.want == harness.ClaimViolated) {
			t.Errorf("%s: got %s, %+v; want %s with %d exemptions", c.name, f.Verdict, got, c.want, c.wantExempt)
		}
	}
}

func TestExpiryNamesOnlyThePropertiesThatItChecks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		res := runFeature(t, "ttl", newFeatureStore("none"), harness.Linearizable, true)
		for _, f := range res.Findings {
			if slices.Contains(f.Properties, string(property.Linearizability)) {
				t.Errorf("%s claims linearizability", f.Checker)
			}
		}
		for _, name := range []string{"no early expiry", "no late expiry", "no stale reads", "no stale listings"} {
			if !slices.ContainsFunc(res.Claims, func(c harness.ClaimResult) bool {
				return c.Name == name && c.Outcome == harness.ClaimHeld && c.Checked > 20
			}) {
				t.Errorf("%s has not held: %+v", name, res.Claims)
			}
		}
	})
}

func TestValuesThatAreLostTogetherHaveNotExpiredEarly(t *testing.T) {
	const (
		written = "0 put x a ok; 0 put y b ok; 1 get x ok sees=a; 1 get y ok sees=b; "
		kill    = "fault f1 inject kill all nodes=n1; fault f1 heal; "
		pause   = "fault f1 inject pause all nodes=n1; fault f1 heal; "
		gone    = "1 get x ok; 1 get y ok"
	)
	for script, want := range map[string]string{
		written + kill + gone:  "map[lost-write:2]",
		written + gone:         "map[expired-early:2]",
		written + pause + gone: "map[expired-early:2]",
		written + kill + "1 get x ok; 1 get y ok sees=b": "map[expired-early:1]",
		written + "1 get x ok; " + kill + gone:           "map[expired-early:2]",
		written + kill + "1 get x ok sees=a; " + gone:    "map[expired-early:2]",
	} {
		h := historyOf(t, script)
		for i := range h {
			if h[i].F == harness.Put {
				h[i].TTL = time.Hour
			}
		}

		f := property.ExpiryOf(harness.Terms{Model: harness.Quorum}).Checker().Check(t.Context(), h)
		if got := fmt.Sprint(f.Counts); got != want || f.Verdict != harness.Invalid {
			t.Fatalf("%s: got %s with %s, want invalid with %s", script, f.Verdict, got, want)
		}
		if a := f.Anomalies[0]; a.Kind != property.ExpiredEarly && !slices.Contains(a.Aliases, property.ExpiredEarly) {
			t.Errorf("%s: got the aliases %q, want the kind that earlier releases reported", script, a.Aliases)
		}
	}
}
