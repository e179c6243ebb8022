package dynamotest

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"slices"
	"strings"
	"syscall"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
)

// latency is the simulated duration of a request.
const latency = time.Millisecond

// Transport serves requests in memory. The first label of the host name selects the node, and
// handler, such as [Store.Riak], returns its handler. If a request or its response is lost, the
// call blocks until its context ends.
func (s *Store) Transport(handler func(n harness.NodeID) http.Handler) http.RoundTripper {
	return transport{s, handler}
}

type transport struct {
	store   *Store
	handler func(n harness.NodeID) http.Handler
}

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	name, _, _ := strings.Cut(r.URL.Hostname(), ".")
	n := harness.NodeID(name)
	if !slices.Contains(t.store.o.Nodes, n) {
		return nil, fmt.Errorf("there is no node %q", n)
	}
	if t.store.startupPhase(n) == phaseRefusing {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	}
	if hooks := httptrace.ContextClientTrace(r.Context()); hooks != nil && hooks.GotConn != nil {
		hooks.GotConn(httptrace.GotConnInfo{})
	}

	ctxtime.Sleep(r.Context(), latency)
	w := httptest.NewRecorder()
	if t.store.o.Send(harness.Clients, n) {
		t.handler(n).ServeHTTP(w, r)
		if t.store.o.Send(n, harness.Clients) && r.Context().Err() == nil {
			return w.Result(), nil
		}
	}

	<-r.Context().Done()
	return nil, r.Context().Err()
}
