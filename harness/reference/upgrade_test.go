package reference

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/reference/sim"
)

// runOnStoredData runs a cluster on the stored data of the release "disks", or on empty disks. It
// returns the invariant violations that an audit for the data of the release "audit" finds.
func runOnStoredData(t *testing.T, disks, audit string) (flaws []harness.Flaw) {
	synctest.Test(t, func(t *testing.T) {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}

		ctx, o := t.Context(), harness.StoreOptions{Partitions: 16, Release: disks}
		fresh, _ := Simulate(sim.Options{}, o)
		o.Release = audit
		store := NewSeededTarget(sim.WriteIDSource(0)).WithOptions(o)
		c, err := fresh()
		must(err)
		must(c.Start(ctx))
		defer func() { must(c.Stop(ctx)) }()

		time.Sleep(2 * time.Second)
		for _, n := range c.Nodes() {
			must(store.Ready(ctx, c, n))
			must(store.Prepare(ctx, c, n))
		}

		time.Sleep(30 * time.Second)
		for _, n := range c.Nodes() {
			found, err := store.Audit(ctx, c, n)
			must(err)
			flaws = append(flaws, found...)
		}
	})
	return flaws
}

func TestUpgradeKeepsTheDataOfEachRelease(t *testing.T) {
	for _, release := range Releases() {
		if flaws := runOnStoredData(t, release, release); len(flaws) > 0 {
			t.Errorf("from %s: %v, want no problems", release, flaws)
		}
	}
}

func TestAuditDetectsDataLostInAnUpgrade(t *testing.T) {
	flaws := runOnStoredData(t, "", "83c09d4")
	for _, fixedServer := range []string{"the whole archive", `key "archived-`, `key "released-`} {
		if !slices.ContainsFunc(flaws, func(f harness.Flaw) bool {
			return strings.Contains(f.What, fixedServer)
		}) {
			t.Errorf("nothing about %s in %v", fixedServer, flaws)
		}
	}
}
