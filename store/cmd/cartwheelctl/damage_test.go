package main

import (
	"fmt"
	"strings"
	"testing"

	"cartwheel/store"
	"cartwheel/store/client"
)

func TestStatusNamesDamageAndItsRemedy(t *testing.T) {
	var out strings.Builder
	err := printDamage(&out, []statusResponse{
		{member: store.Member{ID: "n1"}, status: client.Status{Quarantined: []store.Key{"a", "b\n"}}},
		{member: store.Member{ID: "n2"}, status: client.Status{
			Quarantined: []store.Key{"a"}, DamagedDirs: []string{"data.damaged"},
		}},
		{member: store.Member{ID: "n3"}, status: client.Status{Fenced: true, Fault: "its disk has missed a sweep"}},
	})

	const want = `n2 keeps data.damaged, which may have the only copy of some writes: see 'cartwheelctl salvage --help'
n3 serves nothing, because its disk has missed a sweep.
Decide about its data:
  cartwheelctl keep-data n3      # deleted values may return
  cartwheelctl discard-data n3   # writes that only n3 had are lost
key "a" is quarantined on n1 n2; they cannot restore each other: see 'cartwheelctl accept-loss --help'
key "b\n" is quarantined on n1; if no other owner restores it, see 'cartwheelctl accept-loss --help'
`
	if err != nil || out.String() != want {
		t.Errorf("got %v:\n%s\nwant:\n%s", err, out.String(), want)
	}
}

func TestDamageCommandsRefuseHealthyCluster(t *testing.T) {
	at := startCluster(t)
	for args, want := range map[string]string{
		"salvage n9 data.damaged": `there is no member "n9"`,
		"salvage n2 data.damaged": "none of the node's damaged directories",
		"keep-data n2":            "n2 has no fenced data",
		"discard-data n3":         "n3 has no fenced data",
		`accept-loss "id\x00"`:    `no member has quarantined "id\x00"`,
		"accept-loss cart:1":      `no member has quarantined "cart:1"`,
	} {
		if _, _, err := runCtl(t, append(strings.Fields(args), at...)...); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
}

func TestKeysAreTakenAsStatusShowsThem(t *testing.T) {
	for _, key := range []store.Key{"a", "id\x00\x01", "\xff\n", `"a"`, `a\x00`, "'é'"} {
		shown := fmt.Sprintf("%q", key)
		for _, arg := range []string{shown, shown[1 : len(shown)-1]} {
			if got := literalAndUnquotedKeys(arg); got[0] != store.Key(arg) || got[len(got)-1] != key {
				t.Errorf("%s: got %q, want the argument first and %q last", arg, got, key)
			}
		}
	}
}
