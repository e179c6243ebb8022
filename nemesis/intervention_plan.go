package nemesis

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/schedule"
)

const (
	// The first intervention comes when the cluster has data, and has collected tombstones.
	firstInterventionAt = 6 * time.Second
	// Interventions follow each other at once, so that a node can stay down for several.
	interventionGap = time.Millisecond
	interventionMin = 3 * time.Second
	interventionMax = 6 * time.Second
	timeToLeave     = 3 * time.Second // for a spare, after its intervention
	lastAnswerDelay = time.Second     // for all nodes to meet before the last answer
	lastCalmPeriod  = 4 * time.Second // ends each plan, so that some requests must succeed
)

// An interventionPlanner draws the interventions of one run.
type interventionPlanner struct {
	*rand.Rand
	nodes  []harness.NodeID
	timing schedule.Timing
	wipes  bool // disks may be wiped; reads are then not required to be recent
	spares int

	faults []harness.Fault
	at     time.Duration // when the next intervention begins
	// For the time of each backup and for the present: the nodes that may not know the members. A
	// grown cluster has them only on its disks, so one disk must always know them.
	uninformed [][]harness.NodeID
	// For the same times: the number of the last backup whose history of layouts each disk continues.
	continues    []map[harness.NodeID]int
	abandoned    map[int]bool // the backups whose history no disk has continued
	oldestBackup int          // the first backup of the present cluster
	// The nodes that have got a backup and no answer since. They may be fenced, and then do not
	// gossip.
	mayBeFenced []harness.NodeID
}

// planInterventions plans interventions without gaps between them. Each run has only some types of
// them, because that makes long sequences of one type likely.
func planInterventions(r *rand.Rand, nodes []harness.NodeID, span time.Duration, t schedule.Timing) []harness.Fault {
	t.FaultMin, t.FaultMax = cmp.Or(t.FaultMin, interventionMin), cmp.Or(t.FaultMax, interventionMax)
	p := &interventionPlanner{
		Rand: r, nodes: nodes, timing: t, wipes: r.IntN(2) == 0, at: firstInterventionAt,
		uninformed: [][]harness.NodeID{nodes, nil}, abandoned: map[int]bool{},
		continues: []map[harness.NodeID]int{{}, {}},
	}
	for _, n := range nodes {
		p.continues[1][n] = 1
	}

	types := []func(){p.addReplacement, p.addOutage}
	for _, add := range []func(){p.addReplacement, p.addFullDisks, p.addJoin, p.addRollingChange, p.addCalm} {
		if r.IntN(2) == 0 {
			types = append(types, add)
		}
	}

	if r.IntN(4) == 0 {
		types = append(types, p.addClusterRestore)
	}

	end := span - lastCalmPeriod - lastAnswerDelay - interventionGap
	for p.at < end {
		types[r.IntN(len(types))]()
	}
	return endWithCalm(p.faults, end, span)
}

// endWithCalm cuts a plan off at end. It adds an intervention that only answers the fenced nodes,
// and one that does nothing until the end of the load. It returns nil if the operator would do
// nothing at all.
func endWithCalm(faults []harness.Fault, end, span time.Duration) []harness.Fault {
	faults = slices.DeleteFunc(faults, func(f harness.Fault) bool { return f.Start+time.Second > end })
	acts := func(f harness.Fault) bool { return len(f.Nodes)+len(f.Intervention.Full) > 0 || f.Spare != "" }
	if !slices.ContainsFunc(faults, acts) {
		return nil
	}

	last := &faults[len(faults)-1]
	last.Stop = min(last.Stop, end)
	calm := func(start, stop time.Duration) harness.Fault {
		return harness.Fault{
			Kind: OperatorKind, Name: harness.TaskIntervention, Start: start + interventionGap, Stop: stop,
			Intervention: &harness.Intervention{Answer: cmp.Or(last.Intervention.Answer, harness.KeepData)},
		}
	}

	answered := last.Stop + lastAnswerDelay
	return schedule.Merge(faults, []harness.Fault{calm(last.Stop, answered), calm(answered, span-interventionGap)})
}

