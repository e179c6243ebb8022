package compat

import (
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	sample = regexp.MustCompile(`(?m)^((?:cartwheel|grpc)\w*)(?:\{(.*)\})? `)
	label  = regexp.MustCompile(`(\w+)="(?:[^"\\]|\\.)*"`)
)

// Dashboards and alerts depend on the names and labels of metrics.
func TestMetricsKeepTheirNames(t *testing.T) {
	if release, folder, ok := strings.Cut(*record, "="); ok {
		save(t, release, "metrics.txt", metrics(t, folder))
	}
	now := metrics(t, programs(t))
	eachRelease(t, "metrics.txt", func(t *testing.T, path string) {
		for _, line := range lines(t, path) {
			if !slices.Contains(now, line) {
				name, _, _ := strings.Cut(line, "{")
				expectInChangelog(t, name, "the metric "+line+" is gone")
			}
		}
	})
}

// metrics lists the metrics of a node that has served a put and a get.
func metrics(t *testing.T, folder string) []string {
	t.Helper()
	debug := freeAddress(t)
	ctl := startDaemon(t, folder, "--debug-listen", debug)
	if out, code := ctl("get", "key"); code != 0 || strings.TrimSpace(out) != "value" {
		t.Errorf("get ends with %d: %s; want 0 and the value", code, out)
	}
	if out, code := ctl("get", "none"); code != 1 {
		t.Errorf("get of a key without a value ends with %d, want 1: %s", code, out)
	}
	r, err := http.Get("http://" + debug + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]bool{}
	for _, m := range sample.FindAllStringSubmatch(string(text), -1) {
		var labels []string
		for _, l := range label.FindAllStringSubmatch(m[2], -1) {
			labels = append(labels, l[1])
		}
		slices.Sort(labels)
		found[m[1]+"{"+strings.Join(labels, ",")+"}"] = true
	}
	return slices.Sorted(maps.Keys(found))
}
