package hunt

import (
	"cmp"
	"math"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/nemesis"
)

// Limits of a round, which bound the harness's memory and the store's disk.
const (
	roundOpsMax      = 50_000
	roundBytesMax    = 300 << 20 // if all lines of the history were writes
	valueByteRateMax = 8 << 20   // of values, each second
	// defaultValueLimit is the largest value for a store that states no limit.
	defaultValueLimit   = 64 << 10
	mediumValueBytesMax = 4 << 10
)

const (
	lightRate            = 50  // for rapid faults
	usualRate            = 200 // about the default of a workload
	bulkRate             = 300 // for a crash that loses only the writes of a moment
	heavyRate            = 500
	saturatingRate       = 20_000 // more than the clients of one round can reach
	roundTime            = 20 * time.Second
	shortestLoad         = 10 * time.Second
	rapidFaultsLoad      = 10 * time.Second // which restarts and verification stretch to about a minute
	loadTimeBeyondNotice = 15 * time.Second // a load is this much longer than the store's --notice
	// mixedExpiryLoadMax is the longest load that one workload of a mixed round can ask for.
	mixedExpiryLoadMax = time.Minute
	// If the turns of a brief pattern would take longer than briefTurnsMax, faults last
	// briefFaultTime.
	briefTurnsMax, briefFaultTime = time.Minute, 2 * time.Second
	usualGap                      = 2 * time.Second
	restartTimeAllowance          = 15 * time.Second // by which restarts may stretch even a short load
)

// dataForms returns the forms that the data of a round can have.
func (p *planner) dataForms(s faultSelection, workloads []string) []string {
	sized := p.userChoices.ValueSize == "" && len(p.workloadsAccepting(harness.AdjustValueSize, workloads)) > 0
	possible := map[string]bool{
		unusualKeys: !p.plainKeys, mediumValues: sized,
		largeValues: sized && s.faults[0].kind != nemesis.CrashKind, // too few would reach a point
	}
	return append(filter([]string{unusualKeys, mediumValues, largeValues}, func(form string) bool {
		return p.offer.StartsNodes && possible[form] && (s.dataForms == nil || slices.Contains(s.dataForms, form))
	}), plainData)
}

// fillRound adds the faults, the load and the times to a round. Nodes that the hunt did not start
// keep the default load.
func (p *planner) fillRound(r *round, s faultSelection, workloads []string) {
	r.Pattern, r.Nemesis = s.name, s.nemesisFlag()
	switch r.Form {
	case unusualKeys:
		r.UnusualKeys = true
	case mediumValues:
		r.ValueSize = formatByteSize(min(p.offer.ValueLimit, p.drawLogUniform(intRange{64, mediumValueBytesMax})))
	case largeValues:
		r.ValueSize = formatByteSize(p.offer.ValueLimit)
	}

	if r.ValueSize != p.userChoices.ValueSize {
		workloads = p.workloadsAccepting(harness.AdjustValueSize, workloads)
	}

	r.Workload = joinWorkloads(workloads)
	p.drawLoadAndFaultTimes(r, s.faultPattern)
	if !p.offer.StartsNodes {
		return
	}

	r.OpsUntil = r.opsMax()
	if s.drawTraffic != nil {
		s.drawTraffic(p, r)
	} else {
		p.drawUsualTraffic(r)
	}
	r.skipAvailabilityIfHeavy()
}

// opsMax returns the number of operations at which a round reaches one of its limits.
func (r round) opsMax() int { return min(roundOpsMax, max(roundBytesMax/max(r.valueBytes(), 1), 100)) }

func (p *planner) oneIn(n int) bool { return p.rand.IntN(n) == 0 }

// drawLogUniform draws from a span so that every order of magnitude is equally likely.
func (p *planner) drawLogUniform(r intRange) int {
	return int(float64(r.low) * math.Pow(float64(r.high)/float64(r.low), p.rand.Float64()))
}

// overlapMode returns how the faults of a pattern overlap. Only the hunt's own nodes get aimed
// faults.
func (p *planner) overlapMode(pt *faultPattern) string {
	if pt.overlap == engine.OverlapWindows && !p.offer.StartsNodes {
		return engine.OverlapNone
	}
	return pt.overlap
}

// loadTimeForAllFaultKinds returns the length of a load in which each kind of fault has its turn.
func (p *planner) loadTimeForAllFaultKinds(t engine.Test) time.Duration {
	setDefault(&t.Availability, p.offer.Availability)
	setDefault(&t.Nodes, p.offer.Nodes)
	return t.LoadTimeForFaultTurns(p.offer.TimeLimits, p.offer.Events)
}

// loadTimeForExpiry returns the load that a round's workloads need for values or tombstones to
// expire.
func (p *planner) loadTimeForExpiry(r round) (rest time.Duration) {
	for _, name := range r.workloads() {
		rest = max(rest, p.offer.Traits[name].KeyIdleTime*3/2)
	}
	return rest
}

