package mutants

//cartwheel:test slow

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartwheel/harness/lab/mutation"
	"cartwheel/harness/search/campaign"
)

func TestResumeReadsACheckpointOrTheMatrixOfAnEarlierRelease(t *testing.T) {
	s := CatalogueCampaign{Cluster: "sim", Time: time.Second, ResultsDir: t.TempDir()}
	put := func(name string, data []byte) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(s.ResultsDir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	put(matrixFile, []byte(`{"source":"abc","world":"sim","time":1000000000,"mutants":[{}]}`))
	x, err := s.loadCheckpoint("abc")
	if err != nil || len(x.Mutants) != 1 {
		t.Fatalf("got %+v, %v; want one mutant", x, err)
	}

	x.Mutants = append(x.Mutants, mutation.Row{})
	data, _ := campaign.Encode(x)
	put(checkpointFile, data)
	if x, err := s.loadCheckpoint("abc"); err != nil || len(x.Mutants) != 2 {
		t.Errorf("got %+v, %v, want the checkpoint", x, err)
	}
	if _, err := s.loadCheckpoint("def"); err == nil || !strings.Contains(err.Error(), "other code") {
		t.Errorf("other source: got %v; want an error about other code", err)
	}

	put(checkpointFile, data[:len(data)/2])
	if _, err := s.loadCheckpoint("abc"); err == nil || !strings.Contains(err.Error(), "truncated") {
		t.Errorf("half a checkpoint: got %v; want it reported as truncated", err)
	}
}

func TestResumedCampaignKeepsItsMutantsUnlessOthersAreNamed(t *testing.T) {
	a, b := mutation.Mutant{ID: "M1"}, mutation.Mutant{ID: "M2"}
	before := mutation.Matrix{Mutants: []mutation.Row{{Mutant: b}}}
	s := CatalogueCampaign{Mutants: []mutation.Mutant{a, b}, DefaultSelection: true}
	if got := s.selectionFromCheckpoint(before); len(got) != 1 || got[0].ID != "M2" {
		t.Errorf("without names: %v, want M2", got)
	}
	if s.DefaultSelection = false; len(s.selectionFromCheckpoint(before)) != 2 {
		t.Errorf("with names: %v, want both", s.selectionFromCheckpoint(before))
	}
}
