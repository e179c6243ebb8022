package cause

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/harness/history/batch"
)

// sharedFactsOf returns what is said about the first keys of 40, each of which was put and then
// deleted through n1. change may alter both. n2 is killed from 10 s to 12 s.
func sharedFactsOf(t *testing.T, failing int, change func(key int, put, del *harness.Op)) []string {
	h := checkertest.History(t, "fault f1 inject kill one nodes=n2 at=10s\nfault f1 heal at=12s")
	finding := harness.Finding{}
	for i := range 40 {
		put := harness.Op{Process: i, Kind: harness.OK, F: harness.Put, Key: fmt.Sprint("k", i), Node: "n1", Time: s}
		del := put
		del.F, del.Time = harness.Delete, 20*s
		change(i, &put, &del)
		owners := harness.Op{
			Process: i, Kind: harness.OK, F: harness.Owners, Key: put.Key, Time: time.Minute,
			Owners: []harness.NodeID{"n1", "n2", "n3"},
		}

		for _, done := range []harness.Op{put, del, owners} {
			h = append(h, harness.Op{Process: i, Kind: harness.Invoke, F: done.F, Key: done.Key, Time: done.Time}, done)
		}
		if i < failing {
			a := harness.Anomaly{Kind: "resurrected", Key: put.Key, Story: []string{""}}
			finding.Anomalies = append(finding.Anomalies, a)
		}
	}

	slices.SortStableFunc(h, func(a, b harness.Op) int { return int(a.Time - b.Time) })
	for i := range h {
		h[i].Index = i
	}
	AddSharedFacts([]harness.Finding{finding}, batch.Of(h), harness.Replication{})
	return finding.Anomalies[0].Story[1:]
}

func TestFactIsStatedOnlyIfItSeparatesTheFailingKeys(t *testing.T) {
	for fact, change := range map[string]func(put, del *harness.Op){
		"went through a node that had missed the write before it": func(put, del *harness.Op) {
			put.Time, del.Node = 11*s, "n2"
		},
		"went through a node that was killed right afterwards": func(_, del *harness.Op) {
			del.Time, del.Node = 10*s-time.Millisecond, "n2"
		},
		"went through a node that is no owner": func(_, del *harness.Op) { del.Node = "n4" },
		"used one of the keys with a blank":    func(_, del *harness.Op) { del.KeyForm = "keys with a blank" },
	} {
		stated := "In each of the 4 failing keys that were examined, the delete " + fact +
			". That is so in 11% of the other keys."
		for _, tt := range []struct {
			failing, withFact int
			want              []string
		}{
			{4, 8, []string{stated}},
			{4, 3, nil},  // one failing key lacks it
			{4, 30, nil}, // most other keys have it too
			{1, 8, nil},  // that may be chance
		} {
			got := sharedFactsOf(t, tt.failing, func(key int, put, del *harness.Op) {
				if key < tt.withFact {
					change(put, del)
				}
			})
			if !slices.Equal(got, tt.want) {
				t.Errorf("%d keys fail, and %d %s: got %q, want %q", tt.failing, tt.withFact, fact, got, tt.want)
			}
		}
	}
}
