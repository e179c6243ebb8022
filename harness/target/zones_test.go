package target

import (
	"fmt"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/target/thirdparty"
)

func TestTemplatesKnowTheZones(t *testing.T) {
	members := map[harness.NodeID]string{"n1": "x:1", "n2": "y:1", "n5": "z:1"}
	const text = `{{.Zone}} of {{.Zones}}: {{list "NODE=ZONE"}}`
	for want, zones := range map[string]harness.Zones{
		"b of 2: n1=a,n2=b,n5=b":         {"a", "b", "a"},
		" of 0: n1=ZONE,n2=ZONE,n5=ZONE": nil,
	} {
		settings := thirdparty.TemplateSettings(harness.Terms{Zones: zones})
		if got, err := joiningTemplateData("n5", members, settings).render(text); got != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
}

func TestCassandraPromisesLessAtLocalLevelsInSeveralDatacenters(t *testing.T) {
	store, err := Named("cassandra")
	if err != nil {
		t.Fatal(err)
	}

	two := harness.Zones{"a", "b"}
	for _, c := range []struct {
		level, datacenters string
		zones              harness.Zones
		want               string // model, listings, local quorum, N, zones, W in each, availability
	}{
		{"local_quorum", "zones", nil, "quorum quorum false 3 0 0 majority,away=1"},
		{"local_quorum", "unknown", nil, "eventual eventual true 3 0 0 majority,away=1"},
		{"local_quorum", "zones", two, "eventual eventual true 6 2 0 away=1,away=zone"},
		{"local_serial", "zones", two, "lww eventual false 6 2 0 away=1,away=zone"},
		{"each_quorum", "zones", two, "quorum quorum false 6 2 2 majority,away=1"},
		{"serial", "unknown", two, "linearizable quorum false 6 2 0 majority,away=1"},
	} {
		settings := thirdparty.DefaultSettings(store.Settings)
		settings["level"] = c.level
		settings["datacenters"] = c.datacenters
		got, err := store.Claims(thirdparty.TemplateSettings(harness.Terms{Settings: settings, Zones: c.zones}))
		r := got.Replication
		if text := fmt.Sprintf("%s %s %t %d %d %d %s", got.Model, got.Listings.Model, got.LocalQuorum,
			r.N, r.Zones, r.WPerZone, got.Availability); text != c.want || err != nil {
			t.Errorf("%+v: got %s, %v; want %s", c, text, err, c.want)
		}
	}
}

func TestZonesThatCouldBeMisreadAreRefusedWithTheirLine(t *testing.T) {
	const spaced, counted = `line 4: zones: "US East": a zone's name`, `line 4: zones: "2": list the`
	for zones, want := range map[string]string{
		"[US East, EU West]":            spaced,
		"[US East]":                     spaced,
		"US East, EU West":              spaced,
		"['a,b', c]":                    `line 4: zones: "a,b"`,
		"[a, '']":                       `line 4: zones: ""`,
		"2":                             counted,
		"[2]":                           counted,
		"[1, 2]":                        "<1 2>",
		"a, b":                          "<a b>",
		"a b":                           "<a b>",
		`'{{if eq "x" "x"}}a b{{end}}'`: "<a b>",
	} {
		s, err := parseTargetFile("f", t.TempDir(), "", []byte("name: a\nport: 1\nclient: c\nzones: "+zones))
		got := fmt.Sprint(err)
		if err == nil {
			claims, _ := s.Claims(nil)
			got = "<" + claims.Zones + ">"
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", zones, got, want)
		}
	}
}
