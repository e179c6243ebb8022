package docker

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartwheel/nemesis/inject"
)

func TestOptionsReportAllProblemsAtOnce(t *testing.T) {
	_, err := New(Options{Run: "a b", Nodes: 65, Port: -1, Data: "data", Bind: "localhost"})
	if err == nil {
		t.Fatal("got no error, want one")
	}

	for _, want := range []string{"a b", "65 nodes", "no store image", "port -1", "not an absolute path", "bind"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q in it", err, want)
		}
	}

	c, err := New(Options{Run: "r", Image: "i", Port: 7000})
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(c.Nodes()); got != "[n1 n2 n3 n4 n5]" {
		t.Errorf("nodes: got %s; want [n1 n2 n3 n4 n5]", got)
	}
}

func TestNothingWorksBeforeStart(t *testing.T) {
	c, err := New(Options{Run: "r", Image: "i", Port: 7000})
	if err != nil {
		t.Fatal(err)
	}

	ctx := t.Context()
	_, probed := c.Probe(ctx, nil)
	_, dropped := c.Dropped(ctx, "f")
	_, paused := c.Paused(ctx, "n1")
	for what, err := range map[string]error{
		"cut": c.Cut(ctx, "f", nil), "mend": c.Mend(ctx, "f"), "probe": probed, "dropped": dropped,
		"pause": c.Pause(ctx, "n1"), "resume": c.Resume(ctx, "n1"), "paused": paused,
		"logs": c.Logs(ctx, "n1", io.Discard),
	} {
		if !errors.Is(err, inject.ErrNotRunning) {
			t.Errorf("%s: got %v, want %v", what, err, inject.ErrNotRunning)
		}
	}

	if a := c.Address("n1"); a != "" {
		t.Errorf("address: got %q, want none", a)
	}
	if err := c.Stop(ctx); err != nil {
		t.Errorf("stop: %v", err)
	}
}

func TestNoEngineSaysHowToGetOne(t *testing.T) {
	t.Setenv("DOCKER_HOST", "unix://"+shortSocketPath(t))
	c, err := New(Options{Run: "r", Image: "i", Port: 7000})
	if err != nil {
		t.Fatal(err)
	}

	_, cleaned := Clean(t.Context(), Scope{})
	_, image := HostImage(t.Context(), "", nil)
	_, has := HasHostImage(t.Context(), "")
	reach := Reachable(t.Context())
	t.Setenv("DOCKER_HOST", "nonsense")

	for what, err := range map[string]error{
		"start": c.Start(t.Context()), "clean": cleaned, "image": image, "image there": has,
		"reach": reach, "nonsense": Reachable(t.Context()),
	} {
		if !errors.Is(err, ErrNoEngine) || !strings.Contains(err.Error(), "docker.io") {
			t.Errorf("%s: got %v, want %v and how to get one", what, err, ErrNoEngine)
		}
	}

	r := CheckEngine(t.Context(), "")
	if r.Usable() || len(r.Checks) != 1 || r.Checks[0].Level != LevelUnusable ||
		r.Checks[0].Remedy == "" || !strings.Contains(r.Checks[0].Detail, "nonsense") {
		t.Errorf("got %+v, want one broken check that says what it asked, with a remedy", r)
	}
}

func TestSubnetsAvoidThoseInUse(t *testing.T) {
	all := freeSubnets("run", nil)
	if len(all) != 256 {
		t.Fatalf("got %d subnets, want 256", len(all))
	}

	used := []netip.Prefix{all[0], netip.PrefixFrom(all[1].Addr(), 26)}
	for _, s := range freeSubnets("run", used) {
		for _, u := range used {
			if s.Overlaps(u) {
				t.Errorf("%s overlaps with %s, which is in use", s, u)
			}
		}
	}

	if got := freeSubnets("run", used)[0]; got != all[2] {
		t.Errorf("first choice: got %s, want %s", got, all[2])
	}
	if got := freeSubnets("run", []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}); len(got) > 0 {
		t.Errorf("got %v, want none: all are in use", got)
	}
	if got, want := hostAddress(nthSubnet(4), nodesMax-1).String(), "10.213.4.74"; got != want {
		t.Errorf("last host: got %s, want %s", got, want)
	}
}

// A manually started cluster inherits labels from our images, but must not count as a leftover.
func TestRunFilterMatchesOnlyObjectsOfRuns(t *testing.T) {
	run := map[string]string{labelOurs: "true", labelRun: "r1"}
	byHand := map[string]string{labelOurs: "true", labelImageKind: "store"}
	for _, c := range []struct {
		run    string
		labels map[string]string
		want   bool
	}{
		{"", run, true},
		{"r1", run, true},
		{"r2", run, false},
		{"", byHand, false},
		{"r1", byHand, false},
	} {
		if got := runFilter(c.run).MatchKVList("label", c.labels); got != c.want {
			t.Errorf("run %q, labels %v: got %v, want %v", c.run, c.labels, got, c.want)
		}
	}
}

