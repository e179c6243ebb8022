package property_test

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/target/thirdparty"
)

// An elasticDefect is a bug of an [elasticStore].
type elasticDefect string

const (
	joinSkipsKeys      elasticDefect = "a join skips keys"
	streamsToMemory    elasticDefect = "streamed keys are only in memory"
	leaveKeepsCopies   elasticDefect = "old owners keep their copies, and bring them back"
	acksWithoutDisk    elasticDefect = "a write that the disk refuses stays in memory"
	tearsHints         elasticDefect = "hints after a failed append are lost"
	forgetsAtRestart   elasticDefect = "a node forgets its keys when it is killed"
	hookDropsCopies    elasticDefect = "a hook drops copies"
	diesAtRestart      elasticDefect = "the replica of n3 dies when it restarts"
	deadUntilRestart   elasticDefect = "the replica of n3 is dead until it restarts"
	newNodeStaysDown   elasticDefect = "a node that has joined never serves after a restart"
	needsEveryReplica  elasticDefect = "requests need all replicas"
	awaitsEveryReplica elasticDefect = "requests wait for all replicas"
	failsOverSlowly    elasticDefect = "requests need all replicas for four seconds"
	hidesKeysOnOneNode elasticDefect = "reads through n4 find nothing"
	cachesOneKey       elasticDefect = "n4 answers for one overwritten key from a stale cache"
	dropsCopyLate      elasticDefect = "n2 drops a copy long after the last write"
	refusesOnDetection elasticDefect = "requests need all replicas once a pause has been detected"
)

// These are habits of correct stores.
const (
	catchesUp       elasticDefect = "after a restart, the replica of n3 catches up before it counts"
	promotesLate    elasticDefect = "n3 has just been added again, and is still a learner"
	putsOffFailover elasticDefect = "the store fails over from n1 only once in three minutes"
)

// catchUpTime is how long a learner needs all of its peers, without a break.
const catchUpTime = 5 * time.Second

// streamTime is how long data moves in a change of members.
const streamTime = 2 * time.Second

// An elasticStore is a Dynamo-like store with N = 3 and R = W = 2, hints, and commands that change
// its members. It has no anti-entropy, so only the steps of a run can repair what a defect has
// damaged.
type elasticStore struct {
	*fake.Cluster
	defect elasticDefect
	linger time.Duration // how long the command of a change blocks after the change has ended

	mu       sync.Mutex
	members  []harness.NodeID
	nodes    map[harness.NodeID]*elasticNode
	writes   int
	isMoving bool
	// When the last change began and ended.
	began, ended time.Time

	learner      harness.NodeID // whose replica does not count yet
	wholeSince   time.Time      // when a node last came back
	pausedAt     time.Time
	lastFailover time.Time // from n1
	isLeaderless bool

	lastWrite         time.Time
	awaySince         time.Time                 // when a node was first missed; zero while all are there
	cache             map[string]elasticVersion // of n4
	staleKey          string                    // the first that was overwritten there
	hasDroppedCopy    bool
	getsSinceLastCopy int
}

type elasticNode struct {
	disk, memory   map[string]elasticVersion
	hints          map[string]elasticVersion
	hasTornHints   bool
	isDead         bool // its replica; it still coordinates requests
	refusesClients bool
	isDiskFaulty   bool
}

type elasticVersion struct {
	number int
	value  string // empty: a tombstone
}

func newElasticStore(nodes int, defect elasticDefect) *elasticStore {
	s := &elasticStore{Cluster: fake.New(nodes), defect: defect, nodes: map[harness.NodeID]*elasticNode{}}
	s.members, s.cache = s.Nodes(), map[string]elasticVersion{}
	s.node("n3").isDead = defect == deadUntilRestart
	if s.wholeSince = time.Now(); defect == promotesLate {
		s.learner = "n3"
	}
	return s
}

func (s *elasticStore) node(n harness.NodeID) *elasticNode {
	if s.nodes[n] == nil {
		s.nodes[n] = &elasticNode{
			disk: map[string]elasticVersion{}, memory: map[string]elasticVersion{}, hints: map[string]elasticVersion{},
		}
	}
	return s.nodes[n]
}

