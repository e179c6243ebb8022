package published

//cartwheel:test slow

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
)

const shop = `name: shop
image: shop:1
port: 6379
protocol: redis
settings: {sync: ["no", always]}
published:
  - what: a result without a test
  - id: loss
    test: --workload set --set sync=no --nemesis kill --time 20s
    anomaly: lost-element
    version: "1.10"
    passes: --set sync=always
  - id: order
    test: --nemesis kill
    schedule: '[{"id": "f1", "kind": "kill", "name": "n2", "nodes": ["n2"], "start": "5s", "stop": "9s"}]'
    anomaly: lost-write
    fixed: "2"
`

func writeTempFile(t *testing.T, name, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestSelect(t *testing.T) {
	file := writeTempFile(t, "my shop.yaml", shop)
	for _, c := range []struct {
		words []string
		want  string
	}{
		{[]string{"redis"}, "redis/failover redis/appendfsync"},
		{[]string{"nats/cas", "redis-cluster", "nats/cas"}, "nats/cas redis-cluster/failover"},
		{[]string{file}, "shop/loss shop/order"},
		{[]string{file + "/order"}, "shop/order"},
		{[]string{"redis/none"}, `redis has no finding "none", only failover, appendfsync`},
		{[]string{"nats:2.12.1"}, "leave out the version"},
		{[]string{"cartwheel"}, "cartwheel has no findings"},
		{[]string{"nat"}, `there is no store "nat"`},
	} {
		found, err := Select(c.words)
		var names []string
		for _, f := range found {
			names = append(names, f.Name())
		}
		if got := strings.Join(names, " "); err == nil && got != c.want ||
			err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: got %q, %v, want %q", c.words, got, err, c.want)
		}
	}
}

func TestMistakeInAFindingNamesItsLine(t *testing.T) {
	for _, c := range [][3]string{
		{"id: order", "id: loss", `line 13: published[2].id: "loss" is used twice`},
		{"id: order", "id: a/b", "line 13: published[2].id"},
		{"id: order", "what: x", "line 13: published[2]: a finding needs an id"},
		{"anomaly: lost-write", "what: x", "line 13: published[2]: a finding needs a test"},
		{`fixed: "2"`, "fixed: 2 or later", "line 17: published[2].fixed"},
	} {
		_, err := Select([]string{writeTempFile(t, "shop.yaml", strings.Replace(shop, c[0], c[1], 1))})
		if err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%s: got %v, want %q", c[1], err, c[2])
		}
	}
}

func TestControlDiffersOnlyInItsVersionOrSetting(t *testing.T) {
	file, dir := writeTempFile(t, "my shop.yaml", shop), t.TempDir()
	all, err := Select([]string{file})
	if err != nil {
		t.Fatal(err)
	}

	var got []string
	for _, f := range all {
		for _, control := range []bool{false, true} {
			k, err := f.Job(t.Context(), control, dir)
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, strings.Join([]string{
				k.Name, strings.TrimPrefix(k.Target, file), strings.Join(k.Settings, ","), k.Time.String(),
				strings.TrimPrefix(k.Schedule, dir),
			}, "|"))
		}
	}

	if want := []string{
		"shop-loss|:1.10|sync=no|20s|", "shop-loss-control|:1.10|sync=no,sync=always|20s|",
		"shop-order|||0s|/shop-order.json", "shop-order-control|:2||0s|/shop-order.json",
	}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestBuiltinFindingsAreValidTests(t *testing.T) {
	all, err := Select(nil)
	if err != nil || len(all) == 0 {
		t.Fatalf("got %d findings and the error %v; want some findings and no error", len(all), err)
	}
	for _, f := range all {
		for _, control := range []bool{false, true} {
			if _, err := f.Job(t.Context(), control, t.TempDir()); err != nil {
				t.Error(err)
			}
		}
	}
}

func TestOnlyTheNamedAnomalyCounts(t *testing.T) {
	var f Finding
	f.Anomaly = "lost-write"
	run := func(v harness.Verdict, kind string) harness.Result {
		return harness.Result{Verdict: harness.Invalid, Findings: []harness.Finding{
			{Verdict: v, Counts: map[string]int{kind: 1}},
		}}
	}
	if !f.IsShownBy(run(harness.Invalid, "lost-write")) || f.IsShownBy(run(harness.Invalid, "divergent")) ||
		f.IsShownBy(run(harness.Valid, "lost-write")) {
		t.Error("want only a violation of the finding's kind to count")
	}
}

func TestVerdictOfARow(t *testing.T) {
	tally := func(expected, unknown int) Tally {
		return Tally{Flags: "x", Runs: 3, Expected: expected, Unknown: unknown}
	}
	for _, c := range []struct {
		row  Row
		want harness.Verdict
	}{
		{Row{Test: tally(1, 0)}, harness.Valid},
		{Row{tally(3, 0), tally(1, 2)}, harness.Valid},
		{Row{Test: tally(0, 2)}, harness.Invalid},
		{Row{tally(3, 0), tally(2, 0)}, harness.Invalid},
		{Row{Test: tally(0, 3)}, harness.Unknown},
		{Row{tally(3, 0), tally(0, 3)}, harness.Unknown},
		{Row{}, harness.Unknown},
	} {
		if got := c.row.Verdict(); got != c.want {
			t.Errorf("%+v: got %s, want %s", c.row, got, c.want)
		}
	}
}

func TestRecordKeepsOtherRows(t *testing.T) {
	file := filepath.Join(t.TempDir(), "rows.json")
	for i, name := range []string{"a/1", "b/1", "a/1"} {
		if err := SaveRow(file, name, Row{Test: Tally{Runs: i, Seconds: []int{9, i, 5}}}); err != nil {
			t.Fatal(err)
		}
	}

	rows, err := LoadRows(file)
	if err != nil || len(rows) != 2 || rows["a/1"].Test.Runs != 2 || rows["b/1"].Test.MedianRunTime() != 5*time.Second {
		t.Errorf("got %+v, %v; want a/1 with 2 runs, and b/1 with a median of 5s", rows, err)
	}

	for _, text := range []string{"null", "# notes"} {
		other := writeTempFile(t, "other", text)
		err := SaveRow(other, "a/1", Row{})
		if left, _ := os.ReadFile(other); err == nil || string(left) != text {
			t.Errorf("%q: got %v, and the file has %q; want an error and the file unchanged", text, err, left)
		}
	}
}
