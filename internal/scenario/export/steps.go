package export

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/internal/checker/calls"
)

// A draft is a scenario about one key.
type draft struct {
	key            string
	owners, others []harness.NodeID // in the stored run; empty if they are not known
	steps          []step
	rounds         int
	rest           time.Duration // after each round, for the nodes to find each other again
}

// A step injects a fault, heals one, or sends a request.
type step struct {
	began, ended time.Duration // in the stored run
	wait         time.Duration // before it
	waitGrowth   time.Duration // with each round

	fault *harness.Fault
	heals bool
	// A step with a fault repeats its requests meanwhile. Any other has one request, or a burst.
	requests []request
	isBurst  bool
}

type request struct {
	f     string
	node  harness.NodeID
	value string
	ttl   time.Duration
	page  *harness.Page

	// The requests with the same number, from 1, share a client and so a context. 0: a new client.
	client int
	// No fault was active and the write succeeded, so it is repeated until it is acknowledged.
	insists bool
}

// undoes reports whether one request is a put and the other a delete. If both were repeated side by
// side, chance would decide whether the key has a value afterwards.
func (r request) undoes(other request) bool {
	return r.f != other.f && harness.Mutates.Of(r.f) && harness.Mutates.Of(other.f)
}

const (
	waitUnit = 100 * time.Millisecond
	// recoveryTime is how long a store is taken to be affected by a fault that has been healed.
	recoveryTime = time.Second

	// A race within the store may decide the outcome of requests that follow each other at once, and
	// of a last request under a fault. Such a burst is repeated for this time.
	burstTime = 3 * time.Second

	// Many bugs depend on the store's timers, so the steps are repeated for about so long.
	roundsTime           = 30 * time.Second
	roundsMin, roundsMax = 3, 6
	// If an outage grows with each round, the first rounds may be too short to show the bug.
	growingRoundsMin = 5
)

// evidenceSets returns the sets of calls that a scenario for an anomaly may repeat. The last has all
// that the proof needs. In a store with contexts, that includes every ancestor of a write, and all
// writes whose outcome is unknown. So a set without those comes first.
func evidenceSets(a harness.Anomaly, all []calls.Call, hasContexts bool) [][]calls.Call {
	var cited, proof []calls.Call
	for _, c := range all {
		isCited := slices.Contains(a.Ops, c.Inv.Index) || slices.Contains(a.Ops, c.Done.Index)
		if isCited && (!c.Inv.IsWrite() || c.Done.Kind == harness.OK) {
			cited = append(cited, c)
		}
		if isCited || slices.Contains(a.Core, c.Inv.Index) {
			proof = append(proof, c)
		}
	}

	if !hasContexts || len(cited) == len(proof) {
		return [][]calls.Call{proof}
	}
	return [][]calls.Call{cited, proof}
}

func hasContexts(p harness.Plan) bool { return p.Terms.Contexts || !p.ThirdParty() }

// newDraft derives the scenario for an anomaly. all has the calls of its key and of the nemesis.
func newDraft(p harness.Plan, a harness.Anomaly, evidence, all []calls.Call) (draft, error) {
	d := draft{key: a.Key, rest: max(p.Terms.Pace.Notice, recoveryTime)}

	requests, err := requestSteps(a.Key, evidence, all)
	if err != nil {
		return d, err
	}
	faults, err := faultSteps(a, all, requests, evidence)
	if err != nil {
		return d, err
	}

	d.steps = interleave(faults, requests, hasContexts(p))
	prolongOutage(d.steps)
	d.rounds = roundsFor(d)
	d.owners, d.others = ownersOf(a.Key, p.Nodes, all)
	return d, nil
}

