package launch_test

//cartwheel:test slow

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/reference"
	"cartwheel/harness/runner"
	"cartwheel/harness/suite"
	"cartwheel/nemesis/schedule"
)

func TestEveryWorkloadAndNemesisNameResolves(t *testing.T) {
	for _, name := range reference.WorkloadNames() {
		w, err := reference.Workload(name)
		if err != nil || w.Name != name {
			t.Errorf("workload %q: got %q, %v; want that name", name, w.Name, err)
		}
		if w.Generator == nil || w.Invoke == nil || len(w.Checkers) == 0 {
			t.Errorf("workload %q: lacks a generator, an invoke or checkers", name)
		}
	}

	for _, name := range []string{
		"cart-lww", "set-lww", "set-lww-locked", "counter-lww", "register-weak", "session-weak",
	} {
		if !slices.Contains(reference.WorkloadNames(), name) ||
			slices.Contains(reference.PassingWorkloadNames(), name) {
			t.Errorf("%q is no workload, or sound", name)
		}
	}

	for _, name := range append(engine.FaultKinds(), engine.NoNemesis) {
		n, err := engine.ComposeNemeses(name, "", schedule.Timing{})
		if err != nil || n.Name() != name {
			t.Errorf("nemesis %q: got %v, %v; want that name", name, n, err)
		}
	}

	for list, want := range map[string]string{
		"partition,pause": "partition,pause",
		" pause ":         "pause", "none,pause": "pause", "none": "none",
		"kill=one+coordinator,partition=n1-n2_n3": "kill=one+coordinator,partition=n1-n2_n3",
	} {
		n, err := engine.ComposeNemeses(list, "", schedule.Timing{})
		if err != nil || n.Name() != want {
			t.Errorf("nemesis %q: got %v, %v, want %s", list, n, err, want)
		}
	}
}

func TestAllInvalidSettingsAreReportedAtOnce(t *testing.T) {
	err := check(suite.Config{
		Workload: "bank", Nemesis: "flood", Cluster: "moon", Time: -1, Nodes: 3,
		W: 4, Quorum: "lax", Repair: "later", Rate: -2,
	})
	if !errors.Is(err, engine.ErrInvalid) {
		t.Fatalf("got %v, want ErrInvalid", err)
	}

	for _, want := range []string{
		`"bank"`, `"flood"`, `"moon"`, "time", "write quorum 4", `"lax"`,
		`"later"`, "rate",
	} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s told", err, want)
		}
	}

	if err := check(suite.Config{Nodes: 2}); !errors.Is(err, engine.ErrInvalid) {
		t.Errorf("got %v for fewer nodes than replicas, want ErrInvalid", err)
	}
	if err := check(suite.Config{}); err != nil {
		t.Errorf("got %v for the defaults", err)
	}
	if err := check(suite.Config{Nemesis: "pause,pause"}); !errors.Is(err, engine.ErrInvalid) {
		t.Errorf("got %v for a nemesis named twice, want ErrInvalid", err)
	}

	for _, list := range []string{"kill=", "none=one", "kill=one+"} {
		if err := check(suite.Config{Nemesis: list}); !errors.Is(err, engine.ErrInvalid) {
			t.Errorf("got %v for nemesis %q, want ErrInvalid", err, list)
		}
	}
	if err := check(suite.Config{Image: "store", Overlay: "bug.json"}); !errors.Is(err, engine.ErrInvalid) {
		t.Errorf("got %v for an overlay that would change nothing", err)
	}

	for _, cluster := range []string{"sim", "sim-grpc", "sim-ties"} {
		err := check(suite.Config{Cluster: cluster, Capture: docker.CaptureAll})
		if !errors.Is(err, engine.ErrInvalid) ||
			!strings.Contains(err.Error(), "trace.jsonl") {
			t.Errorf("got %v for packets of %s, want ErrInvalid and what to look at", err, cluster)
		}
	}
	if err := check(suite.Config{Capture: "tcp port 7000"}); err != nil {
		t.Errorf("got %v for packets of containers", err)
	}
}

