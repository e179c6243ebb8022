package realnodes

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/suite"
	"cartwheel/internal/engine"
	"cartwheel/nemesis"
	"cartwheel/workloads/kv"
)

// Limits of a round, which bound the harness's memory and the store's disk.
const (
	roundOps   = 25_000
	roundBytes = 100 << 20
	byteRate   = 8 << 20 // of values, each second
	// valueLimit is the largest value for a store that states no limit.
	valueLimit = 64 << 10
)

const (
	saturatingRate = 20_000 // more than the clients of one round can reach
	roundTime      = 20 * time.Second
	rapidTime      = 10 * time.Second // as planned; restarts stretch it
	rapidUntil     = 30 * time.Second
	noticeMore     = 15 * time.Second // a load is this much longer than the store's --notice
)

// A round is the test that a seed stands for.
type round struct {
	suite.Knobs
	suite.Round
	heavy      bool // the load may saturate the machine
	valueBytes int

	flags url.Values
	rand  *rand.Rand
	offer suite.Offer
}

// draw returns the n-th round of a hunt. It varies only what the user's knobs leave open.
func draw(o suite.Offer, k suite.Knobs, n, seed uint64) round {
	r := round{Knobs: k, offer: o, rand: rand.New(rand.NewPCG(seed, 0))}
	r.flags, _ = url.ParseQuery(k.Flags) // the survey has checked them
	t, cycle := themeAt(o, n)
	r.Seed = seed
	r.drawFaults(t, cycle)
	r.drawWorkload(t, n, cycle)
	if o.Own {
		r.drawCluster(rand.New(rand.NewPCG(seed-n, 2+cycle)), cycle)
		r.drawPace(t, cycle)
		r.drawLoad(t)
	}
	r.Flags = r.flags.Encode()
	return r
}

func (r *round) oneIn(n int) bool { return r.rand.IntN(n) == 0 }

// between draws from low to high so that every order of magnitude is equally likely.
func (r *round) between(low, high float64) float64 {
	return low * math.Pow(high/low, r.rand.Float64())
}

// set gives a flag a value, unless the user has. It reports whether it did.
func (r *round) set(flag string, value any) bool {
	if r.flags.Has(flag) {
		return false
	}
	r.flags.Set(flag, fmt.Sprint(value))
	return true
}

// drawFaults chooses among the faults of the theme. After the first cycle, a third of the rounds
// have further kinds.
func (r *round) drawFaults(t theme, cycle uint64) {
	chosen := []string{r.named(t.FaultChoice, t.sequence, cycle == 0)}
	others := slices.DeleteFunc(slices.Clone(r.offer.Faults), func(c suite.FaultChoice) bool {
		return c.Kind == t.Kind || r.offer.Own && does(c, lasting) && !does(t.FaultChoice, lasting)
	})
	r.rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	more := []int{0, 0, 0, 0, 1, 2}[r.rand.IntN(6)]
	promotes := slices.ContainsFunc(others, func(c suite.FaultChoice) bool {
		return c.Kind == nemesis.KillKind && slices.Contains(c.Names, nemesis.Promote)
	})
	damage := slices.DeleteFunc(slices.Clone(t.Names), func(name string) bool {
		return !nemesis.DamagesFiles(t.Kind, name)
	})
	switch {
	case cycle == 0 || t.sequence || t.functions:
	case promotes && len(damage) > 0 && r.oneIn(2): // a follower would be repaired by its leader
		chosen = []string{
			t.Kind + "=" + damage[r.rand.IntN(len(damage))], nemesis.KillKind + "=" + nemesis.Promote,
		}
	default:
		for _, c := range others[:min(len(others), more)] {
			chosen = append(chosen, r.named(c, false, false))
		}
	}
	r.Nemesis = strings.Join(chosen, ",")
}

// named returns a kind with up to three of its faults, or alone for its default ones. Sequences
// have rounds of their own, unless the user has named nothing else.
func (r *round) named(c suite.FaultChoice, sequence, usual bool) string {
	names := slices.DeleteFunc(slices.Clone(c.Names), func(name string) bool {
		return nemesis.IsSequence(c.Kind, name) != sequence
	})
	if len(names) == 0 {
		names = slices.Clone(c.Names)
	}
	if len(names) == 0 || !c.Only && (usual || r.oneIn(4)) {
		return c.Kind
	}
	r.rand.Shuffle(len(names), func(a, b int) { names[a], names[b] = names[b], names[a] })
	return c.Kind + "=" + strings.Join(names[:1+r.rand.IntN(min(3, len(names)))], "+")
}

// drawWorkload mostly pairs a fault with the workload that shows its damage best: unique writes
// show each one that a crash or a disk loses, and deletes show what a long absence brings back.
// Other rounds go through all workloads in turn.
func (r *round) drawWorkload(t theme, n, cycle uint64) {
	all, best := r.offer.Workloads, ""
	switch {
	case t.sequence && r.oneIn(2):
		best = "delete"
	case does(t.FaultChoice, harness.KillsNodes|harness.DisturbsDisk):
		best = kv.Unique
	}
	if slices.Contains(all, best) && (cycle == 0 || t.functions || !r.oneIn(4)) {
		r.Workload = best
		return
	}
	count := uint64(len(all))
	r.Workload = all[n%count]
	if cycle > 0 {
		r.Workload = all[rand.New(rand.NewPCG(n/count, 2)).Perm(len(all))[n%count]]
	}
}

