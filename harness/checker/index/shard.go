package index

import (
	"fmt"
	"hash/maphash"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/finalstate"
)

// keyBuildState holds the state of a key that is needed only while the index is built.
type keyBuildState struct {
	byValue             map[fingerprint]int32 // maps a value to its write
	byToken             map[fingerprint]int32 // maps a context to its number
	lastAnswerByContext []int32               // for each context, the last answer that had it
	prevWithSameContext []int32               // for each answer, the previous one with the same context
	early               []prematureValue
	tombstoneNumbers    map[string]int32 // maps a tombstone's name to its number
	pendingOps          []pendingOp      // operations in progress

	// The most recent context and value. The next line usually repeats them, which saves a map
	// lookup.
	recentToken  fingerprint
	recentNumber int32
	recentValue  fingerprint
	recentWrite  int32
}

// A prematureValue is a value that appeared in a response before any write of it was invoked.
type prematureValue struct {
	sight int32
	value fingerprint
}

// encodeTombstoneName encodes a tombstone's name as a negative entry of Key.Sights, until the
// tombstone is attributed to a delete.
func encodeTombstoneName(name int32) int32 { return Ambiguous - 1 - name }

func newKey(key string) *Key {
	return &Key{
		Name:              key,
		deleteByTombstone: make(map[string]int),
		build: &keyBuildState{
			byValue: make(map[fingerprint]int32),
			byToken: make(map[fingerprint]int32), lastAnswerByContext: []int32{None}, recentWrite: None,
		},
	}
}

// A shard indexes the lines of a subset of the keys. The lines of one key must arrive in order.
type shard struct {
	keys       map[string]*Key
	recent     *Key // the key of the previous line
	final      map[keyOnNode]pendingOp
	placements *placementTable
	err        error // the error on the earliest line that makes the history uncheckable
	errLine    int32
	order      lineBuckets
}

// fail records err, unless an earlier line already has an error.
func (s *shard) fail(line int32, err error) {
	if err != nil && (s.err == nil || line < s.errLine) {
		s.err, s.errLine = err, line
	}
}

type keyOnNode struct {
	node harness.NodeID
	key  string
}

type pendingOp struct {
	k       *Key
	inv     int32
	process int
	write   int32 // None for a get
	round   int   // for a replica read, its round
}

func newShard() *shard {
	return &shard{keys: make(map[string]*Key), final: make(map[keyOnNode]pendingOp), placements: newPlacementTable()}
}

func (s *shard) getOrAddKey(name string) *Key {
	if s.recent != nil && s.recent.Name == name {
		return s.recent
	}
	k := s.keys[name]
	if k == nil {
		k = newKey(name)
		k.placements = s.placements
		s.keys[name] = k
	}
	s.recent = k
	return k
}

// addLine processes one history line of one of the shard's keys.
func (s *shard) addLine(line int32, op *harness.Op) {
	switch {
	case op.F == harness.ReplicaRead:
		s.addReplicaRead(line, op)
	case op.Process < 0 || op.F != harness.Get && !op.IsWrite():
	case op.Kind == harness.Invoke:
		k := s.getOrAddKey(op.Key)
		p := pendingOp{k: k, inv: line, process: op.Process, write: None}
		if op.IsWrite() {
			p.write = int32(len(k.Writes))
			s.fail(line, k.recordWriteInvocation(line, op))
		}
		k.build.pendingOps = append(k.build.pendingOps, p)
	default:
		if p, ok := s.getOrAddKey(op.Key).takePending(op.Process); ok {
			s.addCompletion(line, op, p)
		}
	}
}

// takePending removes and returns the pending operation of a process.
func (k *Key) takePending(process int) (p pendingOp, ok bool) {
	open := k.build.pendingOps
	i := slices.IndexFunc(open, func(p pendingOp) bool { return p.process == process })
	if i < 0 {
		return p, false
	}
	p = open[i]
	open[i] = open[len(open)-1]
	k.build.pendingOps = open[:len(open)-1]
	return p, true
}

