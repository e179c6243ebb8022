package reference

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/runner"
	"cartwheel/workloads/together"
)

// DefaultWorkload is used when a test names no workload.
const DefaultWorkload = "cart"

// ReplicasMin is the least value of the setting "replicas", because the harness's buckets have
// quorums of two.
const ReplicasMin = 2

// DefaultNodes is the default size of a cluster.
const DefaultNodes = 5

// Store is the reference store as an [engine.Store].
type Store struct{}

// Info describes the store.
func (Store) Info() engine.StoreInfo {
	return engine.StoreInfo{
		ScriptWorkloads: []string{ScenarioWorkload},
		Name:            harness.ReferenceStoreName,
		Workload:        DefaultWorkload,
		Nodes:           DefaultNodes,
		NodesMin:        Replicas,
		Replicas:        Replicas,
		Workloads:       PassingWorkloadNames,
		Recovery:        runner.Reported,
		CanSimulate:     true,
		FromSource:      true,
		SettingFlags:    true,
	}
}

// IsProgram reports whether a workload's name is a command. A dot does not imply a command here,
// because this store's workload names contain dots.
func (Store) IsProgram(workload string) bool { return strings.Contains(workload, "/") }

// WorkloadForStoredRun returns the workload that checks a stored run.
func (Store) WorkloadForStoredRun(workload string, p harness.Plan) (harness.Workload, error) {
	w, err := findWorkload(workload, append(namedWorkloads(), storedModelTests()))
	if p.Read.Strict {
		w = withQuorumsChecker(w)
	}
	return w, err
}

// Connect returns the target of one run.
func (Store) Connect(r engine.Session) harness.Target { return NewTarget().WithOptions(r.Store) }

// Settings of requests and of the search. The settings of nodes and clients are in [ApplySetting].
const (
	ReadQuorum  = "read-quorum"
	WriteQuorum = "write-quorum"
	Quorum      = "quorum"
	Repair      = "repair"
	Durability  = "durability"
	Vary        = "vary" // choose the remaining settings randomly from the seed
)

// Cache and memtable sizes under disk faults in containers. With the defaults, all data of a run
// stays in memory, so read faults would never be hit. The simulation does not need this: it
// injects disk faults above the storage engine and its caches.
const (
	smallCache    = 1
	smallMemtable = 16 << 10
)

// Workload returns a test's workload with its settings.
func (Store) Workload(_ context.Context, t engine.Test, _ map[harness.NodeID]string) (harness.Workload, error) {
	w, lookupErr := Workload(t.Workload)
	var p engine.Problems
	keptTombstones := w.Store.TombstoneInterval == 0
	a, varied := applySettings(t.Settings, &w.Store, &p)
	if keptTombstones && w.Store.TombstoneInterval > 0 && w.IfCollected != nil {
		w.Checkers = w.IfCollected
	}

	p.Require(t.Model == "", "--promises is for third-party stores: each workload of %s knows what "+
		"it claims, see docs/store/GUARANTEES.md", harness.ReferenceStoreName)
	p.Require(t.Availability+t.DurableReplicas+t.AtomicConditions == "",
		"--atomic-conditions, --availability and --durable-replicas are for third-party stores")
	p.Require(t.Zones == "", "--zones is for third-party stores")
	p.Require(t.Ready+t.Quiescent == "", "--ready and --quiescent are for third-party stores")
	p.Require(t.ReplicaRepair == "", "--replica-repair is for third-party stores")
	p.Require(!strings.Contains(t.Workload, together.Separator) || a == requestOptions{},
		"workload %q: each part has its own quorums, repair and durability, as in "+
			"cart.r1.w3.strict+set", t.Workload)
	if n := w.Store.Replicas; n != 0 && n != Replicas {
		p.Require(n >= ReplicasMin && n <= t.Nodes, "replicas %d: must be from %d to the %d nodes", n, ReplicasMin, t.Nodes)
		p.Require(w.Read.R > 0 && !varied && w.Store.Release == "" && !w.Store.GrowsFromOneNode,
			"replicas %d: needs a single workload with fixed quorums, and none of vary, release and grown", n)
	}

	if err := errors.Join(lookupErr, p.Err()); err != nil {
		return harness.Workload{}, err
	}
	if varied {
		drawn := randomizeStoreOptions(t.Seed, w.Store)
		if hasInterventions(t.Nemesis) {
			drawn = adaptToInterventions(t.Seed, drawn, w.Store)
		}

		w.Store = scaleHintAndTransferRates(drawn, w.Store, t.Rate*t.Time.Seconds())
		a.durability = cmp.Or(a.durability, varyDurability(t.Seed, w.Write))
	}
	if !harness.Simulated(t.Cluster) && t.MayHaveEffect(harness.ImpairsDisk) {
		w.Store.CacheBytes = cmp.Or(w.Store.CacheBytes, smallCache)
		w.Store.MemtableBytes = cmp.Or(w.Store.MemtableBytes, smallMemtable)
	}

	w.Terms.TimeLimits = t.TimeLimits
	return withReplicaSampling(a.applyTo(w), t), nil
}

