package compat

import (
	"fmt"
	"path/filepath"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/target"
)

// These tests use testdata/record/claims/zones.yaml, which every nights.tar.gz has.

func TestClaimsAboutZonesAndFieldsKeepTheirMeaning(t *testing.T) {
	eachRelease(t, "nights.tar.gz", func(t *testing.T, path string) {
		s, err := target.Named(filepath.Join(unpack(t, path), "zones.yaml"))
		if err != nil {
			t.Fatal(err)
		}
		c, err := s.Claims(nil)
		o := s.Pods.Options(engine.Session{Terms: harness.Terms{Zones: harness.Zones{"a", "b"}}})
		got := fmt.Sprintln(err, c.Zones, c.Replication.Zones, c.Replication.WPerZone, c.LocalQuorum,
			c.Availability, c.MergesFields,
			o.Command("n2", map[harness.NodeID]string{"n1": "", "n2": "", "n3": ""}))
		if want := "<nil> a b 2 1 true away=zone true [shop b 2 n1=a,n2=b,n3=a]\n"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

// The load must be long enough to delete a field and write it again, also on a busy machine.
const testFields = "test STORE --target ./zones.yaml --seed 7 --workload fields --time 8s"

func TestFieldsOfAClientWork(t *testing.T) {
	eachShopIn(t, "nights.tar.gz", nil, func(s shop) { s.expect(testFields, 0) })
}

func TestFieldsOfAClientShowLostWrites(t *testing.T) {
	eachShopIn(t, "nights.tar.gz", []string{"replaces-rows"}, func(s shop) { s.expect(testFields, 1) })
}