func (s *shard) addCompletion(line int32, op *harness.Op, p pendingOp) {
	if p.write != None {
		w := &p.k.Writes[p.write]
		w.Done = line
		switch op.Kind {
		case harness.OK:
			w.outcome, w.placement = acknowledged, s.placements.intern(op.Meta)
		case harness.Fail:
			w.outcome = failed
		}
	}

	if op.Kind == harness.OK {
		p.k.recordAnswer(Answer{Inv: p.inv, Done: line, Process: int32(op.Process), Write: p.write}, op)
	}
	if p.write != None && op.Write != "" && op.F == harness.Delete {
		s.fail(line, p.k.recordDeleteName(p.write, op.Write))
	}
}

// recordWriteInvocation records the invocation of a put or delete. The response that supplied its
// context has already been recorded.
func (k *Key) recordWriteInvocation(line int32, op *harness.Op) error {
	n := int32(len(k.Writes))
	w := Write{Inv: line, Done: None, Process: int32(op.Process), From: None, Tombstone: op.F == harness.Delete}
	if len(op.Context) > 0 {
		if w.From = k.answerSupplyingContext(op); w.From == None {
			w.Incomplete, w.unknownBefore = true, line
			k.UnknownContexts++
		}
	}

	k.Writes = append(k.Writes, w)
	if op.Action != "" {
		if k.Changes == nil {
			k.Changes = make(map[int32]Change)
		}
		k.Changes[n] = Change{op.Action, op.Element, op.Value}
	}

	if w.Tombstone {
		k.Deletes = append(k.Deletes, n)
		return nil
	}

	value := fingerprintOf(op.Value)
	if other, ok := k.build.byValue[value]; ok {
		return fmt.Errorf(
			"key %q: lines %d and %d both wrote %q, so reads cannot be attributed to either",
			k.Name,
			k.Writes[other].Inv+1,
			line+1,
			op.Value,
		)
	}

	k.build.byValue[value] = n
	return nil
}

// recordDeleteName records the name that the client gave to a delete.
func (k *Key) recordDeleteName(n int32, name string) error {
	if other, ok := k.deleteByTombstone[name]; ok {
		return fmt.Errorf(
			"key %q: the deletes of lines %d and %d are both named %q, so reads cannot be attributed to either",
			k.Name,
			k.Writes[other].Inv+1,
			k.Writes[n].Inv+1,
			name,
		)
	}
	k.deleteByTombstone[name] = int(n)
	return nil
}

// contextLookbackMax limits the backward search for the response that supplied a context. Any
// response with that context will do, since all must have the same siblings; the sanity checker
// verifies that.
const contextLookbackMax = 1000

// answerSupplyingContext finds the answer that supplied a write's context: the latest one to the
// same process, or else the latest one to any process. Among the process's own, it prefers one that
// lists siblings.
func (k *Key) answerSupplyingContext(op *harness.Op) int32 {
	latest := k.build.lastAnswerByContext[k.contextNumber(op.Context, false)]
	best := latest
	for a, n := latest, 0; a != None && n < contextLookbackMax; a, n = k.build.prevWithSameContext[a], n+1 {
		switch {
		case k.Answers[a].Process != int32(op.Process):
		case !k.Answers[a].isBareAck():
			return a
		case k.Answers[best].Process != int32(op.Process):
			best = a
		}
	}
	return best
}

// contextNumber returns the number of a context within the key. An unknown context gets a new
// number if add is set, and 0 otherwise.
func (k *Key) contextNumber(token []byte, add bool) int32 {
	s := k.build
	f := fingerprintOfBytes(token)
	if f == s.recentToken && s.recentNumber != 0 {
		return s.recentNumber
	}

	n := s.byToken[f]
	if n == 0 && add {
		n = int32(len(s.lastAnswerByContext))
		s.byToken[f] = n
		s.lastAnswerByContext = append(s.lastAnswerByContext, None)
	}
	if n != 0 {
		s.recentToken, s.recentNumber = f, n
	}
	return n
}

