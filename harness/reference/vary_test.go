package reference

import (
	"reflect"
	"testing"

	"cartwheel/harness"
)

// Each setting that randomizeStoreOptions changes must differ from its default in some seeds, but
// not in all.
func TestSeedsVaryEverySetting(t *testing.T) {
	const seeds = 200
	set := map[string]int{}
	for seed := range uint64(seeds) {
		o := randomizeStoreOptions(seed, harness.StoreOptions{})
		if again := randomizeStoreOptions(seed, harness.StoreOptions{}); again != o {
			t.Fatalf("seed %d: %+v, then %+v; want the same options", seed, o, again)
		}
		v := reflect.ValueOf(o)
		for i := range v.NumField() {
			if !v.Field(i).IsZero() {
				set[v.Type().Field(i).Name]++
			}
		}
	}

	for _, name := range []string{
		"MemtableBytes", "CacheBytes", "CheckInterval", "HintBytes", "HintRate", "Partitions",
		"Routed", "Hedged", "FlushAfter", "BatchKeys", "Admission", "TombstoneInterval",
		"TombstoneGrace", "Bucket", "Durability", "TransferRate", "Upgrading", "Release",
		"RequestsMax", "R", "W", "GrowsFromOneNode", "BatchBytes",
	} {
		least := seeds / 8
		if name == "GrowsFromOneNode" { // rarer, because it excludes Release
			least = seeds / 12
		}
		if n := set[name]; n < least || n > seeds*3/4 {
			t.Errorf("%s is set in %d of %d seeds", name, n, seeds)
		}
		delete(set, name)
	}

	if len(set) > 0 {
		t.Errorf("these change what the store promises: %v", set)
	}
}

func TestVaryKeepsExplicitSettings(t *testing.T) {
	want := harness.StoreOptions{
		MemtableBytes: 1 << 20, CacheBytes: 1 << 20, CheckInterval: 1, HintBytes: 1, HintRate: 1,
		Partitions: 1, Routed: true, Hedged: true, FlushAfter: 1, BatchKeys: 1, Admission: 1,
		TombstoneGrace: 1, Bucket: "n=1", Durability: "all", TransferRate: 1, Upgrading: true,
		RequestsMax: 1, R: 1, W: 1, GrowsFromOneNode: true, BatchBytes: 1,
	}
	for seed := range uint64(20) {
		if got := randomizeStoreOptions(seed, want); got != want {
			t.Fatalf("seed %d: %+v, want %+v", seed, got, want)
		}
	}
}

func TestVaryDoesNotLimitHintsWithoutAntiEntropy(t *testing.T) {
	for seed := range uint64(50) {
		if o := randomizeStoreOptions(seed, harness.StoreOptions{NoAntiEntropy: true}); o.HintBytes > 0 {
			t.Fatalf("seed %d: %+v, want no limit on hints", seed, o)
		}
	}
}

func TestRandomRatesScaleWithTheLoad(t *testing.T) {
	drawn := harness.StoreOptions{HintRate: 100, TransferRate: 200}
	if got := scaleHintAndTransferRates(drawn, harness.StoreOptions{}, 450); got != drawn {
		t.Errorf("in a usual run: %+v; want it unchanged", got)
	}
	got := scaleHintAndTransferRates(drawn, harness.StoreOptions{HintRate: 100}, 15_000)
	if want := (harness.StoreOptions{HintRate: 100, TransferRate: 3000}); got != want {
		t.Errorf("in a heavy run: %+v, want %+v", got, want)
	}
}