func (n *elasticNode) get(key string) elasticVersion { return newerOf(n.disk[key], n.memory[key]) }

func newerOf(a, b elasticVersion) elasticVersion {
	if b.number > a.number {
		return b
	}
	return a
}

func (s *elasticStore) withLock(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
}

func (s *elasticStore) ownersOf(key string) []harness.NodeID {
	first := int(crc32.ChecksumIEEE([]byte(key))) % len(s.members)
	return slices.Concat(s.members[first:], s.members[:first])[:replicaCount]
}

func (s *elasticStore) reaches(from, to harness.NodeID) bool {
	return s.Send(from, to) && s.Send(to, from) && !s.node(to).isDead && to != s.learner
}

// canWrite counts a write to a node's disk, and reports whether it succeeds.
func (s *elasticStore) canWrite(n harness.NodeID) bool {
	s.WriteToDisk(n)
	return !s.node(n).isDiskFaulty
}

func (s *elasticStore) Add(ctx context.Context, n harness.NodeID) error {
	return errors.Join(s.Cluster.Add(ctx, n), s.Kill(ctx, n))
}

func (s *elasticStore) Enlist(context.Context, harness.NodeID, []harness.NodeID) error { return nil }

func (s *elasticStore) Wipe(ctx context.Context, n harness.NodeID) error {
	s.withLock(func() { delete(s.nodes, n) })
	return s.Cluster.Wipe(ctx, n)
}

func (s *elasticStore) Kill(ctx context.Context, n harness.NodeID) error {
	s.withLock(func() {
		node := s.node(n)
		clear(node.memory)
		node.isDead = s.defect == diesAtRestart && n == "n3"
		node.refusesClients = s.defect == newNodeStaysDown && n == "n6" && slices.Contains(s.members, n)
		if s.defect == forgetsAtRestart {
			clear(node.disk)
		}
	})
	return s.Cluster.Kill(ctx, n)
}

func (s *elasticStore) Restart(ctx context.Context, n harness.NodeID) error {
	s.withLock(func() {
		if s.wholeSince = time.Now(); s.defect == catchesUp && n == "n3" {
			s.learner = n
		}
	})
	return s.Cluster.Restart(ctx, n)
}

func (s *elasticStore) Pause(ctx context.Context, n harness.NodeID) error {
	s.withLock(func() {
		s.promoteLearner()
		if s.pausedAt = time.Now(); n != "n1" {
			return
		}
		if s.isLeaderless = time.Since(s.lastFailover) < 3*time.Minute; !s.isLeaderless {
			s.lastFailover = time.Now()
		}
	})
	return s.Cluster.Pause(ctx, n)
}

func (s *elasticStore) Resume(ctx context.Context, n harness.NodeID) error {
	s.withLock(func() { s.wholeSince, s.isLeaderless = time.Now(), false })
	return s.Cluster.Resume(ctx, n)
}

func (s *elasticStore) isWhole() bool {
	return !slices.ContainsFunc(s.members, func(n harness.NodeID) bool { return !s.Send(n, n) })
}

func (s *elasticStore) promoteLearner() {
	if s.isWhole() && time.Since(s.wholeSince) >= catchUpTime {
		s.learner = ""
	}
}

// Terminate saves what the node has in memory, if its disk works.
func (s *elasticStore) Terminate(ctx context.Context, n harness.NodeID) error {
	s.withLock(func() {
		if node := s.node(n); !node.isDiskFaulty {
			for key := range node.memory {
				node.disk[key] = node.get(key)
			}
		}
	})
	return s.Kill(ctx, n)
}

func (s *elasticStore) DiskFaults() []string { return harness.DiskFaultNames() }

func (s *elasticStore) InjectDiskFault(ctx context.Context, n harness.NodeID, f harness.DiskFault) error {
	s.withLock(func() { s.node(n).isDiskFaulty = true })
	return s.Cluster.InjectDiskFault(ctx, n, f)
}

func (s *elasticStore) HealDiskFault(ctx context.Context, n harness.NodeID) error {
	s.withLock(func() { s.node(n).isDiskFaulty = false })
	return s.Cluster.HealDiskFault(ctx, n)
}

