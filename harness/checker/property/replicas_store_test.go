package property_test

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/target/thirdparty"
)

const (
	replicaCount = 3
	never        = 1000 * time.Hour
)

var replicaNames = []harness.NodeID{"n1", "n2", "n3"}

// A readPolicy says which replicas answer a read.
type readPolicy string

const (
	ownReplica      readPolicy = "own"
	lastReplica     readPolicy = "last" // all nodes are gateways to the replica with the outage
	randomReplica   readPolicy = "random"
	roundRobin      readPolicy = "round-robin"
	fastestReplica  readPolicy = "fastest"  // the replica with the outage wins one race in five
	rotatingReplica readPolicy = "rotating" // all reads go to one replica, which changes every rotationPeriod
	stickyReplica   readPolicy = "sticky"   // each connection keeps its replica
	twoReplicas     readPolicy = "two"      // two of them have the outage, so quorums need not overlap
	// R = W = 2. In the outage some writes are refused, and stay on the last replica alone.
	overlappingQuorums readPolicy = "quorums"
)

// A repairPolicy says how a replica gets the writes that it has missed.
type repairPolicy string

const (
	noRepair       repairPolicy = "never"
	readRepair     repairPolicy = "reads"
	rareReadRepair repairPolicy = "some-reads" // one read in ten
	hintedHandoff  repairPolicy = "hints"      // one write after the other, within repairTime
	antiEntropy    repairPolicy = "background" // all writes at once, after repairTime
	operatorRepair repairPolicy = "command"
	failingRepair  repairPolicy = "failing-command"
	skippingRepair repairPolicy = "skipping-command" // its first run on each node skips half of the keys
)

// A replicaDesign describes a [replicatedStore].
type replicaDesign struct {
	reads          readPolicy
	repair         repairPolicy
	gateway        bool          // clients reach only one node, which holds no data
	delay          time.Duration // the longest that a message takes
	slowdown       time.Duration // what each request takes beyond a millisecond
	repairTime     time.Duration // from the end of the outage
	rotationPeriod time.Duration
	outageStart    time.Duration
	outageEnd      time.Duration
	failureShare   float64 // of requests; a write then takes effect without an acknowledgement
	dropShare      float64 // of acknowledged writes that reach no replica
	blindShare     float64 // of reads that find nothing
	listsNothing   bool
	isUnreadable   func(key string) bool

	sendsNothing      bool          // a write stays on the node that got it
	inventsValues     bool          // each read of a written key returns a new value
	lastArrivalWins   bool          // each replica applies writes in the order in which they reach it
	lag               time.Duration // how late the write of one key reaches the last replica
	cannotReadMissed  bool          // the last node cannot read the keys whose writes it has missed
	refusesNothing    bool          // with overlappingQuorums, the last node forwards its writes
	appliesWritesLate bool          // a refused write reaches its only replica after the first repair
	copySlowdown      time.Duration // what the read of a local copy takes
	refusesInOutage   bool          // no node serves during the outage
	servesEmpty       bool          // after the outage, the first node serves for a second without its data
	checksOwnCopy     bool          // a node evaluates the condition of a write on its own copy
	keepsWholeRows    bool          // the write of a field undoes the last write of another
}

// A replicatedStore has the data types of a [fakeStore] on three replicas. The last one misses the
// writes during an outage. The store knows when each write reaches each replica, and so it knows its
// true state.
type replicatedStore struct {
	replicaDesign
	data        *fakeStore // only computes states
	started     time.Time
	takesProbes bool // see probesFrom

	mu               sync.Mutex
	rand             *rand.Rand
	logs             map[string][]*replicatedWrite
	writeCount, turn int
	repairs          int // runs of the repair command
}

// probesFrom is a time after the load. Later writes are probes that follow the final reads. They are
// acknowledged and ignored, so that they do not repair the state that the run has judged.
const probesFrom = 20 * time.Second

type replicatedWrite struct {
	version
	arrivals  [replicaCount]time.Duration
	wasMissed bool // by the last replica
}

func (r *replicatedStore) now() time.Duration { return time.Since(r.started) }

func (r *replicatedStore) upTo(d time.Duration) time.Duration {
	return time.Duration(r.rand.Float64() * float64(d))
}

func (r *replicatedStore) open(_ context.Context, h thirdparty.Hello) (harness.Client, error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.reads == stickyReplica {
		h.Node = chooseFrom(r.rand, replicaNames...)
	}
	return directClient{store: r, node: h.Node}, nil
}