// applySettings parses settings. It stores node settings in o, and returns the request options and
// the value of Vary.
func applySettings(
	settings []string, o *harness.StoreOptions, p *engine.Problems,
) (a requestOptions, varied bool) {
	replicaCount := Replicas
	for _, setting := range settings { // the quorums depend on it, wherever it stands
		if value, ok := strings.CutPrefix(setting, "replicas="); ok && ApplySetting(o, "replicas", value) == nil {
			replicaCount = cmp.Or(o.Replicas, replicaCount)
		}
	}

	for _, setting := range settings {
		name, value, ok := strings.Cut(setting, "=")
		replicas := func() int {
			n, _ := strconv.Atoi(value)
			p.Require(n >= 1 && n <= replicaCount, "%s %s: must be from 1 to the %d replicas of a key",
				strings.ReplaceAll(name, "-", " "), value, replicaCount)
			return n
		}

		oneOf := func(values ...string) string {
			last := len(values) - 1
			p.Require(slices.Contains(values, value), "%s %q: %s or %s",
				name, value, strings.Join(values[:last], ", "), values[last])
			return value
		}

		switch {
		case !ok:
			p.Require(false, "setting %q: write NAME=VALUE", setting)
		case name == ReadQuorum:
			a.r = replicas()
		case name == WriteQuorum:
			a.w = replicas()
		case name == Quorum:
			a.quorum = oneOf(quorumModes...)
		case name == Repair:
			a.repair = oneOf(repairModes...)
		case name == Durability:
			a.durability = oneOf("all", "one", "none")
		case name == Vary:
			varied = oneOf("true", "false") == "true"
		default:
			err := ApplySetting(o, name, value)
			p.Require(err == nil, "%w", err)
		}
	}
	return a, varied
}

// SettingsFromPlan returns the settings that reproduce the request and node options of a stored
// plan.
func SettingsFromPlan(p harness.Plan) (settings []string, err error) {
	w, err := Workload(p.Workload)
	if err != nil {
		return nil, err
	}

	add := func(differs bool, name string, value any) {
		if differs {
			settings = append(settings, fmt.Sprintf("%s=%v", name, value))
		}
	}

	add(w.Read.R != p.Read.R, ReadQuorum, p.Read.R)
	add(w.Write.W != p.Write.W, WriteQuorum, p.Write.W)
	add(w.Read.Strict != p.Read.Strict || w.Write.Strict != p.Write.Strict, Quorum,
		map[bool]string{true: "strict", false: "sloppy"}[p.Write.Strict])
	add(w.Read.Repair != p.Read.Repair, Repair, p.Read.Repair)
	add(w.Write.Durability != p.Write.Durability, Durability, p.Write.Durability)
	return append(settings, ChangedSettings(w.Store, p.Store)...), nil
}