func (s *elasticStore) open(_ context.Context, h thirdparty.Hello) (harness.Client, error) {
	return directClient{store: s, node: h.Node}, nil
}

func (s *elasticStore) do(n harness.NodeID, op harness.Op) (reading harness.Reading, err error) {
	time.Sleep(time.Millisecond)
	defer func() {
		if err != nil && s.defect == awaitsEveryReplica {
			time.Sleep(4500 * time.Millisecond)
		}
	}()

	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.Send(n, n) || s.node(n).refusesClients {
		return reading, harness.NotDone(errors.New("connection refused"))
	}
	s.promoteLearner()
	s.deliverHints()
	s.dropCopyIfDue()

	owners, quorum := s.ownersOf(op.Key), s.quorum()
	reached := slices.DeleteFunc(slices.Clone(owners), func(o harness.NodeID) bool { return !s.reaches(n, o) })

	var found elasticVersion
	switch {
	case op.F == harness.Owners:
		return harness.Reading{Owners: owners}, nil
	case op.F == harness.GetLocal:
		found, s.getsSinceLastCopy = s.node(n).get(op.Key), 0
	case len(reached) < quorum:
		return reading, harness.NotDone(errors.New("too few replicas"))
	case op.F == harness.Get && s.defect == hidesKeysOnOneNode && n == "n4":
	case op.F == harness.Get:
		s.getsSinceLastCopy++
		found = s.throughCache(n, op.Key, newerOf(s.node(reached[0]).get(op.Key), s.node(reached[1]).get(op.Key)))
	default:
		return reading, s.write(n, op, reached)
	}

	if found.value != "" {
		reading.Siblings = []harness.Sibling{{Value: found.value}}
	}
	return reading, nil
}

// quorum returns how many replicas a request needs now.
func (s *elasticStore) quorum() int {
	switch s.defect {
	case needsEveryReplica, awaitsEveryReplica:
		return replicaCount
	case refusesOnDetection:
		if !s.isWhole() && time.Since(s.pausedAt) >= 2*time.Second {
			return replicaCount
		}
	case putsOffFailover:
		if s.isLeaderless {
			return replicaCount
		}
	case failsOverSlowly:
		if s.isWhole() {
			s.awaySince = time.Time{}
		} else if s.awaySince.IsZero() {
			s.awaySince = time.Now()
		}
		if time.Since(s.awaySince) < 4*time.Second {
			return replicaCount
		}
	}
	return 2
}

func (s *elasticStore) throughCache(n harness.NodeID, key string, found elasticVersion) elasticVersion {
	if s.defect != cachesOneKey || n != "n4" {
		return found
	}
	if key != s.staleKey {
		s.cache[key] = found
	}
	return s.cache[key]
}

func (s *elasticStore) dropCopyIfDue() {
	if s.defect != dropsCopyLate || s.hasDroppedCopy || s.writes == 0 || time.Since(s.lastWrite) < 8*time.Second {
		return
	}

	disk := s.node("n2").disk
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(disk)), func(key string) bool { return disk[key].value == "" })
	delete(disk, keys[len(keys)/2])
	s.hasDroppedCopy = true
}

// write stores a version on the owners that it reaches, and a hint if that is not all of them.
func (s *elasticStore) write(coordinator harness.NodeID, op harness.Op, reached []harness.NodeID) error {
	stored := slices.DeleteFunc(reached, func(o harness.NodeID) bool {
		return !s.canWrite(o) && s.defect != acksWithoutDisk
	})

	hints := s.node(coordinator)
	if len(stored) < replicaCount && !s.canWrite(coordinator) {
		hints.hasTornHints = s.defect == tearsHints
		return harness.NotDone(errors.New("cannot keep a hint"))
	}
	if len(stored) < 2 {
		return harness.NotDone(errors.New("too few disks"))
	}

	s.writes, s.lastWrite = s.writes+1, time.Now()
	if _, isCached := s.cache[op.Key]; isCached && s.staleKey == "" && op.Value != "" {
		s.staleKey = op.Key
	}

	version := elasticVersion{s.writes, op.Value}
	for _, o := range stored {
		if node := s.node(o); node.isDiskFaulty {
			node.memory[op.Key] = version
		} else {
			node.disk[op.Key] = version
		}
	}
	if len(stored) < replicaCount && !hints.hasTornHints {
		hints.hints[op.Key] = version
	}
	return nil
}

