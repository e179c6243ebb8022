package reference

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/nemesis"
	"cartwheel/workloads/anything"
	"cartwheel/workloads/together"
)

// varyDurability sometimes lowers the durability of writes, where that violates no guarantee: with
// sloppy quorums the coordinator's copy is on disk, and the other replicas are repaired from it.
func varyDurability(seed uint64, o harness.WriteOptions) string {
	if o.Strict || o.W < 2 || o.Durability != "" || settingsAspect.rand(seed).IntN(3) > 0 {
		return ""
	}
	return "one"
}

// RandomNemeses picks a random subset of faults for a seed, as a list of nemeses. If each run has
// only some kinds of faults, and few of each kind, a search covers more combinations (Groce and
// others, "Swarm Testing", 2012).
func RandomNemeses(seed uint64, workload string) string {
	r := faultAspect.rand(seed)
	// Surviving corrupted writes needs a second replica and anti-entropy.
	if w, err := Workload(workload); r.IntN(4) == 0 && err == nil && w.Write.W > 1 && !w.Store.NoAntiEntropy {
		return []string{"disk=bad-records", "disk=bad-hints,partition"}[r.IntN(2)]
	}

	kinds := nemesis.SimulatedKinds()
	var list []string
	for len(list) == 0 {
		for _, k := range kinds {
			if r.IntN(2) == 0 {
				list = append(list, randomNemesis(r, k))
			}
		}
	}
	return strings.Join(list, ",")
}

// NemesesForClusterSize returns the nemeses in list that work with this number of nodes, or "none".
func NemesesForClusterSize(list string, nodes int) string {
	var left []string
	for name, faults := range engine.ParseNemesisList(list) {
		if name == nemesis.PartitionKind && faults != nil && nodes <= Replicas {
			// every node owns every key, so owners cannot be separated from other nodes
			faults = slices.DeleteFunc(faults, func(f string) bool { return f == harness.PreferenceList })
			if len(faults) == 0 {
				continue
			}
		}
		if slices.ContainsFunc(nemesis.Kinds(), func(k nemesis.Kind) bool {
			return k.Name == name && !k.Fits(faults, nodes)
		}) {
			continue
		}
		left = append(left, strings.TrimSuffix(name+"="+strings.Join(faults, "+"), "="))
	}
	return cmp.Or(strings.Join(left, ","), "none")
}

// RandomWorkload picks a workload name for a seed, from the workloads that a correct store passes.
// Even seeds run a single unmodified workload. Odd seeds combine "anything" and up to three more,
// each with its own quorums, on nodes that have the settings of all of them. A quarter of those
// also have bulk loads.
func RandomWorkload(seed uint64) string {
	all := PassingWorkloadNames()
	if seed%2 == 0 {
		return all[workloadAspect.clearOtherAspects(seed)/2%uint64(len(all))]
	}

	combined := anything.Name
	r := workloadAspect.rand(seed)
	more := r.IntN(4)
	for _, i := range r.Perm(len(all)) {
		if more == 0 {
			break
		}
		w, _ := Workload(all[i]) // cannot fail: the name comes from PassingWorkloadNames
		larger := combined + together.Separator + all[i] + randomRequestOptions(r, w).String()
		if _, err := Workload(larger); err == nil {
			combined, more = larger, more-1
		}
	}

	if withBulk := combined + together.Separator + anything.BulkName; r.IntN(4) == 0 {
		if _, err := Workload(withBulk); err == nil {
			return withBulk
		}
	}
	return combined
}

// excludedFaults lists the faults that a search never selects by name. They may destroy more than
// the store guarantees to survive, or may not work with the workload or the cluster.
var excludedFaults = map[string][]string{
	nemesis.KillKind:       {"delete", "drain"},
	nemesis.DiskKind:       {"truncated", "bit-flips", "bad-hints", "bad-records"},
	nemesis.MembershipKind: {"amid-leave"},
	nemesis.OperatorKind:   {harness.TaskRestore, harness.TaskRotate},
}

// randomNemesis returns a nemesis for kind k. Half of the time it is restricted to a few of its
// faults.
func randomNemesis(r *rand.Rand, k nemesis.Kind) string {
	if r.IntN(2) == 0 {
		return k.Name
	}

	var names []string
	for range 1 + r.IntN(3) {
		name := k.Faults[r.IntN(len(k.Faults))].Name
		if name == nemesis.Tour {
			return k.Name + "=" + name // a tour already includes every membership change
		}
		if !slices.Contains(names, name) && !slices.Contains(excludedFaults[k.Name], name) {
			names = append(names, name)
		}
	}

	if len(names) == 0 {
		return k.Name
	}
	return k.Name + "=" + strings.Join(names, "+")
}

