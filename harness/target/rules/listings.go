package rules

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/internal/ctxtime"
)

// probeNewScanPrefix returns a new key that no other begins with, after a first scan has worked.
func (t *clientTester) probeNewScanPrefix(ctx context.Context) (stem string, err error) {
	stem = t.newKey() + "-"
	_, err = t.tryOptionalFunction(ctx, harness.Op{F: harness.Scan, Page: &harness.Page{Prefix: stem, Limit: 1}})
	return stem, err
}

func checkScan(ctx context.Context, t *clientTester) error {
	stem, err := t.probeNewScanPrefix(ctx)
	if err != nil {
		return err
	}
	var keys []string
	for _, ending := range []string{"a", "m", "m1", "m10", "m2", "m3", "z"} {
		keys = append(keys, stem+ending)
	}
	if err := t.putIndexAsValue(ctx, keys); err != nil {
		return err
	}
	return t.awaitListing(ctx, harness.Page{Prefix: stem + "m", Limit: 2}, keys)
}

// checkScanOfSpecialKeys lists both keys of each form that runs use, together and as prefixes.
// Pages have one key, since tokens may contain keys. It leaves out keys that gets confuse.
func checkScanOfSpecialKeys(ctx context.Context, t *clientTester) error {
	if _, err := t.probeNewScanPrefix(ctx); err != nil {
		return err
	}

	var unused []string
	for name, endings := range thirdparty.UnusualKeyForms() {
		stem := t.newKey() + "-"
		keys := []string{stem + endings[0], stem + endings[1]}
		err := t.putIndexAsValue(ctx, keys)
		for i := 0; i < len(keys) && err == nil; i++ {
			_, err = t.awaitValues(ctx, keys[i], fmt.Sprint(i))
			if _, failed := errors.AsType[failedOpError](err); failed {
				if err := t.explainFailedReadBack(changedKey, err); err != nil {
					return wrapWithExampleName(name, err)
				}
			}
		}
		if err != nil {
			unused = append(unused, name)
			continue
		}
		for _, prefix := range append([]string{stem}, keys...) {
			first := harness.Page{Prefix: prefix, Limit: 1}
			if err := t.awaitListing(ctx, first, keys); err != nil {
				return wrapWithExampleName(name, err)
			}
		}
	}

	if len(unused) > 0 {
		return skipError(
			"the store refused or changed " + strings.Join(unused, "; ") + ". All others were listed unchanged")
	}
	return nil
}

// putIndexAsValue gives each new key its position as the value.
func (t *clientTester) putIndexAsValue(ctx context.Context, keys []string) error {
	t.keys = append(t.keys, keys...)
	for i, key := range keys {
		if err := t.put(ctx, key, fmt.Sprint(i), nil); err != nil {
			return err
		}
	}
	return nil
}

// awaitListing waits until a listing shows exactly those of the keys that have its prefix.
func (t *clientTester) awaitListing(ctx context.Context, first harness.Page, keys []string) error {
	want := slices.DeleteFunc(slices.Sorted(slices.Values(keys)), func(key string) bool {
		return !strings.HasPrefix(key, first.Prefix)
	})
	for began := time.Now(); ; ctxtime.Sleep(ctx, 100*time.Millisecond) {
		got, err := t.listAllPages(ctx, first)
		if err != nil {
			return err
		}

		distinct := slices.Compact(slices.Clone(got))
		if !slices.Equal(distinct, want) && time.Since(began) <= t.limits.writeVisible {
			continue
		}

		for _, anomaly := range listingAnomalies(distinct, want) {
			if err := t.excuseIfKnown(anomaly,
				violationf(`answer with the whole "keys" that begin with "key", and with "next" unless the page is `+
					"the last", "a scan of %q with a limit of %d showed %s, want %s",
					first.Prefix, first.Limit, formatValues(got), formatValues(want))); err != nil {
				return err
			}
		}

		if len(distinct) == len(got) || t.claims.Listings.Repeats {
			return nil
		}
		return t.excuseIfKnown(property.ListedTwice, violationf(`continue after the last key of the page before. `+
			listingAdvice("repeats"), "a scan of %q showed a key twice: %s", first.Prefix, formatValues(got)))
	}
}

// listingAnomalies returns the kinds of anomalies in a listing. Both lists are sorted.
func listingAnomalies(got, want []string) (kinds []string) {
	expected := slices.DeleteFunc(slices.Clone(got), func(key string) bool {
		return !slices.Contains(want, key)
	})
	if len(expected) < len(got) {
		kinds = append(kinds, property.ListedPhantom)
	}

	switch n := len(expected); {
	case n == len(want):
	case n > 0 && slices.Equal(expected, want[:n]):
		kinds = append(kinds, property.TruncatedListing)
	default:
		kinds = append(kinds, property.UnlistedKey)
	}
	return kinds
}

func listingAdvice(field string) string {
	return fmt.Sprintf("If the store does this by design, pass --listings %s, and state "+
		"`listings: {%[1]s: true}` in the target file", field)
}

// listAllPages returns the keys of all pages, sorted.
func (t *clientTester) listAllPages(ctx context.Context, first harness.Page) (keys []string, err error) {
	pager := property.Pager{Page: first}
	deadline := time.Now().Add(t.limits.answer * 4)
	pages := 0
	for more := true; more && time.Now().Before(deadline); pages++ {
		got, err := t.expectSuccess(ctx, harness.Op{F: harness.Scan, Page: &pager.Page})
		if err != nil || got.Listing == nil {
			slices.Sort(keys)
			return keys, err
		}
		if n := len(got.Listing.Keys); n > pager.Page.Limit && !t.claims.Listings.ExceedsLimit {
			if err := t.excuseIfKnown(property.OverfullPage, violationf(
				`pass "limit" to the store. `+listingAdvice("exceeds-limit"),
				"a page has %d keys, and its limit was %d",
				n,
				pager.Page.Limit,
			)); err != nil {
				return nil, err
			}
		}
		keys = append(keys, got.Listing.Keys...)
		more = pager.Advance(harness.Op{Kind: harness.OK, Listing: got.Listing})
	}

	switch {
	case pager.Page.After == "":
		slices.Sort(keys)
		return keys, nil
	case pager.IsStuck():
		return nil, violationf(`continue at "after", and leave out "next" on the last page`,
			"the pages of a scan do not end")
	}
	return nil, skipError(fmt.Sprintf("a scan was still advancing after %d pages. If the store "+
		"examines all its keys for a prefix, test it with less other data", pages))
}
