package imported

import (
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history"
	"cartwheel/harness/history/txn"
)

// A survey has the facts about a whole history that decide how its first lines are normalized.
type survey struct {
	lines       int
	clock       history.Clock
	clients     map[int]*clientSpan // by process
	latest      time.Duration       // of the clients' lines
	nextProcess int                 // greater than all process numbers

	// The first line whose time is before that of the previous line of its client; may be nil.
	clientStepBack *harness.Op

	lastReplicaReads map[readID]int // when each node's last replica-read of a key was invoked
	keys             map[string]int // when each key was first used; nil unless needed

	hasRereads, hasReusedProcesses, hasTxns, hasAppends bool
	expectsTxns                                         bool
}

// A clientSpan says where the lines of a client are.
type clientSpan struct {
	first, last   int // positions in the history
	lastTime      time.Duration
	beginsEarlier bool // its first line has an earlier time than a line above
	isRetired     bool // its last operation is indeterminate
}

func (c *Checker) newSurvey(src source) *survey {
	s := &survey{clients: map[int]*clientSpan{}, lastReplicaReads: map[readID]int{}}
	s.expectsTxns = src.hasTxns || isTransactional(c.model)
	if c.Initial != "" && isPlainRegister(c.model) {
		s.keys = map[string]int{}
	}
	return s
}

func (s *survey) add(op *harness.Op) {
	recorded := op.Time
	s.clock.Set(op)
	op.Time = recorded

	if op.Process >= 0 {
		s.addClientLine(op)
	}
	if op.F == harness.ReplicaRead && op.Kind == harness.Invoke && op.Element != harness.RepeatedRead {
		id := readID{op.Process, op.Key, op.Node}
		_, isReread := s.lastReplicaReads[id]
		s.lastReplicaReads[id], s.hasRereads = s.lines, s.hasRereads || isReread
	}
	if s.keys != nil && (op.Process >= 0 || op.F == harness.ReplicaRead) {
		if _, isKnown := s.keys[op.Key]; !isKnown {
			s.keys[op.Key] = s.lines
		}
	}

	s.hasTxns = s.hasTxns || op.F == txn.Txn
	s.hasAppends = s.hasAppends || op.F == harness.Append
	s.lines++
}

func (s *survey) addClientLine(op *harness.Op) {
	client := s.clients[op.Process]
	if client == nil {
		client = &clientSpan{first: s.lines, beginsEarlier: op.Time < s.latest}
		s.clients[op.Process] = client
		s.nextProcess = max(s.nextProcess, op.Process+1)
	} else if op.Time < client.lastTime && s.clientStepBack == nil {
		s.clientStepBack = new(*op)
	}

	s.hasReusedProcesses = s.hasReusedProcesses || client.isRetired
	client.last, client.lastTime, client.isRetired = s.lines, op.Time, op.Kind == harness.Info
	s.latest = max(s.latest, op.Time)
}

// affectsEarlierLines reports whether a normalizer needs the finished survey before its first line.
func (c *Checker) affectsEarlierLines(s *survey) bool {
	return s.keys != nil || s.hasReusedProcesses || s.hasRereads && !c.model.Unique ||
		s.hasAppends && isRegister(c.model) || s.hasTxns && !s.expectsTxns
}
