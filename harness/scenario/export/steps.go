package export

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/redundancy"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/history/timeline"
	"cartwheel/harness/verdict/failure"
)

// A draft is a scenario about one key.
type draft struct {
	key            string           // as the store has seen it, without the prefix of the run
	owners, others []harness.NodeID // in the stored run; empty if they are not known
	steps          []step
	rounds         int
	hasFreshKeys   bool          // in each round, all keys get another prefix
	rest           time.Duration // after each round, for the nodes to find each other again
	omissions      []string      // what the stored run had besides
}

func (d draft) keyPrefix(round int) string {
	if !d.hasFreshKeys {
		return ""
	}
	return fmt.Sprint("r", round, "-")
}

// A step injects a fault, heals one, or sends a request.
type step struct {
	began, ended time.Duration // in the stored run
	wait         time.Duration // before it
	waitGrowth   time.Duration // with each round

	fault *harness.Fault
	heals bool
	// A step with a fault repeats its requests meanwhile. Any other sends those of each lane in
	// turn.
	requests []request
	isBurst  bool // the requests are repeated for burstTime
}

func (s step) hasRequests() bool { return len(s.requests) > 0 }

// String names the step for a message: "delete through n2".
func (s step) String() string {
	var parts []string
	if s.heals {
		parts = []string{"heal of the " + s.fault.Kind + " fault"}
	} else if s.fault != nil {
		parts = []string{s.fault.Kind + " fault"}
	}

	for _, r := range s.requests {
		parts = append(parts, fmt.Sprint(r.f, " through ", r.node))
	}
	return strings.Join(parts, ", ")
}

type request struct {
	f     string
	node  harness.NodeID
	key   string
	value string
	ttl   time.Duration
	page  *harness.Page

	// The requests with the same number, from 1, share a client and so a context. 0: a new client.
	client int
	// No fault was active and the write succeeded, so it is repeated until it is acknowledged.
	insists bool

	lane  int           // the lanes of a step run concurrently
	pause time.Duration // after the previous request of the lane, or after the beginning of the step
}

func (r request) isWrite() bool { return harness.Mutates.Of(r.f) }

// undoes reports whether one request is a put and the other a delete. If both were repeated side by
// side, chance would decide whether the key has a value afterwards.
func (r request) undoes(other request) bool {
	return r.f != other.f && r.key == other.key && r.isWrite() && other.isWrite()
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
	// Long faults get fewer rounds, to stay within this time.
	longRoundsTime = 2 * time.Minute
	// Chance decides a race between writes, and each round has only one such race.
	racingRoundsMax = 100
)

// evidenceSets returns the sets of calls that a scenario for an anomaly may repeat. One has all
// that the proof needs. In a store with contexts, that includes every ancestor of a write, and all
// writes whose outcome is unknown. So a set without those comes first. The last set adds the writes
// that overlapped the proof: they prove nothing, but they may be the cause.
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

	sets := [][]calls.Call{proof}
	if hasContexts && len(cited) < len(proof) {
		sets = [][]calls.Call{cited, proof}
	}
	if racing := withOverlappingWrites(proof, all); len(racing) > len(proof) {
		sets = append(sets, racing)
	}
	return sets
}

func hasContexts(p harness.Plan) bool { return p.Terms.Contexts || !p.ThirdParty() }

// newDraft derives the scenario for an anomaly. all has the calls of its keys and of the nemesis.
func newDraft(p harness.Plan, a harness.Anomaly, evidence, all []calls.Call) (draft, error) {
	if a.Kind == redundancy.Lost {
		return draft{}, errors.New(`a scenario cannot check redundancy: keep the run with "cartwheel regress --save"`)
	}

	storedKey := storedKeys(p, all)
	d := draft{key: storedKey(cmp.Or(a.Key, fillerKey))}

	requests, err := requestSteps(a.Key, evidence, all, storedKey)
	if err != nil {
		return d, err
	}
	faults, err := faultSteps(a, all, requests, evidence)
	if err != nil {
		return d, err
	}
	if len(requests) == 0 && len(faults) == 0 {
		return d, errors.New("its evidence has no requests about one key")
	}

	d.steps = interleave(faults, groupOverlapping(requests, faults), hasContexts(p))
	prolongOutage(d.steps)
	d.omissions = listOmissions(p, a, d.steps, evidence, all)
	if shortenEarlierWaits(d.steps) {
		d.omissions = append(d.omissions, "long waits before the first request")
	}
	d.steps = withFillerWrites(p, d.steps)
	if node, ok := creatingNode(a.Key, evidence, all); ok {
		put := request{f: harness.Put, node: node, key: d.key, value: "v0", insists: true}
		d.steps[0].wait = recoveryTime // for the value to reach all replicas
		d.steps = slices.Insert(d.steps, 0, step{requests: []request{put}})
	}

	if len(faults) > 0 {
		d.rest = max(p.Terms.TimeLimits.Notice, recoveryTime)
	}
	d.rounds = roundsFor(d)
	d.hasFreshKeys = d.rounds > 1
	if !slices.ContainsFunc(faults, step.changesMembers) { // otherwise the owners were others at first
		d.owners, d.others = ownersOf(a.Key, p.Nodes, all)
	}
	return d, nil
}

