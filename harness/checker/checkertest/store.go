package checkertest

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
)

// A Bug is a defect that can be seeded in the simulated store.
type Bug string

// The bugs. Correct stands for none.
const (
	Correct                 Bug = "correct"
	NoPruning               Bug = "merge keeps superseded siblings"
	NoContext               Bug = "the coordinator ignores contexts"
	LastWins                Bug = "the last write wins"
	DropsWrites             Bug = "some acknowledged writes are dropped"
	BlindReplace            Bug = "replication overwrites instead of merging"
	NoAntiEntropy           Bug = "replicas are never compared"
	CollectsTombstonesEarly Bug = "tombstones are forgotten while others lack them"
)

// A replicaState is one replica of a key, as explicit sets: all writes that it has received
// (heard), and those that are not superseded (siblings).
type replicaState struct {
	heard    map[string]bool
	siblings map[string]harness.Sibling
}

func newReplicaState() replicaState {
	return replicaState{heard: make(map[string]bool), siblings: make(map[string]harness.Sibling)}
}

func (c replicaState) clone() replicaState {
	return replicaState{heard: maps.Clone(c.heard), siblings: maps.Clone(c.siblings)}
}

// merge merges o into c. A sibling survives if the other replica also has it, or has never
// received it.
func (c *replicaState) merge(o replicaState, b Bug) {
	if b == BlindReplace {
		*c = o.clone()
		return
	}

	out := newReplicaState()
	for _, pair := range [][2]replicaState{{*c, o}, {o, *c}} {
		for id, s := range pair[0].siblings {
			if _, both := pair[1].siblings[id]; both || !pair[1].heard[id] || b == NoPruning {
				out.siblings[id] = s
			}
		}
		maps.Copy(out.heard, pair[0].heard)
	}

	if b == LastWins {
		last := slices.MaxFunc(append(slices.Collect(maps.Keys(out.siblings)), ""), compareWriteIDs)
		maps.DeleteFunc(out.siblings, func(id string, _ harness.Sibling) bool { return id != last })
	}
	*c = out
}

// compareWriteIDs compares ids like v7, which are numbered in the order of their writes.
func compareWriteIDs(a, b string) int {
	if len(a) != len(b) {
		return len(a) - len(b)
	}
	return strings.Compare(a, b)
}

// write adds a version that supersedes the writes listed in its context.
func (c *replicaState) write(id string, s harness.Sibling, context []string, b Bug) {
	if b == NoContext {
		context = nil
	}
	for _, old := range context {
		c.heard[old] = true
		delete(c.siblings, old)
	}
	c.heard[id] = true
	c.siblings[id] = s
	if b == LastWins {
		maps.DeleteFunc(c.siblings, func(other string, _ harness.Sibling) bool { return other != id })
	}
}

// receivedWritesToken lists the writes that the replica has received. Tests use it as the oracle
// for the index's Covered sets.
func (c replicaState) receivedWritesToken() []byte {
	return []byte(strings.Join(slices.Sorted(maps.Keys(c.heard)), " "))
}

func (c replicaState) sortedSiblings() []harness.Sibling {
	var out []harness.Sibling
	for _, id := range slices.Sorted(maps.Keys(c.siblings)) {
		out = append(out, c.siblings[id])
	}
	return out
}

const (
	simReplicas = 3
	simClients  = 4
	simSteps    = 300
)

// A cartSimulation runs clients against replicas of two carts, one step at a time.
type cartSimulation struct {
	r          *rand.Rand
	bug        Bug
	h          []harness.Op
	copies     map[string][]replicaState
	clients    []*simClient
	lateWrites []func() // indeterminate writes that may still take effect
	writes     int
	time       time.Duration
}

type simClient struct {
	process       int
	op            *harness.Op   // in flight
	answer        *replicaState // the result, once the operation has been executed
	indeterminate bool
	lastRead      harness.Op
}

// Simulate returns a random history of a store with the given bug.
func Simulate(seed uint64, b Bug) []harness.Op {
	s := &cartSimulation{r: rand.New(rand.NewPCG(seed, 1)), bug: b, copies: make(map[string][]replicaState)}
	for _, key := range []string{"c1", "c2"} {
		for range simReplicas {
			s.copies[key] = append(s.copies[key], newReplicaState())
		}
	}

	for i := range simClients {
		s.clients = append(s.clients, &simClient{process: i})
	}

	for range simSteps {
		s.step(s.clients[s.r.IntN(simClients)])
		if len(s.lateWrites) > 0 && s.r.IntN(20) == 0 {
			s.lateWrites[0]()
			s.lateWrites = s.lateWrites[1:]
		}
	}

	for _, c := range s.clients {
		for c.op != nil {
			s.step(c)
		}
	}

	s.convergeAndRead()
	return s.h
}

func (s *cartSimulation) recordOp(op harness.Op) {
	s.time += time.Duration(s.r.IntN(3)) * time.Millisecond // sometimes the same instant
	op.Index, op.Time = len(s.h), s.time
	s.h = append(s.h, op)
}

