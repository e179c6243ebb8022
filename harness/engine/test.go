package engine

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/history/legacy"
	"cartwheel/harness/runner"
	"cartwheel/nemesis"
	"cartwheel/nemesis/schedule"
)

// A Test is the serializable description of a run. The zero value of a field is its default.
type Test struct {
	Name string `json:"name,omitempty"` // of the run and its folder; default: the workload's

	harness.Where // the store, and its nodes if they are managed externally
	// the store's settings, each as NAME=VALUE
	Settings []string `json:"settings,omitempty"`
	// the consistency model; default: the store's
	Model harness.ConsistencyModel `json:"model,omitempty"`
	// further claims, see [harness.Terms]; default: the store's
	Availability     string `json:"availability,omitempty"`
	DurableReplicas  string `json:"durable_replicas,omitempty"`  // "true" or "false"
	AtomicConditions string `json:"atomic_conditions,omitempty"` // likewise
	Zones            string `json:"zones,omitempty"`             // as in "a,b"

	Cluster string `json:"cluster,omitempty"` // where a run starts nodes; default "docker"
	Nodes   int    `json:"nodes,omitempty"`   // default: the store's
	Image   string `json:"image,omitempty"`   // replaces the store's container image
	Overlay string `json:"overlay,omitempty"` // file for "go build -overlay"
	Capture string `json:"capture,omitempty"` // tcpdump filter for packets to record
	// the version or image on which nodes start, before a rolling upgrade under load
	UpgradeFrom string `json:"upgrade_from,omitempty"`

	Workload    string  `json:"workload,omitempty"`    // default: the store's
	Concurrency int     `json:"concurrency,omitempty"` // clients; default: twice the nodes
	Rate        float64 `json:"rate,omitempty"`        // operations a second, in total
	// see [harness.Traffic]; the size is text such as "4KB"
	Writes      int    `json:"writes,omitempty"`
	Keys        int    `json:"keys,omitempty"`
	ValueSize   string `json:"value_size,omitempty"`
	UnusualKeys bool   `json:"unusual_keys,omitempty"`

	Nemesis  string `json:"nemesis,omitempty"`  // see [ComposeNemeses]; default "partition"
	Gaps     string `json:"gaps,omitempty"`     // see [schedule.Gaps]
	Overlap  string `json:"overlap,omitempty"`  // see [OverlapRandom]
	Schedule string `json:"schedule,omitempty"` // file of faults to replay
	Episode  string `json:"episode,omitempty"`  // see package episode
	// the mean length of a fault, and of the time from the store's recovery to the next fault
	FaultTime time.Duration `json:"fault_time,omitempty"`
	GapTime   time.Duration `json:"gap_time,omitempty"`
	// limits that a hunt gives its runs, see runner.Options
	FaultsUntil time.Duration `json:"faults_until,omitempty"`
	OpsUntil    int           `json:"ops_until,omitempty"`

	Seed uint64 `json:"seed"`
	// set once a run has started its own nodes, so that a replay puts each key on the same ones
	Placement Placement `json:"placement,omitempty"`
	// of the load; default 30s, or more for a store that notices faults late
	Time       time.Duration      `json:"time,omitempty"`
	TimeLimits harness.TimeLimits `json:"pace,omitzero"` // overrides the store's times

	Crashes crash.Rules `json:"crashes,omitzero"` // in addition to the store's
	// how much of each node's data a failed run keeps; default [DefaultKeepData]
	KeepData string `json:"keep_data,omitempty"`

	Mutant  string `json:"mutant,omitempty"`  // the seeded bug that the store has
	Control bool   `json:"control,omitempty"` // the run is expected to fail
	// a [runner.Script] has driven the run, so only its spec can repeat the run
	Scripted bool `json:"scripted,omitempty"`
}

// ErrInvalid marks a test that cannot be run.
var ErrInvalid = errors.New("invalid test")

// Invalidf returns an error that is [ErrInvalid].
func Invalidf(format string, args ...any) error {
	return fmt.Errorf("%w: %w", ErrInvalid, fmt.Errorf(format, args...))
}

// WithDefaults returns the test with the defaults for a store.
func (t Test) WithDefaults(s StoreInfo) Test {
	t.Workload = cmp.Or(t.Workload, s.Workload)
	t.Name = cmp.Or(t.Name, t.Workload)
	t.Nemesis = cmp.Or(t.Nemesis, "partition")
	t.Cluster = cmp.Or(t.Cluster, "docker")
	t.Time = cmp.Or(t.Time, 30*time.Second)
	t.Nodes = cmp.Or(t.Nodes, s.Nodes)
	t.Concurrency = cmp.Or(t.Concurrency, s.DefaultConcurrency(t))
	return t
}

// Problems collects what is wrong with a test, so that a user sees all of it at once.
type Problems []error

