package target

import (
	"path/filepath"
	"testing"

	"cartwheel/harness/target/thirdparty"
)

func TestExampleTargetFilesStateTheirGuarantees(t *testing.T) {
	want := map[string][2]string{ // the model and the availability
		"raft.yaml":            {"linearizable", "majority"},
		"grpc.yaml":            {"siblings", ""},
		"quorum.yaml":          {"quorum", "away=1"},
		"vector-clocks.yaml":   {"quorum+siblings", "away=1"},
		"last-write-wins.yaml": {"lww", "live"},
		"zones.yaml":           {"quorum", "away=zone"},
	}

	files, err := filepath.Glob("../../docs/examples/targets/*")
	if err != nil || len(files) != len(want) {
		t.Fatalf("found the files %v, want %d: %v", files, len(want), err)
	}

	for _, file := range files {
		s, err := Named(file)
		if err != nil {
			t.Fatal(err)
		}
		claims, err := s.Claims(thirdparty.DefaultSettings(s.Settings))
		got, name := [2]string{string(s.Model), claims.Availability}, filepath.Base(file)
		if err != nil || got != want[name] {
			t.Errorf("%s states %v, want %v: %v", name, got, want[name], err)
		}
	}
}
