package dynamotest

import (
	"net/http"
	"time"

	"cartwheel/harness"
)

// The phases of a node that starts, as observed with OpenRiak 3.2. They are equally long here.
const (
	phaseRefusing = iota // the port is closed
	phaseUnrouted        // the web server runs, but has no routes yet
	phaseNoVnodes        // the node sees no running vnode
	phaseServing
)

// Restart makes a node start again, which takes [Options.Startup]. It keeps its data.
func (s *Store) Restart(n harness.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.startedAt[n] = time.Now()
}

// startupPhaseLocked returns the startup phase of a node. The caller holds mu.
func (s *Store) startupPhaseLocked(n harness.NodeID) int {
	if up := time.Since(s.startedAt[n]); up < s.o.Startup {
		return int(phaseServing * up / s.o.Startup)
	}
	return phaseServing
}

func (s *Store) startupPhase(n harness.NodeID) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.startupPhaseLocked(n)
}

// withStartupPhases wraps a node's handler, and responds like a starting Riak node until the node
// serves.
func (s *Store) withStartupPhases(n harness.NodeID, node http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch phase := s.startupPhase(n); {
		case phase == phaseServing:
			node.ServeHTTP(w, r)
		case phase <= phaseUnrouted:
			respond(w, http.StatusNotFound, "text/html", "<html>404 Not Found</html>")
		case r.Method == http.MethodGet:
			respond(w, http.StatusInternalServerError, "text/plain", "Error:\n{insufficient_vnodes,0,need,2}\n")
		default:
			respond(w, http.StatusInternalServerError, "text/plain", "Error:\nall_nodes_down\n")
		}
	})
}
