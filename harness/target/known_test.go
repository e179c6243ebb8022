package target

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness/target/thirdparty"
)

func TestKnownFailuresFollowSettings(t *testing.T) {
	s, err := Named("cassandra")
	if err != nil {
		t.Fatal(err)
	}

	for setting, want := range map[string]string{
		"level=serial": "[]", "level=quorum": "[clock]", "commitlog=periodic": "[power]",
	} {
		settings := thirdparty.DefaultSettings(s.Settings)
		name, value, _ := strings.Cut(setting, "=")
		settings[name] = value
		k, err := s.Known(settings)
		if got := fmt.Sprint(slices.Sorted(maps.Keys(k.Faults))); err != nil || got != want {
			t.Errorf("%s: got %s, %v; want %s", setting, got, err, want)
		}
	}
}

func TestStockNodesAreNotHeldToTheDurabilityOfARecipe(t *testing.T) {
	for name, set := range map[string]map[string]string{
		"cassandra": nil, "redis": nil, "riak": nil, "tarantool": nil,
		"scylladb": {"level": "quorum"}, "alternator": {"isolation": "unsafe_rmw"},
	} {
		s := builtinStore(t, name).Attached()
		settings := thirdparty.DefaultSettings(s.Settings)
		maps.Copy(settings, set)
		k, err := s.Known(settings)
		if _, known := k.Faults["power"]; err != nil || !known {
			t.Errorf("%s: got %v, %v; want power among them", name, k.Faults, err)
		}
	}
}

func TestInvalidKnownFailuresAreRefused(t *testing.T) {
	for entry, want := range map[string]string{
		"{fault: clock}":                         `add a "reason"`,
		"{reason: r}":                            "an entry has either",
		"{failure: lost-write, reason: r}":       "is not a name",
		"{fault: '{{.Settings.no}}', reason: r}": `"no"`,
	} {
		_, err := parseTargetFile("f", t.TempDir(), "", []byte("name: a\nport: 1\nclient: c\nknown: ["+entry+"]"))
		if got := fmt.Sprint(err); !strings.Contains(got, "line 4: known: entry 1: ") || !strings.Contains(got, want) {
			t.Errorf("%s: got %v, want %q", entry, err, want)
		}
	}
}

func TestOnlyPlainWritesOfScyllaDBNeedClocksThatAgree(t *testing.T) {
	for _, c := range []struct {
		store, setting, value string
		want                  bool
	}{
		{"scylladb", "level", "serial", false},
		{"scylladb", "level", "quorum", true},
		{"alternator", "isolation", "always", false},
		{"alternator", "isolation", "only_rmw_uses_lwt", true},
	} {
		s := builtinStore(t, c.store)
		settings := thirdparty.DefaultSettings(s.Settings)
		settings[c.setting] = c.value
		k, err := s.Known(settings)
		if _, got := k.Faults["clock"]; err != nil || got != c.want {
			t.Errorf("%+v: got %v, %v; want clock listed: %t", c, k.Faults, err, c.want)
		}
	}
}
