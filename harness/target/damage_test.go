package target

import (
	"reflect"
	"strings"
	"testing"

	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/engine"
)

func TestDamageFieldIsParsedAndValidated(t *testing.T) {
	read := func(field string) (Store, error) {
		return parseTargetFile("shop.yaml", ".", "", []byte(whole+"damage: "+field+"\n"))
	}
	s, err := read(`{files: ["*.log", wal/*], nodes: 2, survives: [rollback, empty]}`)
	want := docker.Damage{Files: []string{"*.log", "wal/*"}, Nodes: 2, Survives: []string{"rollback", "wipe"}}
	if err != nil || !reflect.DeepEqual(s.Damage, want) ||
		!reflect.DeepEqual(s.Pods.Options(engine.Session{}).Damage, want) {
		t.Errorf("got %+v, %v; want %+v", s.Damage, err, want)
	}

	for field, want := range map[string]string{
		`{files: [/data/wal]}`: "damage.files[0]: \"/data/wal\": want a pattern within",
		`{files: [a, ../b]}`:   "damage.files[1]",
		`{files: ["[a"]}`:      "syntax error in pattern",
		`{files: [""]}`:        "damage.files[0]",
		`{nodes: -1}`:          "damage.nodes",
		`{survives: [fire]}`:   `"fire": want rollback or wipe`,
		`{file: [a]}`:          "file",
	} {
		if _, err := read(field); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", field, err, want)
		}
	}
}