func TestCommandRepeatsTheRun(t *testing.T) {
	for _, c := range []struct {
		k    suite.Config
		want string
	}{
		{
			suite.Config{Seed: 7, Mutant: "M14", Overlay: "/tmp/gone/overlay.json"},
			"bin/cartwheel test --workload cart --nemesis partition --time 30s --seed 7 --mutant M14",
		},
		{
			suite.Config{Seed: 7, Capture: docker.CaptureAll},
			"bin/cartwheel test --workload cart --nemesis partition --time 30s --seed 7 --capture",
		},
		{
			suite.Config{Seed: 7, Capture: "udp or host n2"},
			"bin/cartwheel test --workload cart --nemesis partition --time 30s --seed 7 '--capture=udp or host n2'",
		},
		{suite.Config{Seed: 7}, "bin/cartwheel test --workload cart --nemesis partition --time 30s --seed 7"},
		{
			suite.Config{
				Workload: "register", Nemesis: "partition,pause", Time: 2 * time.Minute,
				Seed: 1 << 63, Nodes: 3, Concurrency: 4, Rate: 12.5, R: 1, W: 2, Quorum: "strict",
				Repair: "none", NoAntiEntropy: true, HintBytes: 4096, HintRate: 512,
				Schedule: "it's here.json",
			},
			`bin/cartwheel test --workload register --nemesis partition,pause --time 2m0s --seed 9223372036854775808 --nodes 3 --concurrency 4 --rate 12.5 --read-quorum 1 --write-quorum 2 --quorum strict --repair none --no-anti-entropy --hint-bytes 4096 --hint-rate 512 --schedule 'it'\''s here.json'`,
		},
	} {
		if got := jobOf(c.k).CommandLine(); got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}

	got := launch.Job{Program: "../my tools/cartwheel"}.CommandLine()
	if want := "'../my tools/cartwheel' test --workload cart --nemesis partition --time 30s --seed 0"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// A schedule adds the nemeses for its faults to --nemesis. An unknown kind of fault is refused.
func TestScheduleAddsTheNemesesItNeeds(t *testing.T) {
	of := func(kinds ...string) (faults []harness.Fault) {
		for i, kind := range kinds {
			faults = append(faults, harness.Fault{
				ID: fmt.Sprint("f", i+1), Kind: kind, Nodes: engine.NodeNames(1),
				Start: time.Duration(2*i+1) * time.Second, Stop: time.Duration(2*i+2) * time.Second,
			})
		}
		return faults
	}

	for _, c := range []struct {
		named  string
		faults []harness.Fault
		want   string
	}{
		{"partition", nil, "partition"},
		{"partition", of("partition", "kill", "kill"), "partition,kill"},
		{"partition=halves, kill=one", of("kill", "pause"), "partition=halves, kill=one,pause"},
		{"none", of("pause", "kill"), "pause,kill"},
		{"all", of("kill"), "all"},
	} {
		a, err := prepareRun(t, suite.Config{Nemesis: c.named, Schedule: scheduleFile(t, c.faults)}, launch.Env{})
		if err != nil {
			t.Fatal(err)
		}
		if got := a.Test.Nemesis; got != c.want {
			t.Errorf("%s with %d faults: got %q, %v; want %q", c.named, len(c.faults), got, err, c.want)
		}
	}

	err := check(suite.Config{Nemesis: "all", Schedule: scheduleFile(t, of("kil"))})
	if !isUsageError(err, `schedule.json: fault f1: there is no kind "kil", only partition`) {
		t.Errorf("got %v for a misspelt kind, want a usage error that lists the kinds", err)
	}
}

// optionRecordingClient is a client that records the options of its last read and write.
type optionRecordingClient struct {
	harness.Client
	read  harness.ReadOptions
	write harness.WriteOptions
}

func (c *optionRecordingClient) Get(_ context.Context, _ string, o harness.ReadOptions) (harness.Reading, error) {
	c.read = o
	return harness.Reading{}, nil
}

func (c *optionRecordingClient) Put(
	_ context.Context, _, _ string, _ []byte, o harness.WriteOptions,
) (harness.Reading, error) {
	c.write = o
	return harness.Reading{}, nil
}

func TestQuorumSettingsReachTheClient(t *testing.T) {
	for _, name := range reference.WorkloadNames() {
		w, err := reference.Workload(name)
		if err != nil {
			t.Fatal(err)
		}

		turned := runnerOptions(t, suite.Config{
			Workload: name, R: 1, W: 3, Quorum: "sloppy", Repair: "none", NoAntiEntropy: true,
			HintBytes: 7, HintRate: 5,
		}).Workload

		want := w.Store // all other store options stay the same
		want.NoAntiEntropy, want.HintBytes, want.HintRate = true, 7, 5
		if turned.Store != want {
			t.Errorf("%s: the store is set up as %+v", name, turned.Store)
		}
		if turned.Read != (harness.ReadOptions{R: 1, Repair: "none"}) ||
			turned.Write != (harness.WriteOptions{W: 3, Attempts: w.Write.Attempts}) {
			t.Errorf("%s: got %+v and %+v in the plan; want R 1 without repair, and W 3",
				name, turned.Read, turned.Write)
		}

		for _, v := range []harness.Workload{w, turned} {
			var c optionRecordingClient
			v.Invoke(t.Context(), &c, harness.Op{F: harness.Get, Key: "k"})
			v.Invoke(t.Context(), &c, harness.Op{F: harness.Put, Key: "k", Value: "v"})
			if c.read != v.Read || c.write != v.Write {
				t.Errorf("%s: got %+v and %+v at the client, want %+v and %+v as planned",
					name, c.read, c.write, v.Read, v.Write)
			}
		}
	}
}

// Under disk faults in containers, caches are small, so that reads reach the disk.
func TestDiskFaultsUseSmallCaches(t *testing.T) {
	for _, tt := range []struct {
		cluster, nemesis string
		little           bool
	}{
		{"docker", "disk", true},
		{"docker", "partition, disk=slow+read-errors", true},
		{"docker", engine.AllNemeses, true},
		{"docker", "partition,kill", false},
		{"sim", "disk", false},
	} {
		w := runnerOptions(t, suite.Config{Cluster: tt.cluster, Nemesis: tt.nemesis}).Workload
		if got := w.Store.CacheBytes > 0 && w.Store.MemtableBytes > 0; got != tt.little {
			t.Errorf("%s under %s: the store is set up as %+v", tt.cluster, tt.nemesis, w.Store)
		}
	}
}

func TestScheduleIsReplayed(t *testing.T) {
	nodes := []harness.NodeID{"n1", "n2", "n3", "n4", "n5"}
	faults := []harness.Fault{{
		ID: "f1", Kind: "pause", Name: "one", Start: time.Second,
		Stop: 2 * time.Second, Nodes: nodes[3:4],
	}}

	for _, want := range [][]harness.Fault{faults, {}} {
		got := runnerOptions(t, suite.Config{Schedule: scheduleFile(t, want)}).Schedule
		if got == nil || len(got) != len(want) {
			t.Errorf("got %v, want %v: replayed, not planned again", got, want)
		}
	}

	faults[0].Nodes = []harness.NodeID{"n9"}
	if err := check(suite.Config{Schedule: scheduleFile(t, faults)}); !errors.Is(err, engine.ErrInvalid) {
		t.Errorf("got %v for a node that is not there, want ErrInvalid", err)
	}
}

func scheduleFile(t *testing.T, faults []harness.Fault) string {
	t.Helper()
	data, err := schedule.Encode(faults)
	path := filepath.Join(t.TempDir(), "schedule.json")
	if err := errors.Join(err, os.WriteFile(path, data, 0o644)); err != nil {
		t.Fatal(err)
	}
	return path
}

func runnerOptions(t *testing.T, k suite.Config) runner.Options {
	t.Helper()
	p, err := prepareRun(t, k, launch.Env{})
	if err != nil {
		t.Fatal(err)
	}
	return p.Options
}

// Record checksums detect bit flips: a replica's read fails, and never returns a missing or wrong
// value. Hash trees rely on the storage engine's checksums, which this fault bypasses, so they are
// not audited here.
func TestBitFlipsAreDetectedAndNothingIsLost(t *testing.T) {
	res, err := run(t.Context(), suite.Config{
		Workload: "cart", Nemesis: "disk=bit-flips", Cluster: "sim",
		Seed: 1, Time: 15 * time.Second,
	}, launch.Env{})
	if err != nil || len(res.Faults) == 0 {
		t.Fatalf("%v: %d faults, %+v; want some faults", err, len(res.Faults), res.Stats)
	}

	for _, f := range res.Faults {
		if !f.Evidence.IsVerified() {
			t.Errorf("%+v is not proven: %+v", f.Fault, f.Evidence)
		}
	}

	for _, f := range res.Findings {
		// The verdict may be unknown: a record is unrecoverable if two of its three copies were
		// damaged.
		if f.Verdict == harness.Invalid {
			t.Errorf("%s: %s, want no violation", f.Checker, f.Summary)
		}
	}
}