// requestSteps returns the clients' requests among the evidence, in order. A write with a context
// gets a read at the time and the node at which that context was obtained.
func requestSteps(key string, evidence, all []calls.Call) (steps []step, err error) {
	clients, puts := 0, 0
	for _, c := range evidence {
		op := c.Inv
		if op.Process < 0 || op.Key != key && op.Page == nil {
			continue
		}
		if !slices.Contains([]string{harness.Get, harness.Put, harness.Delete, harness.Scan}, op.F) {
			return nil, fmt.Errorf("a scenario has no call for %s", op.F)
		}

		r := request{f: op.F, node: op.Node, ttl: op.TTL, page: op.Page, insists: c.Done.Kind == harness.OK}
		if op.F == harness.Put {
			puts++
			r.value = fmt.Sprint("v", puts)
		}
		if source := contextSource(op, all); source != nil {
			clients++
			r.client = clients
			steps = slices.DeleteFunc(steps, func(s step) bool { // the new read takes its place
				return s.ended == source.Time &&
					s.requests[0] == request{f: harness.Get, node: source.Node, insists: true}
			})
			read := request{f: harness.Get, node: source.Node, client: clients}
			steps = append(steps, step{began: source.Time, ended: source.Time, requests: []request{read}})
		}

		s := step{began: op.Time, ended: op.Time, requests: []request{r}}
		if c.Completed() {
			s.ended = c.Done.Time
		}
		steps = append(steps, s)
	}

	if key == "" || len(steps) == 0 {
		return nil, errors.New("its evidence has no requests about one key")
	}
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.began, b.began) })
	if puts == 0 { // a wrong read or a lost delete needs a value
		first := steps[0]
		first.requests = []request{{f: harness.Put, node: first.requests[0].node, value: "v1", insists: true}}
		steps = slices.Insert(steps, 0, first)
	}
	return steps, nil
}

// contextSource returns the first answer with the context that a write has sent, or nil. A later
// one may be concurrent with the next write, which the scenario's read would then see.
func contextSource(write *harness.Op, all []calls.Call) *harness.Op {
	if !write.IsWrite() || len(write.Context) == 0 {
		return nil
	}
	for _, c := range all {
		if c.Done.Key == write.Key && c.Done.Index < write.Index && slices.Equal(c.Done.Token, write.Context) {
			return c.Done
		}
	}
	return nil
}

// faultSteps returns the injections and heals of the faults that were active during the requests.
// If only the final reads show the anomaly, the next fault that is a likely cause counts too.
func faultSteps(a harness.Anomaly, all []calls.Call, requests []step, evidence []calls.Call) ([]step, error) {
	from, until := requests[0].began-recoveryTime, requests[len(requests)-1].ended
	needsLaterFault := false
	for _, c := range evidence {
		if c.Inv.Phase == harness.Final {
			needsLaterFault = true
		} else {
			until = max(until, c.Inv.Time)
		}
	}

	var steps []step
	for i, inject := range all {
		f := inject.Done.Fault
		if f == nil || inject.Inv.Action != runner.Inject || f.Name == harness.OwnCrash {
			continue
		}
		j := slices.IndexFunc(all[i+1:], func(c calls.Call) bool {
			return c.Done.Fault != nil && c.Done.Fault.ID == f.ID
		})
		if j < 0 || all[i+1+j].Done.Time < from {
			continue
		}

		isLater, heal := inject.Inv.Time > until, all[i+1+j]
		switch {
		case isLater && (!needsLaterFault || !slices.Contains(a.Faults, f.ID)):
			continue
		case f.Upgrade || f.Does(harness.RunsUserCode):
			return nil, errors.New("it needs an upgrade or a fault of your own")
		case isLater:
			needsLaterFault = false
		}

		// A fault need not outlast the evidence for long.
		healed := step{began: heal.Inv.Time, ended: heal.Done.Time, fault: f, heals: true}
		healed.began = min(healed.began, max(until, inject.Done.Time)+recoveryTime)
		healed.ended -= heal.Inv.Time - healed.began
		steps = append(steps, step{began: inject.Inv.Time, ended: inject.Done.Time, fault: f}, healed)
	}

	// A restart may end only once a later heal has reconnected its node.
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.ended, b.ended) })
	return steps, nil
}