// randomizeStoreOptions randomizes the store's settings from a seed, as FoundationDB does with its
// settings. It keeps whatever the workload or the user has set, and never changes the store's
// guarantees. Most limits are far below those of a real cluster, so that short runs reach them.
func randomizeStoreOptions(seed uint64, o harness.StoreOptions) harness.StoreOptions {
	r, partitioned := settingsAspect.rand(seed), o.Partitions > 0
	draw := func(set bool, change func()) {
		// Draw even if the option is already set, so that setting one option does not change the
		// random choices for the others.
		if r.IntN(2) == 0 && !set {
			change()
		}
	}

	seconds := func(from, to int) time.Duration {
		return time.Duration(from+r.IntN(to-from+1)) * time.Second
	}
	memtable, check := 8<<10<<r.IntN(4), seconds(2, 10)
	flush := seconds(1, 5)
	hints, rate, partitions := uint64(4<<10<<r.IntN(8)), 16<<10<<r.IntN(5), 4<<r.IntN(7)
	draw(o.MemtableBytes > 0, func() { o.MemtableBytes = memtable })
	draw(o.CacheBytes > 0, func() { o.CacheBytes = 1 })
	draw(o.CheckInterval > 0, func() { o.CheckInterval = check })
	draw(o.FlushAfter > 0, func() { o.FlushAfter = flush })

	// Without anti-entropy, an owner would never get a write whose hint was dropped for lack of
	// space.
	draw(o.HintBytes > 0 || o.NoAntiEntropy, func() { o.HintBytes = hints })
	draw(o.HintRate > 0, func() { o.HintRate = rate })
	draw(partitioned, func() { o.Partitions = partitions })
	draw(o.Routed, func() { o.Routed = true })

	// Batched reads would race for the single hedged request that is allowed.
	draw(o.Hedged || o.BatchesRequests, func() { o.Hedged = true })
	batch, admission := 1+r.IntN(8), []time.Duration{-1, 5 * time.Millisecond}[r.IntN(2)]
	draw(o.BatchKeys > 0, func() { o.BatchKeys = batch })
	draw(o.Admission != 0, func() { o.Admission = admission })
	grace, prunes := seconds(1, 3), r.IntN(2) == 0
	draw(o.TombstoneGrace > 0, func() {
		if o.TombstoneInterval > 0 {
			o.TombstoneGrace = grace
		} else if prunes && !o.NoAntiEntropy { // prune version vectors, but keep all tombstones
			o.TombstoneInterval, o.TombstoneGrace = 2*time.Second, 1000*time.Hour
		}
	})

	bucket, copies := randomBucketOptions(r), 4<<10<<r.IntN(5)
	draw(o.Bucket != "", func() { o.Bucket = bucket })
	draw(o.Durability != "", func() { o.Durability = "one" })
	draw(o.TransferRate > 0, func() { o.TransferRate = copies })
	draw(o.Upgrading, func() { o.Upgrading = true })
	releases := Releases()
	release, upgrades := releases[r.IntN(len(releases))], r.IntN(3) == 0

	// When a cluster starts from the disks of an earlier release, one node starts without data.
	// Only anti-entropy is sure to copy the data to that node.
	fits := !partitioned && !o.NoAntiEntropy
	draw(o.Release != "" || !fits || !upgrades, func() { o.Release = release })
	requests, refuses := 2<<r.IntN(4), r.IntN(3) == 0
	draw(o.RequestsMax > 0 || !refuses, func() { o.RequestsMax = requests })

	// Only raise the default R or W, so that quorums still overlap.
	raised := []*int{&o.R, &o.W, new(int)}[r.IntN(3)]
	draw(o.R+o.W > 0, func() { *raised = Replicas })
	grows := r.IntN(3) == 0
	draw(o.GrowsFromOneNode || o.Release != "" || o.NoAntiEntropy || !grows, func() { o.GrowsFromOneNode = true })
	batchBytes := 1 << r.IntN(12)
	draw(o.BatchBytes > 0, func() { o.BatchBytes = batchBytes })
	return o
}

func hasInterventions(nemeses string) bool {
	for kind, names := range engine.ParseNemesisList(nemeses) {
		if kind == nemesis.OperatorKind && slices.Contains(names, harness.TaskIntervention) {
			return true
		}
	}
	return false
}

// adaptToInterventions takes back the random settings under which any request may fail, so that
// availability is checked. Half of the clusters grow from one node, which their first backup shows.
func adaptToInterventions(seed uint64, drawn, given harness.StoreOptions) harness.StoreOptions {
	drawn.Routed, drawn.RequestsMax, drawn.HintBytes = given.Routed, given.RequestsMax, given.HintBytes
	drawn.Release = given.Release

	mayGrow := given.Release == "" && !given.NoAntiEntropy
	drawn.GrowsFromOneNode = given.GrowsFromOneNode || mayGrow && faultAspect.rand(seed).IntN(2) == 0
	return drawn
}

// unscaledRatesOpsMax is the number of operations up to which the hint and transfer rates that
// randomizeStoreOptions picks are high enough to move a run's data in time.
const unscaledRatesOpsMax = 1000

// scaleHintAndTransferRates raises the random hint and transfer rates in proportion to a larger
// run. Rates that were set explicitly are kept.
func scaleHintAndTransferRates(drawn, given harness.StoreOptions, ops float64) harness.StoreOptions {
	times := int(min(max(ops/unscaledRatesOpsMax, 1), 1000))
	drawn.HintRate = cmp.Or(given.HintRate, drawn.HintRate*times)
	drawn.TransferRate = cmp.Or(given.TransferRate, drawn.TransferRate*times)
	return drawn
}

func randomBucketOptions(r *rand.Rand) string {
	n := 2 + r.IntN(2)
	options := []string{fmt.Sprint("n=", n)}
	for _, name := range []string{"r", "w", "pr", "pw", "dw", "node-confirms"} {
		options = append(options, fmt.Sprint(name, "=", r.IntN(n+1)*r.IntN(2)))
	}

	for _, choice := range [][]string{
		{"mode=sloppy", "mode=strict"},
		{"repair=async", "repair=blocking", "repair=none", "repair=sampled"},
		{"not-found=counts", "not-found=does-not-count", "not-found=basic-quorum"},
		{"durability=all", "durability=one"},
	} {
		if r.IntN(2) == 0 {
			options = append(options, choice[r.IntN(len(choice))])
		}
	}
	return strings.Join(options, ",")
}