// storedKeys returns a function that gives a key of the history the unusual form that it had in the
// store, if any.
func storedKeys(p harness.Plan, all []calls.Call) func(string) string {
	unusual := make(map[string]string)
	for _, c := range all {
		if c.Done.StoredKey != "" {
			unusual[c.Done.Key] = strings.TrimPrefix(c.Done.StoredKey, p.Terms.Prefix)
		}
	}
	return func(key string) string { return cmp.Or(unusual[key], key) }
}

// requestSteps returns the clients' requests among the evidence, in order. A write with a context
// gets a read at the time and the node at which that context was obtained.
func requestSteps(key string, evidence, all []calls.Call, storedKey func(string) string) (steps []step, err error) {
	clients, puts := 0, 0
	for _, c := range evidence {
		op := c.Inv
		if op.Process < 0 || key == "" {
			continue
		}
		if !slices.Contains([]string{harness.Get, harness.Put, harness.Delete, harness.Scan}, op.F) {
			return nil, fmt.Errorf("a scenario has no call for %s", op.F)
		}

		r := request{
			f: op.F, node: op.Node, key: storedKey(op.Key), ttl: op.TTL, page: op.Page,
			insists: c.Done.Kind == harness.OK,
		}
		if op.F == harness.Put {
			puts++
			r.value = fmt.Sprint("v", puts)
		}
		if source := contextSource(op, all); source != nil {
			clients++
			r.client = clients
			steps = slices.DeleteFunc(steps, func(s step) bool { // the new read takes its place
				return s.ended == source.Time &&
					s.requests[0] == request{f: harness.Get, node: source.Node, key: r.key, insists: true}
			})
			read := request{f: harness.Get, node: source.Node, key: r.key, client: clients}
			steps = append(steps, step{began: source.Time, ended: source.Time, requests: []request{read}})
		}

		s := step{began: op.Time, ended: op.Time, requests: []request{r}}
		if c.Completed() {
			s.ended = c.Done.Time
		}
		steps = append(steps, s)
	}

	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.began, b.began) })
	return steps, nil
}

// creatingNode reports whether the evidence needs a value that it does not write: it has no put, or
// it deletes the key before a put has been acknowledged. The node is that of the last put before
// that delete, if there was one, and otherwise that of the request that needs the value.
func creatingNode(key string, evidence, all []calls.Call) (node harness.NodeID, isNeeded bool) {
	requests := slices.DeleteFunc(slices.Clone(evidence), func(c calls.Call) bool { return c.Inv.Process < 0 })
	if key == "" || len(requests) == 0 {
		return "", false
	}

	isPut := func(c calls.Call) bool { return c.Inv.F == harness.Put }
	isDelete := func(c calls.Call) bool { return c.Inv.F == harness.Delete && c.Inv.Key == key }
	first := requests[max(0, slices.IndexFunc(requests, isDelete))]
	creates := func(c calls.Call) bool {
		return isPut(c) && c.Inv.Key == key && c.Done.Kind == harness.OK && c.Done.Time <= first.Inv.Time
	}

	if isDelete(first) && !slices.ContainsFunc(requests, creates) {
		for _, c := range slices.Backward(all) {
			if creates(c) {
				return c.Inv.Node, true
			}
		}
	}
	return first.Inv.Node, !slices.ContainsFunc(requests, isPut)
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
// If only the final reads show the anomaly, the next fault that is a likely cause counts too. So
// does each fault that has destroyed data or changed the members for good before the anomaly was
// proved, because its effect lasts.
// Each fault keeps its length, because the bug may depend on a timer of the store.
func faultSteps(a harness.Anomaly, all []calls.Call, requests []step, evidence []calls.Call) ([]step, error) {
	from, until := time.Duration(math.MaxInt64), time.Duration(0)
	if len(requests) > 0 {
		from, until = requests[0].began-recoveryTime, requests[len(requests)-1].ended
	}

	isProvedAtEnd := len(requests) == 0
	for _, c := range evidence {
		if c.Inv.Phase == harness.Final {
			isProvedAtEnd = true
		} else {
			until = max(until, c.Inv.Time)
		}
	}

	var steps []step
	needsLaterFault := isProvedAtEnd
	for inject, heal := range injectedFaults(all) {
		f := new(*inject.Done.Fault)
		injected := step{began: inject.Inv.Time, ended: inject.Done.Time, fault: f}
		healed := step{began: heal.Inv.Time, ended: heal.Done.Time, fault: f, heals: true}
		if f.Then = heal.Done.Fault.Then; f.Stays() { // the script begins the change, and awaits its end
			injected.ended, healed.began, healed.ended = injected.began, injected.began, inject.Done.Time
			if e := heal.Done.Evidence; e != nil && e.ChangeEnded > 0 {
				healed.ended = e.ChangeEnded
			}
		}

		switch isLater := inject.Inv.Time > until; {
		case (destroysDisk(f) || f.Stays()) && (!isLater || isProvedAtEnd && !slices.Contains(a.Later, f.ID)):
		case heal.Done.Time < from, isLater && (!needsLaterFault || !slices.Contains(a.Faults, f.ID)):
			continue
		case f.Upgrade || f.Does(harness.RunsUserCode):
			return nil, errors.New("it needs an upgrade or a fault of your own")
		default:
			needsLaterFault = needsLaterFault && !isLater
		}
		steps = append(steps, injected, healed)
	}

	// A restart may end only once a later heal has reconnected its node.
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.ended, b.ended) })
	return steps, nil
}

