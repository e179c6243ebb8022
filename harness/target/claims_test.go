package target

import (
	"fmt"
	"strings"
	"testing"

	"cartwheel/harness/target/thirdparty"
)

func TestClaimsFollowSettings(t *testing.T) {
	s, err := Named("cassandra")
	if err != nil || s.Model != "linearizable" {
		t.Fatalf("got %q, %v; want linearizable", s.Model, err)
	}

	for level, want := range map[string]string{
		"serial": "linearizable 2 quorum", "quorum": "quorum 2 quorum", "all": "quorum 3 quorum",
		"one": "eventual 1 eventual",
	} {
		settings := thirdparty.DefaultSettings(s.Settings)
		settings["level"] = level
		c, err := s.Claims(settings)
		if got := fmt.Sprintf("%s %d %s", c.Model, c.Replication.W, c.Listings.Model); got != want {
			t.Errorf("level %s: got %q, %v; want %q", level, got, err, want)
		}
	}
}

func TestInvalidClaimsAreRefused(t *testing.T) {
	for claim, want := range map[string]string{
		"replication: {n: 2, w: 3}":                     "replication.w: 3 is more than",
		"replication: {n: 2, zones: 3}":                 "replication.zones: write from 2",
		"replication: {w-per-zone: 2}":                  "replication.w-per-zone: also state w",
		"zones: [a, b=c]":                               "zones: \"b=c\"",
		"replication: {n: -1}":                          "replication.n: \"-1\": want 1",
		"replication: {converges: soon}":                "replication.converges: \"soon\": write true",
		"promises: quorum\nreplication: {sloppy: true}": "promises: sloppy quorums",
		"promises: '{{.Settings.level}}'":               "promises: ",
		"listings: {promises: fresh}":                   "listings.promises: unknown",
		"ttl-granularity: -1s":                          "ttl-granularity: \"-1s\": want a duration",
	} {
		_, err := parseTargetFile("f", t.TempDir(), "", []byte("name: a\nport: 1\nclient: c\n"+claim))
		if err == nil || !strings.Contains(err.Error(), "line 4: "+want) {
			t.Errorf("%s: got %v, want %q", claim, err, want)
		}
	}
}
