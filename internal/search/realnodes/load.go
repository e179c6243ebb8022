package realnodes

import (
	"cmp"
	"math"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/engine"
	"cartwheel/nemesis"
)

// Limits of a round, which bound the harness's memory and the store's disk.
const (
	roundOps   = 50_000
	roundBytes = 300 << 20 // if all lines of the history were writes
	byteRate   = 8 << 20   // of values, each second
	// valueLimit is the largest value for a store that states no limit.
	valueLimit = 64 << 10
	mediumMax  = 4 << 10
)

const (
	usualRate      = 200 // about the default of a workload
	heavyRate      = 500
	saturatingRate = 20_000 // more than the clients of one round can reach
	roundTime      = 20 * time.Second
	shortestLoad   = 10 * time.Second
	noticeMore     = 15 * time.Second // a load is this much longer than the store's --notice
	// restMax is the longest load that one workload of a mixed round can ask for.
	restMax = time.Minute
	// If the turns of a brief pattern would take longer than briefTurnsMax, faults last briefFault.
	briefTurnsMax, briefFault = time.Minute, 2 * time.Second
	usualGap                  = 2 * time.Second
	restartsTime              = 15 * time.Second // by which restarts may stretch even a short load
)

// forms returns the forms that the data of a round can have.
func (p *planner) forms(o outline, workloads []string) []string {
	sized := p.given.ValueSize == "" && len(p.taking(harness.AdjustValueSize, workloads)) > 0
	possible := map[string]bool{
		unusualKeys: !p.plainKeys, mediumValues: sized,
		largeValues: sized && o.faults[0].kind != nemesis.CrashKind, // too few would reach a point
	}
	return append(filter([]string{unusualKeys, mediumValues, largeValues}, func(form string) bool {
		return p.offer.Own && possible[form] && (o.forms == nil || slices.Contains(o.forms, form))
	}), plainData)
}

// fill adds the faults, the load and the times to a round. Nodes that the hunt did not start keep
// the default load.
func (p *planner) fill(r *round, o outline, workloads []string) {
	r.Pattern, r.Nemesis = o.name, o.nemesis()
	switch r.Form {
	case unusualKeys:
		r.UnusualKeys = true
	case mediumValues:
		r.ValueSize = sizeOf(min(p.offer.ValueLimit, p.between(span{64, mediumMax})))
	case largeValues:
		r.ValueSize = sizeOf(p.offer.ValueLimit)
	}
	if r.ValueSize != p.given.ValueSize {
		workloads = p.taking(harness.AdjustValueSize, workloads)
	}
	r.Workload = mix(workloads)
	p.drawTimes(r, o.pattern)
	if !p.offer.Own {
		return
	}
	r.OpsUntil = r.opsMax()
	if o.traffic != nil {
		o.traffic(p, r)
	} else {
		p.usualTraffic(r)
	}
	r.allowShedding()
}

// opsMax returns the number of operations at which a round reaches one of its limits.
func (r round) opsMax() int { return min(roundOps, max(roundBytes/max(r.valueBytes(), 1), 100)) }

func (p *planner) oneIn(n int) bool { return p.rand.IntN(n) == 0 }

// between draws from a span so that every order of magnitude is equally likely.
func (p *planner) between(s span) int {
	return int(float64(s.low) * math.Pow(float64(s.high)/float64(s.low), p.rand.Float64()))
}

// overlap returns how the faults of a pattern overlap. Only the hunt's own nodes get aimed faults.
func (p *planner) overlap(pt *pattern) string {
	if pt.overlap == engine.OverlapWindows && !p.offer.Own {
		return engine.OverlapNone
	}
	return pt.overlap
}

// timeForTurns returns the length of a load in which each kind of fault has its turn.
func (p *planner) timeForTurns(t engine.Test) time.Duration {
	setDefault(&t.Availability, p.offer.Availability)
	setDefault(&t.Nodes, p.offer.Nodes)
	return t.TimeForTurns(p.offer.Pace, p.offer.Events)
}