// interleave merges faults and requests, and adds the waits. A request that has met an injection or
// a heal is repeated throughout that step, because its exact moment cannot be hit again. In a store
// with contexts only plain reads are, since each repeated write would add a sibling.
func interleave(faults, requests []step, hasContexts bool) (steps []step) {
	active := 0
	takeFault := func() {
		if active++; faults[0].heals {
			active -= 2
		}
		steps, faults = append(steps, faults[0]), faults[1:]
	}

	for i, s := range requests {
		r := &s.requests[0]
		for len(faults) > 0 && (faults[0].ended < s.began || slices.ContainsFunc(faults[0].requests, r.undoes)) {
			takeFault()
		}

		meetsFault := len(faults) > 0 && faults[0].began <= s.began
		r.insists = r.insists && active == 0 && !meetsFault
		repeatable := !hasContexts || r.f == harness.Get && r.client == 0
		s.isBurst = repeatable && active > 0 && i == len(requests)-1

		switch last := len(steps) - 1; {
		case meetsFault && repeatable:
			if !slices.Contains(faults[0].requests, *r) {
				faults[0].requests = append(faults[0].requests, *r)
			}
		case last < 0 || s.began-steps[last].ended > waitUnit:
			steps = append(steps, s)
		case steps[last].fault == nil && !hasContexts:
			steps[last].requests, steps[last].ended = append(steps[last].requests, *r), s.ended
			steps[last].isBurst = true
		case steps[last].heals && repeatable && r.f == harness.Get: // it has only just missed the heal
			steps[last].requests = append(steps[last].requests, *r)
			fallthrough
		default:
			steps = append(steps, s)
		}
	}

	steps = append(steps, faults...)
	for i := 1; i < len(steps); i++ {
		steps[i].wait = max(0, steps[i].began-steps[i-1].ended).Round(waitUnit)
	}
	return steps
}

// outageGrowth is of the order of the timers that tests configure in stores.
const outageGrowth = 2 * time.Second

// prolongOutage lets the time between the last write under a fault and the next heal grow with each
// round, if further requests follow. The bug may need a flush or an expiry in that time.
func prolongOutage(steps []step) {
	isWriteUnderFault := func(r request) bool { return !r.insists && harness.Mutates.Of(r.f) }
	hasRequests := func(s step) bool { return len(s.requests) > 0 }

	var nextHeal *step
	for i, s := range slices.Backward(steps) {
		if nextHeal != nil && slices.ContainsFunc(s.requests, isWriteUnderFault) {
			nextHeal.waitGrowth = outageGrowth
			return
		}
		if s.heals && slices.ContainsFunc(steps[i:], hasRequests) {
			nextHeal = &steps[i]
		}
	}
}

func roundsFor(d draft) int {
	length, least := d.rest, roundsMin
	for _, s := range d.steps {
		if s.fault != nil && (s.fault.Does(harness.ChangesMembers) || s.fault.LeavesDamage()) {
			return 1
		}
		if s.waitGrowth > 0 {
			least = growingRoundsMin
		}
		length += s.wait + s.ended - s.began
	}
	return min(max(int(roundsTime/length), least), roundsMax)
}

// ownersOf returns what Cluster.Owners would have returned for a key at the end of the stored run.
func ownersOf(key string, nodes []harness.NodeID, all []calls.Call) (owners, others []harness.NodeID) {
	for _, c := range slices.Backward(all) {
		if c.Done.Key == key && len(c.Done.Owners) > 0 {
			owners = slices.Sorted(slices.Values(c.Done.Owners))
			isOwner := func(n harness.NodeID) bool { return slices.Contains(owners, n) }
			return owners, slices.DeleteFunc(slices.Clone(nodes), isOwner)
		}
	}
	return nil, nil
}
