package transport

import (
	"sync"

	"cartwheel/store"
)

// consecutiveFailuresMax is how many calls to a node may fail in a row before further calls count
// as wasted. A detector needs two, and calls that were under way at that time may also fail.
const consecutiveFailuresMax = 4

// UnansweredCalls counts calls to unresponsive peers. It is an independent check of the failure
// detector, which should prevent most such calls. The zero value is ready to use. It is safe for
// concurrent use.
type UnansweredCalls struct {
	mu          sync.Mutex // guards the fields below; never held during a wait
	consecutive map[store.NodeID]int
	wasted      uint64
}

// beginCall is called before each call.
func (s *UnansweredCalls) beginCall(to store.NodeID) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.consecutive[to] >= consecutiveFailuresMax {
		s.wasted++
	}
}

// Ended is called after each call and probe of a peer.
func (s *UnansweredCalls) Ended(peer store.NodeID, answered bool) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if answered {
		delete(s.consecutive, peer)
		return
	}
	if s.consecutive == nil {
		s.consecutive = map[store.NodeID]int{}
	}
	s.consecutive[peer]++
}

// Wasted returns how many calls went to peers that had not answered the last four. Probes do not
// count. It is 0 unless the process itself is stopped at times.
func (s *UnansweredCalls) Wasted() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.wasted
}