// add appends an intervention, unless it could make all nodes forget the members.
func (p *interventionPlanner) add(f harness.Fault, in harness.Intervention, length time.Duration) {
	now := p.uninformed[len(p.uninformed)-1]
	uninformed, mayBeFenced := slices.Concat(now, in.Wipe), without(p.mayBeFenced, in.Wipe)
	for _, r := range in.Restore {
		if r.NewCluster == "" {
			mayBeFenced = append(mayBeFenced, r.Node)
		}
		if slices.Contains(p.uninformed[max(len(p.uninformed)-1-r.Age, 0)], r.From) {
			uninformed = append(uninformed, r.Node)
		}
	}

	informed := without(p.nodes, uninformed)
	if len(informed) == 0 {
		return
	}

	gossiping := without(p.nodes, slices.Concat(in.Down, in.Full, mayBeFenced))
	if len(without(informed, slices.Concat(in.Down, mayBeFenced))) > 0 {
		uninformed = without(uninformed, gossiping)
	}
	p.uninformed = append(p.uninformed, uninformed)
	p.trackHistories(in, gossiping)

	in.Answer = []string{harness.KeepData, harness.DiscardData, ""}[p.IntN(3)]
	if f.Spare != "" && len(p.mayBeFenced) > 0 { // waiting for them would use up the calm period at the end
		in.Answer = cmp.Or(in.Answer, harness.KeepData)
	}
	if p.mayBeFenced = mayBeFenced; in.Answer != "" {
		p.mayBeFenced = without(mayBeFenced, without(p.nodes, in.Down))
	}

	f.Kind, f.Name, f.Intervention, f.Start, f.Stop = OperatorKind, harness.TaskIntervention, &in, p.at, p.at+length
	if len(f.Nodes) > 0 && p.IntN(2) == 0 {
		f.Signal = "TERM"
	}
	p.faults, p.at = append(p.faults, f), f.Stop+interventionGap
}

// trackHistories notes which backups an intervention abandons, by replacing the last disks that
// continue them. The store's manual forbids restoring those.
func (p *interventionPlanner) trackHistories(in harness.Intervention, gossiping []harness.NodeID) {
	last := len(p.continues) - 1
	next := maps.Clone(p.continues[last])
	for _, n := range in.Wipe {
		next[n] = 0
	}
	for _, r := range in.Restore {
		if slices.Contains(p.nodes, r.Node) {
			next[r.Node] = p.continues[last-r.Age][r.From]
		}
	}

	for backup := slices.Max(slices.Collect(maps.Values(next))) + 1; backup <= last; backup++ {
		p.abandoned[backup] = true
	}

	// Gossip spreads the newest history. It goes on only if all members take part.
	newest := 0
	for _, n := range gossiping {
		newest = max(newest, next[n])
	}
	if len(gossiping) == len(p.nodes) {
		newest = last + 1
	}
	for _, n := range gossiping {
		next[n] = newest
	}
	p.continues = append(p.continues, next)
}

func (p *interventionPlanner) addCalm() {
	p.add(harness.Fault{}, harness.Intervention{}, p.randomLength())
}

// addOutage stops some nodes. In a third of the cases they start again at once.
func (p *interventionPlanner) addOutage() {
	stopped := p.randomNodes()
	down := [][]harness.NodeID{stopped, stopped, nil}[p.IntN(3)]
	p.add(harness.Fault{Nodes: stopped}, harness.Intervention{Down: down}, p.randomLength())
}