// drawLoadAndFaultTimes chooses how long the load and its faults last. Unless the pattern says
// otherwise, faults outlast the store's failure detection.
func (p *planner) drawLoadAndFaultTimes(r *round, pt *faultPattern) {
	if pt.notice > 0 {
		r.TimeLimits.Notice = max(pt.notice, p.offer.Notice)
	}
	length := max(roundTime, max(pt.notice, p.offer.Notice)+loadTimeBeyondNotice)
	isSweep := r.Purpose == forSweep && pt != movingDataPattern // which needs time for its companions
	if isSweep {
		length = shortestLoad
	}
	if pt.faultMillis != (intRange{}) && r.FaultTime == 0 {
		r.FaultTime = time.Duration(p.drawLogUniform(pt.faultMillis)) * time.Millisecond
		setDefault(&r.GapTime, time.Duration(p.drawLogUniform(pt.gapMillis))*time.Millisecond)
		length = cmp.Or(pt.load, length)
	}

	if pt.overlap != "" && p.offer.CanAlternateFaults {
		setDefault(&r.Overlap, p.overlapMode(pt))
		if pt.brief && p.loadTimeForAllFaultKinds(r.Test) > briefTurnsMax {
			setDefault(&r.FaultTime, briefFaultTime)
		}
		length = max(length, p.loadTimeForAllFaultKinds(r.Test))
	} else if p.offer.StartsNodes {
		setDefault(&r.GapTime, usualGap)
	}

	if pt.countsInstants || pt.notice > 0 || isSweep {
		setDefault(&r.Time, length)
	}

	// By default, a workload that runs alone gets the time for its tombstones to expire.
	if rest := p.loadTimeForExpiry(*r); rest == 0 || len(r.workloads()) > 1 {
		setDefault(&r.Time, max(length, min(rest, mixedExpiryLoadMax)))
	}
	// However slow restarts are, every kind of fault must have its turn.
	if p.offer.StartsNodes && r.UpgradeFrom == "" && r.Time > 0 && !isSweep {
		r.FaultsUntil = max(2*r.Time, r.Time+restartTimeAllowance)
	}
}

// workloadsAccepting returns the workloads that take a flag.
func (p *planner) workloadsAccepting(flag string, workloads []string) []string {
	return filter(workloads, func(name string) bool {
		return slices.Contains(p.offer.Traits[name].Adjustable, flag)
	})
}

func (p *planner) allWorkloadsAccept(flag string, r round) bool {
	return len(p.workloadsAccepting(flag, r.workloads())) == len(r.workloads())
}

// drawUsualTraffic leaves each aspect of the traffic at its default in most rounds (swarm testing).
func (p *planner) drawUsualTraffic(r *round) {
	if p.allWorkloadsAccept(harness.AdjustWrites, *r) && p.oneIn(2) {
		setDefault(&r.Writes, 20+p.rand.IntN(71))
	}
	p.drawRateClientsAndKeys(r, p.oneIn(6))
}

// drawWriteHeavyTraffic keeps many writes in flight.
func (p *planner) drawWriteHeavyTraffic(r *round) {
	if p.allWorkloadsAccept(harness.AdjustWrites, *r) {
		setDefault(&r.Writes, 80+p.rand.IntN(16))
	}
	p.drawRateClientsAndKeys(r, p.oneIn(2))
}

// drawSteadyWrites keeps some writes in flight, but writes few enough keys to check them quickly.
// The values are large enough to make a store flush or switch its log within seconds.
func (p *planner) drawSteadyWrites(r *round) {
	if p.allWorkloadsAccept(harness.AdjustValueSize, *r) {
		setDefault(&r.ValueSize, formatByteSize(min(p.offer.ValueLimit, mediumValueBytesMax)))
	}
	setDefault(&r.Rate, min(usualRate, p.rateMax))
	p.drawLightTraffic(r)
	r.FaultsUntil = r.Time + restartTimeAllowance
}

// drawSweepTraffic is for a round that mostly waits, with clients on all nodes.
func (p *planner) drawSweepTraffic(r *round) { setDefault(&r.Rate, sweepRate) }

// drawLightTraffic spends few operations on each fault. So few cannot show an outage, and the faults
// leave no time for one.
func (p *planner) drawLightTraffic(r *round) {
	if p.allWorkloadsAccept(harness.AdjustWrites, *r) {
		setDefault(&r.Writes, 80)
	}

	if slices.Contains(parseFaultList(r.Nemesis), crashDegraded) {
		setDefault(&r.Rate, min(bulkRate, p.rateMax))
	}

	setDefault(&r.Rate, lightRate)
	setDefault(&r.Availability, "none")
	r.FaultsUntil = max(r.FaultsUntil, 8*r.Time)
}

// drawRateClientsAndKeys chooses the rate, the clients and the number of keys.
func (p *planner) drawRateClientsAndKeys(r *round, saturate bool) {
	rate := 0
	switch {
	case !p.allWorkloadsAccept(harness.AdjustWrites, *r), r.RunsFaultKindsInSequence(), len(r.workloads()) > 1:
	case engine.ListsFaultKind(r.Nemesis, nemesis.CrashKind): // a held thread needs only a few writes
		rate = p.drawLogUniform(intRange{60, 250})
	case saturate:
		rate = saturatingRate
	case p.oneIn(2):
		rate = p.drawLogUniform(intRange{usualRate, 2000})
	}

	if p.allWorkloadsAccept(harness.AdjustKeys, *r) && p.oneIn(3) {
		setDefault(&r.Keys, p.drawLogUniform(intRange{10, 100_000}))
	}

	most := min(int(p.rateMax), valueByteRateMax/max(r.valueBytes(), 1))
	if r.valueBytes() > mediumValueBytesMax { // the operations must last for all faults, beside the samples
		most = min(most, r.OpsUntil/3/int(max(r.Time, roundTime).Seconds()))
	}
	if most < cmp.Or(rate, usualRate) {
		rate = max(most, 5)
	}
	if r.Rate == 0 && rate > 0 {
		r.Rate = float64(rate)
		setDefault(&r.Concurrency, p.drawClientCount(*r))
	}
}

// drawClientCount chooses enough clients for the rate.
func (p *planner) drawClientCount(r round) int {
	nodes := cmp.Or(r.Nodes, p.offer.Nodes)
	least, most := 2*nodes, max(48, 4*nodes)
	if p.offer.Programs {
		most = 4 * nodes
	}
	if r.Rate == saturatingRate {
		least = max(least, most/2)
	}
	return p.drawLogUniform(intRange{least, most + 1})
}