// step invokes, executes or completes a client's operation.
func (s *cartSimulation) step(c *simClient) {
	switch {
	case c.op == nil:
		op := s.nextOp(c)
		op.Process, op.Kind, op.Phase = c.process, harness.Invoke, harness.Load
		s.recordOp(op)
		c.op = &op
	case c.answer == nil:
		answer := newReplicaState()
		c.indeterminate = s.r.IntN(12) == 0
		do := func() { answer = s.execute(*c.op) }
		if op := *c.op; c.indeterminate && s.r.IntN(2) == 0 {
			s.lateWrites = append(s.lateWrites, func() { s.execute(op) })
		} else {
			do()
		}
		c.answer = &answer
	default:
		op := *c.op
		switch {
		case !c.indeterminate:
			op.Kind, op.Siblings, op.Token = harness.OK, c.answer.sortedSiblings(), c.answer.receivedWritesToken()
		case op.IsWrite():
			op.Kind, op.Error = harness.Info, "no answer"
		default:
			op.Kind, op.Error = harness.Fail, "no answer"
		}
		s.recordOp(op)
		if op.F == harness.Get && op.Kind == harness.OK {
			c.lastRead = op
		}
		if op.Kind == harness.Info {
			c.process += simClients
		}
		c.op, c.answer = nil, nil
	}
}

// nextOp chooses a get, or a write based on the client's last read. Some writes have no context.
func (s *cartSimulation) nextOp(c *simClient) harness.Op {
	read := c.lastRead
	if read.Key == "" || s.r.IntN(3) == 0 {
		return harness.Op{F: harness.Get, Key: []string{"c1", "c2"}[s.r.IntN(2)]}
	}

	s.writes++
	if s.r.IntN(6) == 0 {
		read.Siblings, read.Token = nil, nil
	}

	op := harness.Op{F: harness.Put, Key: read.Key, Context: read.Token}
	have := cartItems(read.Siblings)
	c.lastRead = harness.Op{}
	switch n := s.r.IntN(10); {
	case n == 0 && len(read.Token) > 0:
		op.F = harness.Delete
		return op
	case n < 3 && len(have) > 0:
		op.Action, op.Element = "remove", have[0]
		have = have[1:]
	default:
		op.Action, op.Element = "add", fmt.Sprintf("e%d", s.writes)
		have = append(have, op.Element)
	}

	op.Value = CartValue(fmt.Sprintf("v%d", s.writes), strings.Join(have, ","))
	return op
}

func isLive(s harness.Sibling) bool { return !s.Tombstone }

// cartItems returns the sorted union of the siblings' items.
func cartItems(siblings []harness.Sibling) []string {
	all := make(map[string]bool)
	for _, s := range siblings {
		var v struct {
			Items []string `json:"items"`
		}
		if isLive(s) && json.Unmarshal([]byte(s.Value), &v) == nil {
			for _, item := range v.Items {
				all[item] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(all))
}

func (s *cartSimulation) execute(op harness.Op) replicaState {
	copies := s.copies[op.Key]
	order := s.r.Perm(simReplicas)
	if op.F == harness.Get {
		merged := copies[order[0]].clone()
		for _, i := range order[1 : 1+s.r.IntN(simReplicas)] {
			merged.merge(copies[i], s.bug)
		}
		return merged
	}

	at := &copies[order[0]]
	id, sibling := story.Value(op.Value), harness.Sibling{Value: op.Value}
	if op.F == harness.Delete {
		id = fmt.Sprintf("d%d", s.writes*10+op.Process%simClients)
		sibling = harness.Sibling{Tombstone: true, Write: id}
	}

	before := at.clone()
	at.write(id, sibling, strings.Fields(string(op.Context)), s.bug)
	answer := at.clone()
	if s.bug == DropsWrites && s.r.IntN(8) == 0 {
		*at = before
		return answer
	}

	for _, i := range order[1 : 1+s.r.IntN(simReplicas)] {
		copies[i].merge(answer, s.bug)
	}

	if s.bug == CollectsTombstonesEarly {
		for i := range copies {
			if !slices.ContainsFunc(copies[i].sortedSiblings(), isLive) {
				copies[i] = newReplicaState()
			}
		}
	}
	return answer
}

// convergeAndRead runs anti-entropy until the replicas converge, and then reads them all.
func (s *cartSimulation) convergeAndRead() {
	for _, key := range slices.Sorted(maps.Keys(s.copies)) {
		copies := s.copies[key]
		if s.bug != NoAntiEntropy {
			for range simReplicas {
				for i := range copies {
					copies[(i+1)%simReplicas].merge(copies[i], s.bug)
				}
			}
		}

		for i, c := range copies {
			op := harness.Op{
				Process: harness.FinalProcess,
				Kind:    harness.Invoke,
				F:       harness.ReplicaRead,
				Phase:   harness.Final,
				Key:     key,
				Node:    harness.NodeID(fmt.Sprintf("n%d", i+1)),
			}
			s.recordOp(op)
			op.Kind, op.Siblings, op.Token = harness.OK, c.sortedSiblings(), c.receivedWritesToken()
			op.State = string(op.Token) + "|" + harness.SiblingSet(op.Siblings)
			s.recordOp(op)
		}
	}
}