// addReplacement wipes or restores some nodes, while none, some or all of the others are down.
func (p *interventionPlanner) addReplacement() {
	var in harness.Intervention
	replaced := p.randomNodes()
	for _, n := range replaced {
		if p.wipes && p.IntN(3) > 0 {
			in.Wipe = append(in.Wipe, n)
		} else {
			in.Restore = append(in.Restore, p.randomRestore(n))
		}
	}

	in.Down = without([][]harness.NodeID{nil, p.randomNodes(), p.nodes}[p.IntN(3)], replaced)
	p.add(harness.Fault{Nodes: slices.Concat(replaced, in.Down)}, in, p.randomLength())
}

// addClusterRestore restores all nodes as a new cluster, from the backups before the first
// intervention. Later restores use only the backups of that cluster.
func (p *interventionPlanner) addClusterRestore() {
	var in harness.Intervention
	for _, n := range p.nodes {
		in.Restore = append(in.Restore,
			harness.Restore{Node: n, From: n, Age: len(p.faults), NewCluster: fmt.Sprint("restore-", len(p.faults))})
	}

	backups := len(p.uninformed)
	p.add(harness.Fault{Nodes: slices.Clone(p.nodes)}, in, p.randomLength())
	if len(p.uninformed) > backups {
		p.oldestBackup = backups
	}
}

func (p *interventionPlanner) addFullDisks() {
	p.add(harness.Fault{}, harness.Intervention{Full: p.randomNodes()}, p.randomLength()+time.Second)
}

// addJoin adds a member, which usually starts from the backup of another one.
func (p *interventionPlanner) addJoin() {
	p.spares++
	spare := harness.NodeID(fmt.Sprint("n", len(p.nodes)+p.spares))

	in := harness.Intervention{Abort: p.IntN(3) == 0}
	if p.IntN(4) > 0 {
		in.Restore = []harness.Restore{p.randomRestore(spare)}
	}

	p.add(harness.Fault{Spare: spare}, in, p.randomLength())
	p.at += timeToLeave
}

// addRollingChange restarts all nodes, or gives them new disks, one at a time.
func (p *interventionPlanner) addRollingChange() {
	for _, i := range p.Perm(len(p.nodes)) {
		one := []harness.NodeID{p.nodes[i]}

		var in harness.Intervention
		if p.wipes {
			in.Wipe = one
		}
		p.add(harness.Fault{Nodes: one}, in, p.timing.FaultMin)
	}
}

func (p *interventionPlanner) randomLength() time.Duration {
	return randomDuration(p.Rand, p.timing.FaultMin, p.timing.FaultMax)
}

// randomNodes returns any number of nodes. It favors the first node alone, because a grown cluster
// began with it.
func (p *interventionPlanner) randomNodes() (chosen []harness.NodeID) {
	if p.IntN(5) == 0 {
		return slices.Clone(p.nodes[:1])
	}

	count := 1 + p.IntN(len(p.nodes))
	for _, i := range slices.Sorted(slices.Values(p.Perm(len(p.nodes))[:count])) {
		chosen = append(chosen, p.nodes[i])
	}
	return chosen
}

// randomRestore chooses a backup for a node: usually one of its own, and often the first.
func (p *interventionPlanner) randomRestore(n harness.NodeID) harness.Restore {
	backups := len(p.uninformed)
	r := harness.Restore{Node: n, From: n, Age: p.IntN(backups - p.oldestBackup)}
	if p.IntN(4) == 0 {
		r.Age = backups - p.oldestBackup - 1
	}
	if !slices.Contains(p.nodes, n) || p.IntN(8) == 0 {
		r.From = p.nodes[p.IntN(len(p.nodes))]
	}

	for backups-1-r.Age > p.oldestBackup && p.abandoned[backups-1-r.Age] {
		r.Age++
	}
	return r
}

// without returns a copy of nodes that lacks the others.
func without(nodes, others []harness.NodeID) []harness.NodeID {
	return slices.DeleteFunc(slices.Clone(nodes), func(n harness.NodeID) bool { return slices.Contains(others, n) })
}