func TestLease(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	a, err := acquireLease("x")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := acquireLease("x"); !errors.Is(err, errLeaseHeld) {
		t.Errorf("held lease: got %v, want %v", err, errLeaseHeld)
	}
	if got := inspectLease(a.path); got != leaseHeld {
		t.Errorf("got the state %v, want held", got)
	}

	soon, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()

	if _, err := awaitLease(soon, "x"); !errors.Is(err, errLeaseHeld) || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("await: got %v, want both reasons", err)
	}

	path := a.path
	a.release()
	a.release()
	if got := inspectLease(path); got != leaseUnknown {
		t.Errorf("after the release: got the state %v, want unknown", got)
	}

	b, err := awaitLease(t.Context(), "x")
	if err != nil {
		t.Fatal(err)
	}
	b.release()
}

// TestHelperHoldsALease is not a test: it is the process that the next one kills.
func TestHelperHoldsALease(t *testing.T) {
	name := os.Getenv("CARTWHEEL_TEST_LEASE")
	if name == "" {
		t.Skip("runs as a child of TestKillReleasesALease")
	}
	l, err := acquireLease(name)
	if err != nil {
		t.Fatal(err)
	}
	defer l.release()
	fmt.Println("holding")
	_, _ = io.Copy(io.Discard, os.Stdin) // until killed
}

func TestKillReleasesALease(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestHelperHoldsALease$", "-test.v")
	child.Env = append(os.Environ(), "CARTWHEEL_TEST_LEASE=x")
	if _, err := child.StdinPipe(); err != nil {
		t.Fatal(err)
	}

	out, err := child.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}

	lines := bufio.NewScanner(out)
	for lines.Scan() && lines.Text() != "holding" {
	}

	path := filepath.Join(leaseDir(), "x.lock")
	if got := inspectLease(path); got != leaseHeld {
		t.Errorf("before the kill: got the state %v, want held", got)
	}
	if err := child.Process.Kill(); err != nil {
		t.Fatal(err)
	}

	_ = child.Wait() // the error only reports the kill
	if _, err := os.Stat(path); err != nil {
		t.Errorf("the killed process tidied up, so this test shows nothing: %v", err)
	}
	if got := inspectLease(path); got != leaseAbandoned {
		t.Errorf("after the kill: got the state %v, want abandoned", got)
	}

	removeStaleLease(path)
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the killed process's file: got %v, want it removed", err)
	}

	l, err := acquireLease("x")
	if err != nil {
		t.Fatal(err)
	}
	defer l.release()

	removeStaleLease(path)
	if _, err := os.Stat(path); err != nil {
		t.Errorf("a held lease's file was removed: %v", err)
	}
}

func TestProgressStreamIgnoresRepeatedStates(t *testing.T) {
	const stalled = `{"id":"a","status":"Downloading","progressDetail":{"current":1}}
		{"id":"b","status":"Waiting"}`
	report := stalled + stalled + `{"id":"a","status":"Downloading","progressDetail":{"current":2}}`
	advances := 0
	if err := readProgressStream(strings.NewReader(report), func() { advances++ }); err != nil || advances != 3 {
		t.Errorf("got %d advances and %v, want 3", advances, err)
	}
}

func TestProgressStreamReturnsReportedError(t *testing.T) {
	for _, last := range []string{
		`{"error":"exit status 1"}`,
		`{"errorDetail":{"code":1,"message":"exit status 1"}}`,
		`{"errorDetail":{"message":"exit status 1"},"error":"exit status 1"}`,
	} {
		report := `{"status":"Pulling from library/debian"}{"stream":"Step 1/2\n"}{"stream":"boom\n"}` + last
		err := readProgressStream(strings.NewReader(report), nil)
		if err == nil || !strings.Contains(err.Error(), "exit status 1") || !strings.Contains(err.Error(), "boom") {
			t.Errorf("%s: got %v, want the error and what came before it", last, err)
		}
	}

	if err := readProgressStream(strings.NewReader(`{"stream":"Successfully built"}`), nil); err != nil {
		t.Errorf("got %v, want no error", err)
	}
	if err := readProgressStream(strings.NewReader(`{"stream":`), nil); err == nil {
		t.Error("a torn report: got no error, want one")
	}
}

func TestDigestDependsOnPartBoundaries(t *testing.T) {
	if digest([]byte("ab"), []byte("c")) == digest([]byte("a"), []byte("bc")) {
		t.Error("different parts have one digest")
	}
}

func TestCheckoutIsFoundFromInside(t *testing.T) {
	root, err := findCheckoutRoot("")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(root, "docker", "store.Dockerfile")); err != nil {
		t.Error(err)
	}
	if _, err := findCheckoutRoot(t.TempDir()); err == nil {
		t.Error("outside of a checkout: got no error, want one")
	}
}