// drawCluster chooses the size of the cluster and the store's settings, for a whole cycle.
func (r *round) drawCluster(of *rand.Rand, cycle uint64) {
	if cycle < 2 {
		return
	}
	if sizes := r.offer.Sizes; len(sizes) > 0 && r.Nodes == 0 {
		r.Nodes = sizes[of.IntN(len(sizes))]
	}
	var settings []string
	for _, name := range slices.Sorted(maps.Keys(r.offer.Values)) {
		values := r.offer.Values[name]
		if value := values[of.IntN(len(values))]; !strings.Contains(","+r.Settings, ","+name+"=") {
			settings = append(settings, name+"="+value)
		}
	}
	if r.Settings != "" {
		settings = append(settings, r.Settings)
	}
	r.Settings = strings.Join(settings, ",")
}

// drawPace chooses how long faults last. Most crashes are followed by a restart at once. Other
// faults outlast the store's failure detection, or end at about the time when it reacts.
func (r *round) drawPace(t theme, cycle uint64) {
	rest := r.offer.Traits[r.Workload].Rest
	length := max(roundTime, r.offer.Notice+noticeMore)
	gap := time.Second
	millis := func(low, high float64) time.Duration {
		return time.Duration(r.between(low, high)) * time.Millisecond
	}
	switch alone := !strings.Contains(r.Nemesis, ","); {
	case rest > 0:
		length = 0 // the default is long enough for tombstones to expire
	case t.sequence || !alone || does(t.FaultChoice, lasting):
		gap = 2 * time.Second
	case does(t.FaultChoice, harness.KillsNodes) && (cycle == 0 || t.functions || !r.oneIn(6)):
		if r.set("fault-time", millis(30, 300)) {
			gap, length, r.FaultsUntil = millis(150, 600), rapidTime, rapidUntil
		}
	case cycle > 0 && r.oneIn(2):
		r.set("fault-time", max(r.offer.Notice/2, time.Second)+millis(100, 1000))
	}
	r.set("gap-time", gap)
	if r.Time != 0 {
		r.FaultsUntil = 0
	}
	r.Time = cmp.Or(r.Time, length)
	r.FaultsUntil = cmp.Or(r.FaultsUntil, 2*r.Time)
}

// drawLoad chooses the rate, the clients, the mix, the keys and the size of values. Each stays at
// its default in some rounds, as in swarm testing.
func (r *round) drawLoad(t theme) {
	adjustable := r.offer.Traits[r.Workload].Adjustable
	can := func(flag string) bool { return slices.Contains(adjustable, flag) }
	if r.OpsUntil = roundOps; can(harness.AdjustValueSize) && r.oneIn(3) {
		limit := float64(cmp.Or(r.offer.ValueLimit, valueLimit))
		if t.Kind == nemesis.CrashKind { // large values would leave time for few crashes
			limit = min(limit, 8<<10)
		}
		r.set(harness.AdjustValueSize, fmt.Sprint(int(min(limit, r.between(16, 2*limit))), "B"))
	}
	size, _ := engine.ParseSize(r.flags.Get(harness.AdjustValueSize))
	r.valueBytes = int(size)
	rate := 0.0
	if can(harness.AdjustWrites) {
		crashes := r.Workload == kv.Unique && does(t.FaultChoice, harness.KillsNodes)
		switch level := r.rand.IntN(6); {
		case t.Kind == nemesis.CrashKind: // a held thread needs only a few writes in flight
			rate = math.Round(r.between(60, 250))
		case level == 0 || level < 3 && crashes:
			rate = saturatingRate
		case level < 4:
			rate = math.Round(r.between(200, 2000))
		}
		if crashes {
			r.set(harness.AdjustWrites, 80+r.rand.IntN(16))
		} else if r.oneIn(2) {
			r.set(harness.AdjustWrites, 20+r.rand.IntN(71))
		}
	}
	if can(harness.AdjustKeys) && r.oneIn(3) {
		r.set(harness.AdjustKeys, int(r.between(10, 100_000)))
	}
	if most := float64(byteRate / max(size, 1)); most < cmp.Or(rate, 200) {
		rate = max(most, 5)
	}
	if size > 0 {
		r.OpsUntil = int(min(roundOps, max(roundBytes/size, 100)))
	}
	if r.Rate == 0 && rate > 0 {
		r.Rate = rate
		r.drawClients()
	}
	r.allowShedding()
}

// allowShedding marks a load that may saturate the store, which may then shed it.
func (r *round) allowShedding() {
	r.heavy = r.Rate > 500 || r.Rate*float64(r.valueBytes) > 1<<20
	if r.heavy {
		r.set("availability", "none")
	}
}

// drawClients chooses enough clients for the rate.
func (r *round) drawClients() {
	nodes := float64(cmp.Or(r.Nodes, r.offer.Nodes))
	least, most := 2*nodes, max(48, 4*nodes)
	if r.offer.Programs {
		most = 4 * nodes
	}
	if r.Rate == saturatingRate {
		least = max(least, most/2)
	}
	r.Concurrency = cmp.Or(r.Concurrency, int(r.between(least, most+1)))
}

// describe names the round in a line of progress.
func (r round) describe(workload string) string {
	var more []string
	if r.Rate == saturatingRate {
		more = append(more, "saturating load")
	} else if r.Rate > 0 {
		more = append(more, fmt.Sprintf("%g/s", r.Rate))
	}
	if r.valueBytes > 0 {
		more = append(more, fmt.Sprintf("values of %d bytes", r.valueBytes))
	}
	text := workload + " under " + r.Nemesis
	if len(more) > 0 {
		text += " (" + strings.Join(more, ", ") + ")"
	}
	return text
}