func (r *replicatedStore) do(n harness.NodeID, op harness.Op) (reading harness.Reading, err error) {
	time.Sleep(time.Millisecond + r.slowdown) // virtual time, so that final reads overlap repairs
	if op.F == harness.GetLocal && r.now() > r.outageEnd {
		time.Sleep(r.copySlowdown)
	}
	r.mu.Lock()
	defer r.mu.Unlock()

	switch {
	case r.refusesInOutage && r.outageStart <= r.now() && r.now() < r.outageEnd:
		return reading, harness.NotDone(errors.New("a peer does not answer"))
	case r.servesEmpty && n == "n1" && op.F == harness.Get && r.outageEnd <= r.now() && r.now() < r.outageEnd+time.Second:
	case op.Fields != nil:
		reading = r.doFields(n, op)
	case op.F == harness.CAS && !r.meetsCondition(n, op):
		return reading, harness.ErrOtherValue
	case op.Page != nil && r.listsNothing:
		reading.Listing = new(harness.Listing)
	case op.Page != nil:
		reading.Listing = r.scan(*op.Page, r.chooseReplicas(n))
	case op.F == harness.Get && r.isUnreadable != nil && r.isUnreadable(op.Key):
		return reading, errors.New("no two replicas agree")
	case op.F == harness.Get && r.cannotReadMissed && n == "n3" &&
		slices.ContainsFunc(r.logs[op.Key], func(w *replicatedWrite) bool { return w.wasMissed }):
		return reading, errors.New("cannot decode the record")
	case op.F == harness.Get && r.inventsValues && len(r.logs[op.Key]) > 0:
		reading.Siblings = []harness.Sibling{{Value: r.now().String()}}
	case op.F == harness.GetLocal:
		reading = r.stateOn(op.Key, slices.Index(replicaNames, n))
	case op.F == harness.Get && r.blindShare > 0 && r.rand.Float64() < r.blindShare:
	case op.F == harness.Get:
		reading = r.stateOn(op.Key, r.chooseReplicas(n)...)
		r.repairAfterRead(op.Key)
	case r.reads == overlappingQuorums && !r.refusesNothing && n == "n3" &&
		r.outageStart <= r.now() && r.now() < r.outageEnd:
		r.writeCount++
		repaired, applied := r.arrivalAt(replicaCount-1), time.Duration(0)
		if r.appliesWritesLate {
			applied = r.outageEnd + 2*time.Second
		}
		r.logs[op.Key] = append(r.logs[op.Key], &replicatedWrite{
			version:  newVersion(r.writeCount, "", op),
			arrivals: [replicaCount]time.Duration{repaired, repaired, applied},
		})
		return reading, errors.New("too few replicas")
	case r.now() < probesFrom || r.takesProbes:
		reading = r.write(n, op)
	}

	if op.Page == nil && r.rand.Float64() < r.failureShare {
		return harness.Reading{}, errors.New("connection reset")
	}
	return reading, nil
}

func (r *replicatedStore) meetsCondition(n harness.NodeID, cas harness.Op) bool {
	state := r.stateOn(cas.Key, 0, 1, 2)
	if r.checksOwnCopy {
		state = r.stateOn(cas.Key, slices.Index(replicaNames, n))
	}
	return len(state.Siblings) > 0 && state.Siblings[0].Value == cas.Element
}

// doFields keeps each field of a row as a key of its own.
func (r *replicatedStore) doFields(n harness.NodeID, op harness.Op) harness.Reading {
	row := op.Key + fieldMark
	for name, value := range op.Fields.Values {
		other := row + map[string]string{"c": "d", "d": "c"}[name]
		if log := r.logs[other]; r.keepsWholeRows && len(log) > 0 && log[len(log)-1].wasMissed {
			r.logs[other] = log[:len(log)-1]
		}

		if value == nil {
			r.write(n, harness.Op{F: harness.Delete, Key: row + name})
		} else {
			r.write(n, harness.Op{F: harness.Put, Key: row + name, Value: *value})
		}
	}

	got := harness.Reading{Fields: map[string]string{}}
	for _, name := range op.Fields.Names {
		for _, s := range r.stateOn(row+name, slices.Index(replicaNames, n)).Siblings {
			got.Fields[name] = s.Value
		}
	}
	return got
}

func (r *replicatedStore) chooseReplicas(n harness.NodeID) []int {
	r.turn++
	first := r.rand.IntN(replicaCount)

	switch r.reads {
	case lastReplica:
		return []int{replicaCount - 1}
	case ownReplica, stickyReplica:
		return []int{slices.Index(replicaNames, n)}
	case rotatingReplica:
		return []int{int(r.now()/r.rotationPeriod) % replicaCount}
	case roundRobin:
		return []int{r.turn % replicaCount}
	case fastestReplica:
		return []int{r.rand.IntN(5) / 2}
	case twoReplicas, overlappingQuorums:
		return []int{first, (first + 1) % replicaCount}
	default:
		return []int{first}
	}
}

// stateOn merges the copies of a key on some replicas.
func (r *replicatedStore) stateOn(key string, replicas ...int) harness.Reading {
	var log []version
	now, writes := r.now(), r.logs[key]
	if r.lastArrivalWins {
		writes = slices.SortedStableFunc(slices.Values(writes), func(a, b *replicatedWrite) int {
			return cmp.Compare(a.arrivals[replicas[0]], b.arrivals[replicas[0]])
		})
	}

	for _, w := range writes {
		if slices.ContainsFunc(replicas, func(i int) bool { return w.arrivals[i] <= now }) {
			log = append(log, w.version)
		}
	}
	return r.data.stateAfter(log)
}