// deliverHints hands off the hints of the members that reach all others.
func (s *elasticStore) deliverHints() {
	for _, n := range s.members {
		hints := s.node(n).hints
		isBlocked := func(o harness.NodeID) bool { return !s.reaches(n, o) || !s.canWrite(o) }
		if len(hints) == 0 || slices.ContainsFunc(s.members, isBlocked) {
			continue
		}

		for key, version := range hints {
			for _, o := range s.ownersOf(key) {
				s.node(o).disk[key] = newerOf(s.node(o).disk[key], version)
			}
		}
		clear(hints)
	}
}

// Exec runs the commands of the target file. The second word is the node that a command is about.
func (s *elasticStore) Exec(
	ctx context.Context, on harness.NodeID, words []string,
) (output string, status int, _ error) {
	time.Sleep(10 * time.Millisecond)
	if !s.Send(on, on) {
		return "", 0, errors.New("the node does not run")
	}
	if command := words[0]; command == "join" || command == "leave" || command == "remove" {
		return "", 0, s.changeMembers(ctx, harness.NodeID(words[1]), command)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.promoteLearner()
	s.deliverHints()

	switch words[0] {
	case "idle":
		if s.learner != "" {
			status = 1
		}
	case "members":
		output = fmt.Sprint(s.members)
	case "settled":
		if s.isMoving {
			status = 1
		}
	case "repair":
		s.copyToOwners(s.members, "")
	case "compact":
		if output = "done"; s.defect == hookDropsCopies {
			clear(s.node(on).disk)
		}
	}
	return output, status, nil
}

// changeMembers blocks until all nodes that must take part have reached each other for the
// streamTime.
func (s *elasticStore) changeMembers(ctx context.Context, n harness.NodeID, command string) error {
	var before []harness.NodeID
	s.withLock(func() { before, s.isMoving, s.began = s.members, true, time.Now() })
	defer s.withLock(func() { s.isMoving = false })

	after := slices.DeleteFunc(slices.Clone(before), func(m harness.NodeID) bool { return m == n })
	sources := before
	switch command {
	case "join":
		after = slices.Sorted(slices.Values(append(after, n)))
	case "remove":
		sources = after
	}

	const step = 50 * time.Millisecond
	for streamed := time.Duration(0); streamed < streamTime; time.Sleep(step) {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		s.withLock(func() {
			isBlocked := func(m harness.NodeID) bool { return !s.Send(after[0], m) || !s.canWrite(m) }
			if !slices.ContainsFunc(slices.Concat(sources, after), isBlocked) {
				streamed += step
			}
		})
	}

	s.withLock(func() {
		s.members, s.isMoving, s.ended = after, false, time.Now()
		s.copyToOwners(sources, n)
	})
	time.Sleep(s.linger)
	return nil
}

// copyToOwners gives the owners of each key its newest version on some nodes. newNode may have just
// joined.
func (s *elasticStore) copyToOwners(sources []harness.NodeID, newNode harness.NodeID) {
	newest := map[string]elasticVersion{}
	for _, n := range sources {
		node := s.node(n)
		for _, versions := range []map[string]elasticVersion{node.disk, node.memory, node.hints} {
			for key, version := range versions {
				newest[key] = newerOf(newest[key], version)
			}
		}
	}

	for key, version := range newest {
		for _, n := range s.members {
			switch node, isOwner := s.node(n), slices.Contains(s.ownersOf(key), n); {
			case !isOwner && s.defect == leaveKeepsCopies:
			case !isOwner:
				delete(node.disk, key)
				delete(node.memory, key)
			case n == newNode && s.defect == joinSkipsKeys && version.number%2 == 0:
			case n == newNode && s.defect == streamsToMemory:
				node.memory[key] = version
			case s.defect != leaveKeepsCopies || version.value != "": // it has collected its tombstones
				node.disk[key] = version
			}
		}
	}

	if s.defect == leaveKeepsCopies {
		for _, node := range s.nodes {
			maps.DeleteFunc(node.disk, func(_ string, v elasticVersion) bool { return v.value == "" })
		}
	}
}