// injectedFaults returns the injection and the heal of each fault that has both.
func injectedFaults(all []calls.Call) iter.Seq2[calls.Call, calls.Call] {
	return func(yield func(inject, heal calls.Call) bool) {
		for i, inject := range all {
			f := inject.Done.Fault
			if f == nil || inject.Inv.Action != timeline.Inject || !failure.IsInjected(*f) {
				continue
			}

			j := slices.IndexFunc(all[i+1:], func(c calls.Call) bool {
				return c.Done.Fault != nil && c.Done.Fault.ID == f.ID
			})
			if j >= 0 && !yield(inject, all[i+1+j]) {
				return
			}
		}
	}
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
		for len(faults) > 0 && s.mustFollow(faults[0]) {
			takeFault()
		}

		meetsFault := len(faults) > 0 && faults[0].began <= s.began
		onlyReads := true
		for j, r := range s.requests {
			s.requests[j].insists = r.insists && active == 0 && !meetsFault
			onlyReads = onlyReads && r.f == harness.Get && r.client == 0
		}

		// Of racing writes, the final reads would see only the last repetition. They get more
		// rounds.
		repeatable := !hasContexts || onlyReads
		s.isBurst = repeatable && !s.hasRacingWrites() && (s.isConcurrent() || active > 0 && i == len(requests)-1)

		switch last := len(steps) - 1; {
		case meetsFault && repeatable:
			faults[0].repeatMeanwhile(s.requests)
		case last < 0 || s.began-steps[last].ended > waitUnit:
			steps = append(steps, s)
		case steps[last].fault == nil && !hasContexts && !steps[last].isConcurrent() && !s.isConcurrent():
			steps[last].requests, steps[last].ended = append(steps[last].requests, s.requests...), s.ended
			steps[last].isBurst = true
		case steps[last].heals && onlyReads: // they have only just missed the heal
			steps[last].repeatMeanwhile(s.requests)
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

// mustFollow reports whether a step with requests can begin only after a step with a fault.
func (s step) mustFollow(f step) bool {
	undoesStep := func(r request) bool { return slices.ContainsFunc(s.requests, r.undoes) }
	deletes := slices.ContainsFunc(s.requests, func(r request) bool { return r.f == harness.Delete })

	// A delete that is repeated while a disk is copied would leave no value in the copy.
	copiesDisk := !f.heals && f.fault.Disk != nil && f.fault.Disk.RestoresCopy()
	return f.ended < s.began || slices.ContainsFunc(f.requests, undoesStep) ||
		deletes && copiesDisk && f.began <= s.ended
}

// repeatMeanwhile adds requests to a step with a fault.
func (s *step) repeatMeanwhile(requests []request) {
	for _, r := range requests {
		if r.lane, r.pause = 0, 0; !slices.Contains(s.requests, r) {
			s.requests = append(s.requests, r)
		}
	}
}

// outageGrowth is of the order of the timers that tests configure in stores.
const outageGrowth = 2 * time.Second

// prolongOutage lets the time between the last write under a fault and the next heal grow with each
// round, if further requests follow. The bug may need a flush or an expiry in that time.
func prolongOutage(steps []step) {
	isWriteUnderFault := func(r request) bool { return !r.insists && r.isWrite() }

	var nextHeal *step
	for i, s := range slices.Backward(steps) {
		if nextHeal != nil && slices.ContainsFunc(s.requests, isWriteUnderFault) {
			nextHeal.waitGrowth = outageGrowth
			return
		}
		if s.heals && slices.ContainsFunc(steps[i:], step.hasRequests) {
			nextHeal = &steps[i]
		}
	}
}

func (s step) changesMembers() bool { return s.fault != nil && s.fault.Does(harness.ChangesMembers) }

func roundsFor(d draft) int {
	least, most := roundsMin, roundsMax
	for _, s := range d.steps {
		if s.changesMembers() || s.fault != nil && s.fault.LeavesDamage() {
			return 1
		}
		if s.waitGrowth > 0 {
			least = growingRoundsMin
		}
		if s.hasRacingWrites() {
			most = racingRoundsMax
		}
	}

	length := d.roundLength()
	return min(max(int(roundsTime/length), least), most, max(1, int(longRoundsTime/length)))
}

// roundLength estimates how long the first round takes.
func (d draft) roundLength() time.Duration {
	length := max(d.rest, time.Millisecond)
	for _, s := range d.steps {
		length += s.wait + s.ended - s.began
		if s.isBurst {
			length += burstTime
		}
	}
	return length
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