func (r *replicatedStore) repairAfterRead(key string) {
	if r.now() < r.outageEnd || r.repair != readRepair && (r.repair != rareReadRepair || r.rand.IntN(10) > 0) {
		return
	}

	arrival := r.now() + r.upTo(r.delay)
	for _, w := range r.logs[key] {
		w.arriveBy([replicaCount]time.Duration{arrival, arrival, arrival})
	}
}

// Exec runs "admin idle", or the repair command, which sends the writes of each replica to all others
// if the store has one.
func (r *replicatedStore) Exec(_ context.Context, _ harness.NodeID, command []string) (string, int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	switch {
	case slices.Contains(command, "idle") && r.now() < r.outageEnd+r.repairTime:
		return "hints are pending", 1, nil
	case slices.Contains(command, "idle"):
		return "", 0, nil
	case r.repair == failingRepair:
		return "no such keyspace", 1, nil
	}

	r.repairs++
	for i, key := range slices.Sorted(maps.Keys(r.logs)) {
		isRepaired := r.repair == operatorRepair || r.repair == skippingRepair && (i%2 == 0 || r.repairs > replicaCount)
		for _, w := range r.logs[key] {
			if isRepaired && slices.Min(w.arrivals[:]) <= r.now() {
				w.arriveBy([replicaCount]time.Duration{})
			}
		}
	}
	return "", 0, nil
}

func (w *replicatedWrite) arriveBy(times [replicaCount]time.Duration) {
	for i, at := range times {
		w.arrivals[i] = min(w.arrivals[i], at)
	}
}

// write stores a write on the first replica, and sends it to the others.
func (r *replicatedStore) write(n harness.NodeID, op harness.Op) (reading harness.Reading) {
	r.writeCount++
	w := &replicatedWrite{version: newVersion(r.writeCount, "", op)}
	if r.rand.Float64() < r.dropShare {
		return reading
	}

	for i := 1; i < replicaCount; i++ {
		w.arrivals[i] = r.arrivalAt(i)
	}
	w.wasMissed = r.outageStart <= r.now() && r.now() < r.outageEnd
	r.delayArrivals(w, slices.Index(replicaNames, n), op.Key)

	for _, older := range r.logs[op.Key] { // a version carries its causal past
		if slices.Contains(w.replaces, older.id) {
			older.arriveBy(w.arrivals)
		}
	}

	r.logs[op.Key] = append(r.logs[op.Key], w)
	if r.data.siblings {
		if reading = r.stateOn(op.Key, 0); w.deletes {
			reading.Write = w.id
		}
	}
	return reading
}

// delayArrivals applies the defects of replication to a write that a coordinator has got.
func (r *replicatedStore) delayArrivals(w *replicatedWrite, coordinator int, key string) {
	switch {
	case r.sendsNothing:
		w.arrivals = [replicaCount]time.Duration{never, never, never}
		w.arrivals[coordinator] = r.now()
	case r.lastArrivalWins:
		for i := range w.arrivals {
			w.arrivals[i] = max(w.arrivals[i], r.now()+r.delay)
		}
		w.arrivals[coordinator] = r.now()
	case r.lag > 0 && strings.HasSuffix(key, "-u1"):
		w.arrivals[replicaCount-1] = r.now() + r.lag
	}
}

func (r *replicatedStore) arrivalAt(replica int) time.Duration {
	hasOutage := replica == replicaCount-1 || r.reads == twoReplicas
	switch now := r.now(); {
	case !hasOutage && r.reads == overlappingQuorums:
		return now
	case !hasOutage || now < r.outageStart || now >= r.outageEnd:
		return now + r.upTo(r.delay)
	case r.repair == hintedHandoff:
		return r.outageEnd + r.upTo(r.repairTime)
	case r.repair == antiEntropy:
		return r.outageEnd + r.repairTime
	}
	return never
}

func (r *replicatedStore) scan(page harness.Page, replicas []int) *harness.Listing {
	listing := new(harness.Listing)
	for _, key := range slices.Sorted(maps.Keys(r.logs)) {
		if !strings.HasPrefix(key, page.Prefix) || key <= page.After || r.stateOn(key, replicas...).Siblings == nil {
			continue
		}
		if listing.Keys = append(listing.Keys, key); len(listing.Keys) == page.Limit {
			listing.Next = key
			break
		}
	}
	return listing
}

// divergentKeyCount returns for how many keys clients can get different answers now.
func (r *replicatedStore) divergentKeyCount() (count int) {
	r.mu.Lock()
	defer r.mu.Unlock()

	behind := []int{2}
	if r.reads == twoReplicas {
		behind = []int{1, 2}
	}
	for key := range r.logs {
		if harness.SiblingSet(r.stateOn(key, 0).Siblings) != harness.SiblingSet(r.stateOn(key, behind...).Siblings) {
			count++
		}
	}
	return count
}