// Require adds a problem unless ok.
func (p *Problems) Require(ok bool, format string, args ...any) {
	if !ok {
		*p = append(*p, fmt.Errorf(format, args...))
	}
}

// Err returns the problems as [ErrInvalid], or nil.
func (p Problems) Err() error {
	if len(p) == 0 {
		return nil
	}
	return Invalidf("%w", errors.Join(p...))
}

// validate checks the numeric fields of a test whose defaults are filled in. Names are checked
// where they are looked up.
func (t Test) validate(s StoreInfo, running int) error {
	var p Problems
	p.Require(t.Gaps == "" || slices.Contains(schedule.Gaps(), t.Gaps), "gaps %q: want one of %s",
		t.Gaps, strings.Join(schedule.Gaps(), ", "))
	p.Require(t.Overlap == "" || t.Overlap == OverlapRandom || t.RunsFaultKindsInSequence(),
		"--overlap %q: want %s, %s or %s", t.Overlap, OverlapRandom, OverlapNone, OverlapWindows)
	p.Require(!t.RunsFaultKindsInSequence() || s.Recovery == runner.Observed,
		"--overlap %s is for third-party stores", t.Overlap)
	p.Require(t.Time > 0, "time %v: must be positive", t.Time)
	p.Require(t.FaultTime >= 0, "--fault-time %v: must be positive", t.FaultTime)
	p.Require(t.GapTime >= 0, "--gap-time %v: must be positive", t.GapTime)
	p.Require(t.FaultsUntil >= 0, "--faults-until %v: must be positive", t.FaultsUntil)
	p.Require(t.OpsUntil >= 0, "--ops-until %d: must be positive", t.OpsUntil)
	p.Require(t.Nodes >= max(1, s.NodesMin), "--nodes %d: the store needs at least %d", t.Nodes, max(1, s.NodesMin))
	p.Require(running == 0 || t.Nodes == running, "--nodes %d: but %d nodes are already running", t.Nodes, running)
	for _, f := range TimeLimitFlags(&t.TimeLimits) {
		p.Require(*f.Value >= 0, "%s %v: must be positive", f.Name, *f.Value)
	}

	p.Require(placementSyntax.MatchString(string(t.Placement)),
		"--placement %q: copy it from the test.json of a run", t.Placement)
	p.Require(t.Placement == "" || running == 0 && !s.CanSimulate,
		"--placement is for a third-party store whose nodes the run starts")
	p.Require(t.Concurrency > 0, "concurrency %d: must be positive", t.Concurrency)
	p.Require(t.Rate >= 0 && !math.IsInf(t.Rate, 0), "rate %v: must be a finite number, 0 or more", t.Rate)
	p.Require(t.Capture == "" || !harness.Simulated(t.Cluster),
		"capture: a simulation has no packets. Omit --capture and read the messages in the run's "+
			"trace.jsonl, or use --cluster docker")
	p.Require(t.Image == "" || t.Overlay == "",
		"--image and --overlay cannot be combined: the overlay would have no effect")
	return p.Err()
}

// A TimeLimitFlag is a field of a [harness.TimeLimits], with the flag that sets it.
type TimeLimitFlag struct {
	Name  string
	Value *time.Duration
}

// TimeLimitFlags lists the fields of p with their flags.
func TimeLimitFlags(p *harness.TimeLimits) []TimeLimitFlag {
	return []TimeLimitFlag{
		{"--startup", &p.Startup},
		{"--timeout", &p.Timeout},
		{"--notice", &p.Notice},
		{"--settle", &p.Settle},
		{"--tombstones", &p.Tombstones},
	}
}

// testFile holds the test in a run's folder.
const testFile = "test.json"

func (t Test) save(dir string) error {
	data, err := json.MarshalIndent(t, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, testFile), append(data, '\n'), 0o644)
}

// LoadTest reads the test of a run's folder. The error is [io/fs.ErrNotExist] if it has none.
func LoadTest(dir string) (t Test, err error) {
	path := filepath.Join(dir, testFile)
	data, err := os.ReadFile(path)
	if err == nil {
		if err = json.Unmarshal(data, &t); err != nil {
			err = Invalidf("%s is damaged: %w", path, err)
		}
	}
	t.Nemesis = legacy.Nemesis(t.Nemesis)
	return t, err
}

// nemesesWithUpgrade returns the test's list of nemeses, with the kill nemesis added if an upgrade
// needs it to restart nodes.
func (t Test) nemesesWithUpgrade() string {
	switch {
	case t.UpgradeFrom == "" || ListsFaultKind(t.Nemesis, nemesis.KillKind):
		return t.Nemesis
	case t.Nemesis == NoNemesis:
		return "kill=upgrade"
	}
	return t.Nemesis + ",kill=upgrade"
}