// rest returns the load that a round's workloads need for values or tombstones to expire.
func (p *planner) rest(r round) (rest time.Duration) {
	for _, name := range r.workloads() {
		rest = max(rest, p.offer.Traits[name].Rest*3/2)
	}
	return rest
}

// drawTimes chooses how long the load and its faults last. Unless the pattern says otherwise,
// faults outlast the store's failure detection.
func (p *planner) drawTimes(r *round, pt *pattern) {
	length := max(roundTime, p.offer.Notice+noticeMore)
	if pt.faultMillis != (span{}) && r.FaultTime == 0 {
		r.FaultTime = time.Duration(p.between(pt.faultMillis)) * time.Millisecond
		setDefault(&r.GapTime, time.Duration(p.between(pt.gapMillis))*time.Millisecond)
		length = cmp.Or(pt.load, length)
	}
	if pt.overlap != "" && p.offer.Turns {
		setDefault(&r.Overlap, p.overlap(pt))
		if pt.brief && p.timeForTurns(r.Test) > briefTurnsMax {
			setDefault(&r.FaultTime, briefFault)
		}
		length = max(length, p.timeForTurns(r.Test))
	} else if p.offer.Own {
		setDefault(&r.GapTime, usualGap)
	}
	// By default, a workload that runs alone gets the time for its tombstones to expire.
	if rest := p.rest(*r); rest == 0 || len(r.workloads()) > 1 {
		setDefault(&r.Time, max(length, min(rest, restMax)))
	}
	if p.offer.Own && r.UpgradeFrom == "" && r.Time > 0 {
		r.FaultsUntil = max(2*r.Time, r.Time+restartsTime)
	}
}

// taking returns the workloads that take a flag.
func (p *planner) taking(flag string, workloads []string) []string {
	return filter(workloads, func(name string) bool {
		return slices.Contains(p.offer.Traits[name].Adjustable, flag)
	})
}

func (p *planner) allTake(flag string, r round) bool {
	return len(p.taking(flag, r.workloads())) == len(r.workloads())
}

// usualTraffic leaves each aspect of the traffic at its default in most rounds (swarm testing).
func (p *planner) usualTraffic(r *round) {
	if p.allTake(harness.AdjustWrites, *r) && p.oneIn(2) {
		setDefault(&r.Writes, 20+p.rand.IntN(71))
	}
	p.drawRate(r, p.oneIn(6))
}

// mostlyWrites keeps many writes in flight.
func (p *planner) mostlyWrites(r *round) {
	if p.allTake(harness.AdjustWrites, *r) {
		setDefault(&r.Writes, 80+p.rand.IntN(16))
	}
	p.drawRate(r, p.oneIn(2))
}

// oneHotKey uses three to five clients, because up to five share a key.
func (p *planner) oneHotKey(r *round) {
	setDefault(&r.Rate, p.rateMax)
	setDefault(&r.Concurrency, 3+p.rand.IntN(3))
}

// drawRate chooses the rate, the clients and the number of keys.
func (p *planner) drawRate(r *round, saturate bool) {
	rate := 0
	switch {
	case !p.allTake(harness.AdjustWrites, *r), r.TakesTurns(), len(r.workloads()) > 1:
	case engine.Includes(r.Nemesis, nemesis.CrashKind): // a held thread needs only a few writes
		rate = p.between(span{60, 250})
	case saturate:
		rate = saturatingRate
	case p.oneIn(2):
		rate = p.between(span{usualRate, 2000})
	}
	if p.allTake(harness.AdjustKeys, *r) && p.oneIn(3) {
		setDefault(&r.Keys, p.between(span{10, 100_000}))
	}
	most := min(int(p.rateMax), byteRate/max(r.valueBytes(), 1))
	if r.valueBytes() > mediumMax { // the operations must last for all faults, beside the samples
		most = min(most, r.OpsUntil/3/int(max(r.Time, roundTime).Seconds()))
	}
	if most < cmp.Or(rate, usualRate) {
		rate = max(most, 5)
	}
	if r.Rate == 0 && rate > 0 {
		r.Rate = float64(rate)
		setDefault(&r.Concurrency, p.drawClients(*r))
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
	return p.between(span{least, most + 1})
}
