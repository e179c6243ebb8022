package hunt

import (
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/search/hunt/page"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict/failure"
)

func isInShard(key string, shards uint32) bool { return crc32.ChecksumIEEE([]byte(key))%shards == 0 }

// isLoadKey tells the keys of the workload unique from those with which a run probes the store.
func isLoadKey(key string) bool { return strings.Contains(key, "-u") }

func TestHuntComparesFailingCalls(t *testing.T) {
	for name, c := range map[string]struct {
		workload, nemesis string
		refuses           func(c fakeClient, function, key string) bool
		want              string
	}{
		"half of the writes": {
			"unique", "none",
			func(_ fakeClient, function, key string) bool {
				return function == harness.Put && isLoadKey(key) && isInShard(key, 2)
			},
			"frequent-errors in put without faults in unique",
		},
		"one node": {
			"unique", "none",
			func(c fakeClient, function, _ string) bool { return function == harness.Put && c.node == "n2" },
			"frequent-errors (put on one node) without faults in unique",
		},
		"while another node is down": {
			"unique", "kill=one",
			func(c fakeClient, function, _ string) bool {
				return function == harness.Put && slices.ContainsFunc(c.Nodes(), func(n harness.NodeID) bool {
					alive, err := c.Alive(t.Context(), n)
					return err == nil && !alive
				})
			},
			"frequent-errors (put during a fault) under kill in unique",
		},
		"every delete": {
			"delete", "none",
			func(_ fakeClient, function, _ string) bool { return function == harness.Delete },
			"frequent-errors in delete without faults in delete",
		},
		"keys with spaces": {
			"unique", "none",
			func(_ fakeClient, _, key string) bool { return strings.Contains(key, " ") },
			"refused-keys (keys with spaces",
		},
	} {
		for builds, want := range map[string]harness.Verdict{"new": harness.Invalid, "new and old": harness.Valid} {
			t.Run(name+"/"+builds, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s, h := newFakeStore(), &Hunt{Baseline: "build=old"}
					h.Workloads, h.Job.Time, h.Job.Availability = []string{c.workload}, 10*time.Second, "none"
					if name == "keys with spaces" {
						h.Job.UnusualKeys = true
					}
					s.drops = func(key string) bool { return strings.HasSuffix(key, "3") } // an old bug
					s.refuses = func(client fakeClient, function, key string) bool {
						return strings.Contains(builds, client.build) && c.refuses(client, function, key)
					}

					r, out := s.hunt(t, h, c.nemesis, 1)

					text := page.Text(r)
					isShown := strings.HasPrefix(text, "REGRESSION: "+c.want) && strings.Contains(text, " NEW")
					if r.Verdict != want || want == harness.Invalid && !isShown {
						t.Errorf("got the result below, want %s, or %q if invalid\n%s\n%s", want, c.want, out, text)
					}
				})
			})
		}
	}
}

func TestGridDoesNotVouchForFunctionThatNeverWorks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, h := newFakeStore(), &Hunt{Baseline: "build=old"}
		h.Workloads, h.Job.Time = []string{"delete+unique"}, 10*time.Second
		s.refuses = func(_ fakeClient, function, _ string) bool { return function == harness.Delete }

		r, out := s.hunt(t, h, "none", 1)

		for workload, want := range map[string]int{"delete": 0, "unique": 1} {
			if got := r.Tally.Grid[workload][result.NoFaultsColumn].Passed; got != want {
				t.Errorf("%s has passed %d runs, want %d", workload, got, want)
			}
		}
		if text := page.Text(r); r.Verdict != harness.Valid || !strings.Contains(text, "bad request") {
			t.Errorf("got the result below, want a valid one with the store's error\n%s\n%s", out, text)
		}
	})
}

func TestAcceptedDegradationPassesAndIsListed(t *testing.T) {
	const name = "frequent-errors in delete without faults in delete"
	file := filepath.Join(t.TempDir(), "known.yaml")
	if err := os.WriteFile(file, []byte(failure.FormatKnownEntry(name)), 0o644); err != nil {
		t.Fatal(err)
	}

	synctest.Test(t, func(t *testing.T) {
		s, h := newFakeStore(), &Hunt{Baseline: "build=old", KnownFile: file}
		h.Workloads, h.Job.Time = []string{"delete+unique"}, 10*time.Second
		s.refuses = func(c fakeClient, function, _ string) bool {
			return c.build == "new" && function == harness.Delete
		}

		r, out := s.hunt(t, h, "none", 1)

		if text := page.Text(r); r.Verdict != harness.Valid || !strings.Contains(text, "known: "+name) {
			t.Errorf("got the result below, want a valid one that lists the known failure\n%s\n%s", out, text)
		}
	})
}

func TestBuildThatDropsEmptyValuesIsARegression(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, h := newFakeStore(), &Hunt{Baseline: "build=old"}
		s.dropsEmptyIn = "new"
		h.Workloads, h.Job.Time, h.Job.UnusualKeys = []string{"register"}, 3*time.Second, true
		r, out := s.hunt(t, h, "none", 1)
		if r.Verdict != harness.Invalid || !strings.Contains(r.Groups[0].Name, "empty values") {
			t.Errorf("got %s with %+v, want a regression for empty values\n%s", r.Verdict, r.Groups, out)
		}
	})
}
