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
	contendersMin  = 3      // up to five clients share a key
	roundTime      = 20 * time.Second
	rapidTime      = 10 * time.Second // as planned; restarts stretch it
	noticeMore     = 15 * time.Second // a load is this much longer than the store's --notice
	// restMax is the longest load that one workload of a mixed round can ask for.
	restMax = time.Minute
)

// formWeights says how often each form of data should be tried.
var formWeights = map[string]float64{
	plainData: 4, unusualKeys: 2.5, largeValues: 1.1, mediumValues: 0.9,
}

// draw chooses the form of an outline's data, and returns its round.
func (p *planner) draw(o outline, workloads []string, seed uint64) round {
	form := leastTried(p, p.forms(o, workloads), func(form string) (float64, []string) {
		rows := []string{o.name + " with " + form, form}
		if o.pattern == movingData && form == unusualKeys { // transfers encode keys their own way
			return 2 * formWeights[plainData], rows
		}
		return formWeights[form], rows
	})
	return p.fill(round{Knobs: p.varied, outline: o, form: form}, workloads, seed)
}

// forms returns those that the data of a round can have. Large values leave too few operations for
// moving data and for crash points.
func (p *planner) forms(o outline, workloads []string) []string {
	forms := []string{plainData}
	if !p.offer.Own || o.pattern == contention {
		return forms
	}
	forms = append(forms, unusualKeys)
	given := flagsOf(p.knobs).Has(harness.AdjustValueSize)
	if given || len(p.taking(harness.AdjustValueSize, workloads)) == 0 {
		return forms
	}
	forms = append(forms, mediumValues)
	if o.pattern != movingData && o.faults[0].kind != nemesis.CrashKind {
		forms = append(forms, largeValues)
	}
	return forms
}

// fill adds the load and the times to a round. Nodes that the hunt did not start keep the default
// load.
func (p *planner) fill(r round, workloads []string, seed uint64) round {
	r.Seed, r.Nemesis = seed, r.outline.nemesis()
	switch r.form {
	case unusualKeys:
		r.set("unusual-keys", true)
	case mediumValues:
		size := min(p.offer.ValueLimit, p.between(64, mediumMax))
		r.set(harness.AdjustValueSize, fmt.Sprint(size, "B"))
	case largeValues:
		r.set(harness.AdjustValueSize, fmt.Sprint(p.offer.ValueLimit, "B"))
	}
	if r.form == mediumValues || r.form == largeValues {
		workloads = p.taking(harness.AdjustValueSize, workloads)
	}
	r.Workload = strings.Join(workloads, together.Separator)
	p.drawTimes(&r, workloads)
	if !p.offer.Own {
		return r
	}
	r.OpsUntil = r.opsMax()
	if r.outline.pattern == contention {
		r.Rate = cmp.Or(r.Rate, p.rateMax)
		r.Concurrency = cmp.Or(r.Concurrency, contendersMin+p.rand.IntN(3))
	} else {
		p.drawTraffic(&r, workloads)
	}
	r.allowShedding()
	return r
}

// opsMax returns the number of operations at which a round reaches one of its limits.
func (r round) opsMax() int { return min(roundOps, max(roundBytes/max(r.valueBytes(), 1), 100)) }

func (p *planner) oneIn(n int) bool { return p.rand.IntN(n) == 0 }

// between draws from low to high so that every order of magnitude is equally likely.
func (p *planner) between(low, high int) int {
	return int(float64(low) * math.Pow(float64(high)/float64(low), p.rand.Float64()))
}

func (p *planner) millis(low, high int) time.Duration {
	return time.Duration(p.between(low, high)) * time.Millisecond
}

// overlap returns that of an outline. Only the hunt's own nodes get aimed faults.
func (p *planner) overlap(o outline) string {
	if o.overlap == engine.OverlapWindows && !p.offer.Own {
		return engine.OverlapNone
	}
	return o.overlap
}

// timeForTurns returns the length of a load in which each kind has its turn.
func (p *planner) timeForTurns(o outline) time.Duration {
	t, flags := engine.Test{Nemesis: o.nemesis(), Overlap: p.overlap(o)}, flagsOf(p.knobs)
	t.Availability, t.Nodes = p.offer.Availability, cmp.Or(p.varied.Nodes, p.offer.Nodes)
	t.FaultTime, _ = time.ParseDuration(flags.Get("fault-time")) // 0 if it was not given
	t.GapTime, _ = time.ParseDuration(flags.Get("gap-time"))
	return t.TimeForTurns(p.offer.Pace, p.offer.Events)
}

// drawTimes chooses how long the load and its faults last. Faults outlast the store's failure
// detection, or end at about the time when it reacts.
func (p *planner) drawTimes(r *round, workloads []string) {
	o := r.outline
	var rest time.Duration
	for _, name := range workloads {
		rest = max(rest, p.offer.Traits[name].Rest*3/2)
	}
	length := max(roundTime, p.offer.Notice+noticeMore, min(rest, restMax))
	switch {
	case o.overlap != "" && p.offer.Turns:
		r.set("overlap", p.overlap(o))
		if o.pattern == shortFaults {
			r.set("fault-time", p.millis(600, 1200))
			r.set("gap-time", 100*time.Millisecond)
			break
		}
		length = max(length, p.timeForTurns(o))
	case o.pattern == rapid && r.set("fault-time", p.millis(30, 300)):
		r.set("gap-time", p.millis(150, 600))
		length = max(rapidTime, min(rest, restMax))
	case p.offer.Own:
		r.set("gap-time", 2*time.Second)
	}
	if len(workloads) == 1 && rest > 0 {
		length = 0 // the default is long enough for tombstones to expire
	}
	r.Time = cmp.Or(r.Time, length)
	if p.offer.Own && r.UpgradeFrom == "" {
		r.FaultsUntil = 2 * r.Time
	}
	if o.pattern == rapid && r.FaultsUntil > 0 { // its restarts take longer than its faults
		r.FaultsUntil = max(5*rapidTime/2, r.Time+rapidTime)
	}
}

// taking returns the workloads that take a flag.
func (p *planner) taking(flag string, workloads []string) []string {
	return slices.DeleteFunc(slices.Clone(workloads), func(name string) bool {
		return !slices.Contains(p.offer.Traits[name].Adjustable, flag)
	})
}

// drawTraffic chooses the rate, the clients, the share of writes and the number of keys. Each keeps
// its default in most rounds (swarm testing).
func (p *planner) drawTraffic(r *round, workloads []string) {
	o := r.outline
	can := func(flag string) bool { return len(p.taking(flag, workloads)) == len(workloads) }
	rate := 0
	switch level := p.rand.IntN(6); {
	case !can(harness.AdjustWrites), o.overlap != "", len(workloads) > 1:
	case o.faults[0].kind == nemesis.CrashKind: // a held thread needs only a few writes in flight
		rate = p.between(60, 250)
	case level == 0 || level < 3 && o.pattern == rapid:
		rate = saturatingRate
	case level < 4:
		rate = p.between(usualRate, 2000)
	}
	if can(harness.AdjustWrites) && o.pattern == rapid {
		r.set(harness.AdjustWrites, 80+p.rand.IntN(16))
	} else if can(harness.AdjustWrites) && p.oneIn(2) {
		r.set(harness.AdjustWrites, 20+p.rand.IntN(71))
	}
	if can(harness.AdjustKeys) && p.oneIn(3) {
		r.set(harness.AdjustKeys, p.between(10, 100_000))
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
