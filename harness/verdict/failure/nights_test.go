package failure

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"cartwheel/harness/history/legacy"
)

// A recordedHunts has the failed runs of consecutive hunts of a store, without their histories, and
// the entries that the first hunt has printed.
type recordedHunts struct {
	Known  string
	Nights []struct {
		New  []string // in the first night: without the entries
		Runs []json.RawMessage
	}
}

func TestRecordedNightsAreKnownOnceTheFirstIsAccepted(t *testing.T) {
	files, _ := filepath.Glob("testdata/nights/*.json")
	if len(files) == 0 {
		t.Fatal("there is no recording")
	}

	for _, file := range files {
		var r recordedHunts
		data, err := os.ReadFile(file)
		if err == nil {
			err = json.Unmarshal(data, &r)
		}

		known, unread := parseKnown([]byte(r.Known))
		if err != nil || unread != nil {
			t.Fatalf("%s: got the errors %v and %v, want none", file, err, unread)
		}

		expect := func(night int, known Known, want []string) {
			triage := Triage{Known: known, WorkloadIfFaultFree: true}
			for _, run := range r.Nights[night].Runs {
				res, err := legacy.DecodeResult(run)
				if err != nil {
					t.Fatal(err)
				}
				triage.Classify(InstancesInRun(res, nil))
			}
			if got := Union(triage.New); !slices.Equal(got, Union(want)) {
				t.Errorf("%s, night %d: %q are new, want %q", file, night+1, got, want)
			}
		}

		expect(0, Known{}, r.Nights[0].New)
		expect(0, known, nil)
		for i := 1; i < len(r.Nights); i++ {
			expect(i, known, r.Nights[i].New)
		}
	}
}
