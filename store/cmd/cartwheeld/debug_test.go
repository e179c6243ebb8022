package main

import (
	"context"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"cartwheel/store"
	"cartwheel/store/build"
	"cartwheel/store/client"
)

func getPage(t *testing.T, url string) (status int, body string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}

	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()

	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(b)
}

// checkMetricsDocumented checks that docs/store/OPERATIONS.md names only metrics that are served.
func checkMetricsDocumented(t *testing.T, served string) {
	t.Helper()
	const doc = "../../../docs/store/OPERATIONS.md"
	text, err := os.ReadFile(doc)
	if err != nil {
		t.Fatal(err)
	}

	told := map[string]bool{}
	for _, m := range regexp.MustCompile("`(cartwheel_[a-z0-9_]+)(\\{[a-z,]+\\})?`").FindAllStringSubmatch(string(text),
		-1) {
		if m[2] != "{peer}" { // a single node has no peers
			told[m[1]] = true
		}
	}

	types := regexp.MustCompile("(?m)^# TYPE (cartwheel_[a-z0-9_]+) ").FindAllStringSubmatch(served, -1)
	for _, m := range types {
		delete(told, m[1])
	}

	for name := range told {
		t.Errorf("%s is in %s, and not served", name, doc)
	}
}

// checkMetricConventions checks that names, types, units and help texts follow Prometheus's
// conventions (https://prometheus.io/docs/practices/naming/).
func checkMetricConventions(t *testing.T, page string) {
	t.Helper()
	problems, err := promlint.New(strings.NewReader(page)).Lint()
	if err != nil {
		t.Error(err)
	}
	for _, p := range problems {
		t.Errorf("metric %s violates a Prometheus convention: %s", p.Metric, p.Text)
	}
}

func TestMetricsReflectRequests(t *testing.T) {
	address, debug := freeAddress(t), freeAddress(t)
	stop, log := startDaemon(t, nil, "--id", "n1", "--listen", address, "--members", "n1="+address,
		"--replicas", "1", "--read-quorum", "1", "--write-quorum", "1",
		"--partitions", "4", "--data", t.TempDir(), "--debug-listen", debug)
	waitUntilReady(t, address)
	c, err := client.Dial(client.Options{Addresses: []string{address}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	if _, err := c.Put(t.Context(), "k", []byte("v"), nil, store.WriteOptions{}); err != nil {
		t.Fatalf("%v\n%s", err, log)
	}

	for range 3 {
		if _, err := c.Get(t.Context(), "k", store.ReadOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if status, body := getPage(t, "http://"+debug+"/healthz"); status != http.StatusOK || body != "ok\n" {
		t.Errorf("healthz: %d %q, want 200 ok", status, body)
	}

	_, body := getPage(t, "http://"+debug+"/metrics")
	for _, want := range []string{
		`cartwheel_info{build="` + build.Version() + `",node="n1"} 1`,
		"cartwheel_coordinator_writes_total 1",
		"cartwheel_coordinator_gets_total 3",
		`cartwheel_versions_returned_bucket{le="1"} 3`,
		"cartwheel_versions_returned_sum 3",
		"cartwheel_hints_held 0",
		`cartwheel_engine_wal_fsync_seconds_count{engine="data"}`,
		`grpc_server_handling_seconds_count{grpc_method="Get",grpc_service="cartwheel.store.v1.KV",grpc_type="unary"} 3`,
		"process_cpu_seconds_total",
	} {
		if !strings.Contains(body, "\n"+want) {
			t.Errorf("no %q in\n%s", want, body)
		}
	}

	checkMetricsDocumented(t, body)
	checkMetricConventions(t, body)
	if status, body := getPage(t, "http://"+debug+"/debug/pprof/goroutine?debug=1"); status != http.StatusOK ||
		!strings.Contains(body, "goroutine profile") {
		t.Errorf("pprof: %d, want 200 with a goroutine profile", status)
	}
	if err := stop(); err != nil {
		t.Error(err)
	}

	req, _ := http.NewRequestWithContext(context.Background(), http.MethodGet, "http://"+debug+"/metrics", nil)
	if resp, err := http.DefaultClient.Do(req); err == nil {
		resp.Body.Close()
		t.Error("metrics are served after the end")
	}
}
