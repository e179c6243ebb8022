package realnodes

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/engine"
	"cartwheel/nemesis"
	"cartwheel/workloads/together"
)

// Limits of a round, which bound the harness's memory and the store's disk.
const (
	roundOps   = 25_000 // twice as many if kinds of fault take turns
	roundBytes = 100 << 20
	byteRate   = 8 << 20 // of values, each second
	// valueLimit is the largest value for a store that states no limit.
	valueLimit = 64 << 10
	// smallValues is the limit of rounds that need time for many faults.
	smallValues = 2 << 10
)

const (
	usualRate      = 200 // about the default of a workload
	heavyRate      = 500
	saturatingRate = 20_000 // more than the clients of one round can reach
	contendersMin  = 3      // up to five clients share a key
	roundTime      = 20 * time.Second
	rapidTime      = 10 * time.Second // as planned; restarts stretch it
	noticeMore     = 15 * time.Second // a load is this much longer than the store's --notice
	// restMax is the longest load that one workload of a mixed round can ask for.
	restMax = time.Minute
)

// draw fills in an outline. Nodes that the hunt did not start keep the default load.
func (p *planner) draw(o outline, seed uint64) round {
	r, workloads := round{Knobs: p.varied, outline: o}, p.workloads(o)
	r.Seed, r.Nemesis = seed, o.nemesis()
	if len(o.faults) == 1 {
		o.overlap = ""
	}
	if p.offer.Own {
		r.OpsUntil = roundOps
		if o.overlap != "" {
			r.OpsUntil *= 2
		}
		// Later rounds cannot read unusual keys again.
		if r.endsCluster() && r.UpgradeFrom == "" || !o.opening && p.oneIn(3) {
			r.set("unusual-keys", true)
		}
		if o.contended {
			r.Rate = cmp.Or(r.Rate, p.rateMax)
			r.Concurrency = cmp.Or(r.Concurrency, contendersMin+p.rand.IntN(3))
		} else if !o.opening {
			workloads = p.drawValues(&r, o, workloads)
			p.drawTraffic(&r, o, workloads)
		}
		if size := r.valueBytes(); size > 0 {
			r.OpsUntil = min(r.OpsUntil, max(roundBytes/size, 100))
		}
		r.allowShedding()
	}
	r.Workload = strings.Join(workloads, together.Separator)
	p.drawTimes(&r, o, workloads)
	return r
}

func (p *planner) oneIn(n int) bool { return p.rand.IntN(n) == 0 }

// between draws from low to high so that every order of magnitude is equally likely.
func (p *planner) between(low, high int) int {
	return int(float64(low) * math.Pow(float64(high)/float64(low), p.rand.Float64()))
}

func (p *planner) millis(low, high int) time.Duration {
	return time.Duration(p.between(low, high)) * time.Millisecond
}

// timeForTurns returns the length of a load in which each kind has its turn.
func (p *planner) timeForTurns(o outline) time.Duration {
	t, flags := engine.Test{Nemesis: o.nemesis(), Overlap: o.overlap}, flagsOf(p.knobs)
	t.FaultTime, _ = time.ParseDuration(flags.Get("fault-time")) // 0 if it was not given
	t.GapTime, _ = time.ParseDuration(flags.Get("gap-time"))
	return t.TimeForTurns(p.offer.Pace, p.offer.Events)
}

// drawTimes chooses how long the load and its faults last. Faults outlast the store's failure
// detection, or end at about the time when it reacts.
func (p *planner) drawTimes(r *round, o outline, workloads []string) {
	var rest time.Duration
	for _, name := range workloads {
		rest = max(rest, 2*p.offer.Traits[name].Rest)
	}
	length := max(roundTime, p.offer.Notice+noticeMore, min(rest, restMax))
	switch {
	case o.overlap != "":
		r.set("overlap", o.overlap)
		length = max(length, p.timeForTurns(o))
	case len(workloads) == 1 && (rest > 0 || !p.offer.Own):
		length = 0 // the default is long enough for tombstones to expire
	case !p.offer.Own:
	case o.rapid && r.set("fault-time", p.millis(30, 300)):
		r.set("gap-time", p.millis(150, 600))
		length = rapidTime
	case o.single && p.oneIn(2):
		r.set("fault-time", max(p.offer.Notice/2, time.Second)+p.millis(100, 1000))
		r.set("gap-time", time.Second)
	default:
		r.set("gap-time", 2*time.Second)
	}
	r.Time = cmp.Or(r.Time, length)
	if p.offer.Own && r.UpgradeFrom == "" {
		r.FaultsUntil = 3 * r.Time
	}
}

// taking returns the workloads that take a flag.
func (p *planner) taking(flag string, workloads []string) []string {
	return slices.DeleteFunc(slices.Clone(workloads), func(name string) bool {
		return !slices.Contains(p.offer.Traits[name].Adjustable, flag)
	})
}

// drawValues chooses the size of values, and returns the workloads that can have it. Like all
// parts of the load, it keeps its default in most rounds (swarm testing).
func (p *planner) drawValues(r *round, o outline, workloads []string) []string {
	sized, limit := p.taking(harness.AdjustValueSize, workloads), p.offer.ValueLimit
	if len(sized) == 0 || !p.oneIn(3) {
		return workloads
	}
	if o.overlap != "" || o.faults[0].Kind == nemesis.CrashKind {
		limit = min(limit, smallValues)
	}
	r.set(harness.AdjustValueSize, fmt.Sprint(min(limit, p.between(16, 2*limit)), "B"))
	return sized
}

// drawTraffic chooses the rate, the clients, the share of writes and the number of keys.
func (p *planner) drawTraffic(r *round, o outline, workloads []string) {
	can := func(flag string) bool { return len(p.taking(flag, workloads)) == len(workloads) }
	rate := 0
	switch level := p.rand.IntN(6); {
	case len(workloads) > 1 && level < 2:
		rate = p.between(usualRate, heavyRate)
	case !can(harness.AdjustWrites), o.overlap != "":
	case o.faults[0].Kind == nemesis.CrashKind: // a held thread needs only a few writes in flight
		rate = p.between(60, 250)
	case level == 0 || level < 3 && o.rapid:
		rate = saturatingRate
	case level < 4:
		rate = p.between(usualRate, 2000)
	}
	if can(harness.AdjustWrites) && o.rapid {
		r.set(harness.AdjustWrites, 80+p.rand.IntN(16))
	} else if can(harness.AdjustWrites) && p.oneIn(2) {
		r.set(harness.AdjustWrites, 20+p.rand.IntN(71))
	}
	if can(harness.AdjustKeys) && p.oneIn(3) {
		r.set(harness.AdjustKeys, p.between(10, 100_000))
	}
	most := min(int(p.rateMax), byteRate/max(r.valueBytes(), 1))
	if most < cmp.Or(rate, usualRate) {
		rate = max(most, 5)
	}
	if r.Rate == 0 && rate > 0 {
		r.Rate = float64(rate)
		r.Concurrency = cmp.Or(r.Concurrency, p.drawClients(*r))
	}
}

// drawClients chooses enough clients for the rate.
func (p *planner) drawClients(r round) int {
	nodes := cmp.Or(r.Nodes, p.offer.Nodes)
	least, most := 2*nodes, max(48, 4*nodes)
	if p.offer.Programs {
		most = 4 * nodes
	}
	if r.Rate == saturatingRate {
		least = max(least, most/2)
	}
	return p.between(least, most+1)
}