// recordAnswer records a response, and returns its position in k.Answers.
func (k *Key) recordAnswer(a Answer, op *harness.Op) int32 {
	n := int32(len(k.Answers))
	before := int32(None)
	if len(op.Token) > 0 {
		a.Token = k.contextNumber(op.Token, true)
		before = k.build.lastAnswerByContext[a.Token]
		k.build.lastAnswerByContext[a.Token] = n
	}

	k.build.prevWithSameContext = append(k.build.prevWithSameContext, before)
	a.first = int32(len(k.AllObservedWrites))
	if a.Write != None && len(op.Siblings) == 0 && len(op.Token) > 0 {
		// The response lists no siblings, so its context is only known to cover a put itself.
		a.Incomplete, a.unknownBefore = true, a.Done
		if op.F == harness.Put {
			k.AllObservedWrites = append(k.AllObservedWrites, a.Write)
		}
	}

	for i := range op.Siblings {
		s := &op.Siblings[i]
		sight, value := k.writeOfSibling(s)
		k.AllObservedWrites = append(k.AllObservedWrites, sight)
		a.Set += value[0] ^ value[1]*3
		if s.Write != "" {
			a.Set += maphash.String(fingerprintSeeds[0], s.Write) * (value[0] | 1)
		}
		if !s.Tombstone {
			a.Live++
		}
	}

	a.SiblingCount = int32(len(k.AllObservedWrites)) - a.first
	k.Answers = append(k.Answers, a)
	return n
}

// writeOfSibling returns the write that produced a sibling, if it is known yet, and the sibling's
// fingerprint.
func (k *Key) writeOfSibling(s *harness.Sibling) (int32, fingerprint) {
	value := fingerprintOf(s.Value)
	if s.Tombstone {
		if k.build.tombstoneNumbers == nil {
			k.build.tombstoneNumbers = make(map[string]int32)
		}
		name, ok := k.build.tombstoneNumbers[s.Write]
		if !ok {
			name = int32(len(k.tombstoneNames))
			k.tombstoneNames = append(k.tombstoneNames, s.Write)
			k.build.tombstoneNumbers[s.Write] = name
		}
		value[1]++
		return encodeTombstoneName(name), value
	}

	if value == k.build.recentValue && k.build.recentWrite != None {
		return k.build.recentWrite, value
	}

	w, ok := k.build.byValue[value]
	if !ok {
		k.build.early = append(k.build.early, prematureValue{int32(len(k.AllObservedWrites)), value})
		return None, value
	}
	k.build.recentValue, k.build.recentWrite = value, w
	return w, value
}

// addReplicaRead records a final read of one replica.
func (s *shard) addReplicaRead(line int32, op *harness.Op) {
	name := keyOnNode{op.Node, op.Key}
	if op.Kind == harness.Invoke {
		k := s.getOrAddKey(op.Key)
		c := CopyRead{Node: op.Node, Inv: line, Done: None, Answer: None}
		k.Rounds = finalstate.AppendRead(k.Rounds, c, op, func(r CopyRead) harness.NodeID { return r.Node })
		s.final[name] = pendingOp{k: k, inv: line, round: len(k.Rounds) - 1}
		return
	}

	p, ok := s.final[name]
	if !ok {
		return
	}

	delete(s.final, name)
	round := p.k.Rounds[p.round]
	c := &round[slices.IndexFunc(round, func(o CopyRead) bool { return o.Inv == p.inv })]
	c.Done = line
	if op.Kind == harness.OK {
		c.State, c.Siblings = op.CopyState(), op.Siblings
		c.Answer = p.k.recordAnswer(Answer{
			Inv: p.inv, Done: line, Process: harness.FinalProcess,
			Write: None, Replica: true,
		}, op)
	}
}
