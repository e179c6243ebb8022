package dynamotest

import (
	"net/http"
	"time"

	"cartwheel/harness"
)

// The phases of a node that starts, as observed with OpenRiak 3.2. They are equally long here.
const (
	refusing = iota // nobody listens
	unrouted        // the web server runs, and knows no routes
	alone           // the node knows of no vnode that is up
	serving
)

// Restart makes a node start again, which takes [Options.Startup]. It keeps its data.
func (s *Store) Restart(n harness.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.begun[n] = time.Now()
}

// phase returns how far a node has started. The caller holds mu.
func (s *Store) phase(n harness.NodeID) int {
	if up := time.Since(s.begun[n]); up < s.o.Startup {
		return int(serving * up / s.o.Startup)
	}
	return serving
}

func (s *Store) phaseNow(n harness.NodeID) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.phase(n)
}

// starting answers in place of a Riak node that does not serve yet.
func (s *Store) starting(n harness.NodeID, node http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch phase := s.phaseNow(n); {
		case phase == serving:
			node.ServeHTTP(w, r)
		case phase <= unrouted:
			say(w, http.StatusNotFound, "text/html", "<html>404 Not Found</html>")
		case r.Method == http.MethodGet:
			say(w, http.StatusInternalServerError, "text/plain",
				"Error:\n{insufficient_vnodes,0,need,2}\n")
		default:
			say(w, http.StatusInternalServerError, "text/plain", "Error:\nall_nodes_down\n")
		}
	})
}
