package sim

import (
	"sync"
	"time"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"cartwheel/harness"
	"cartwheel/harness/cluster/sim/wire"
)

// calls records the calls of real gRPC, whose TCP segments are unreadable. It observes when each
// call is sent, received, served and returns, and turns that into trace packets. A nil *calls
// records nothing.
type calls struct {
	trace *recorder

	mu   sync.Mutex          // never held while waiting
	open map[uint64]*watched // by the call's hash
}

// A watched is a call in progress.
type watched struct {
	link              harness.Link
	method            string
	size              int
	sent, got, served time.Duration // as in wire.Packet; 0: not yet
	replySizeBytes    int
	status            *status.Status // the handler's result
}

// left records that a request was sent. The calling goroutine must call it, because its stack
// determines the request's purpose.
func (c *calls) left(name uint64, l harness.Link, method string, body []byte) {
	if c == nil {
		return
	}
	c.trace.message(wire.Message{
		Link: l, Kind: wire.Request, Method: method, Call: name,
		Body: body,
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open[name] = &watched{link: l, method: method, size: len(body), sent: c.trace.now()}
}

// got records that the server has received the request.
func (c *calls) got(name uint64) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if w := c.open[name]; w != nil && w.got == 0 {
		w.got = c.trace.now()
	}
}

// served records the handler's result, unless the caller has already given up.
func (c *calls) served(name uint64, reply any, err error) {
	if c == nil {
		return
	}
	c.mu.Lock()
	w := c.open[name]
	c.mu.Unlock()
	if w == nil {
		return
	}
	m := wire.Message{Kind: wire.Reply, Method: w.method, Call: name, Status: status.Convert(err)}
	if p, ok := reply.(proto.Message); ok && err == nil {
		// gRPC itself reports marshaling errors.
		m.Body, _ = proto.MarshalOptions{Deterministic: true}.Marshal(p)
	}
	c.trace.message(m)
	c.mu.Lock()
	defer c.mu.Unlock()
	w.served, w.replySizeBytes, w.status = c.trace.now(), len(m.Body), m.Status
}

// returned records the end of a call, and emits the packets of its request and reply.
func (c *calls) returned(name uint64, err error) {
	if c == nil {
		return
	}
	c.mu.Lock()
	w, now := c.open[name], c.trace.now()
	delete(c.open, name)
	c.mu.Unlock()
	if w == nil { // an identical call at the same instant has already been recorded
		return
	}
	request := wire.Packet{
		Link: w.link, Kind: wire.Request, Method: w.method, Call: name,
		SizeBytes: w.size, Sent: w.sent, Ended: w.got,
	}
	if w.got == 0 { // ignore the error code: for a lost request it depends on scheduling
		request.Ended, request.Fate = now, wire.Lost
	}
	c.trace.packet(request)
	if w.served == 0 {
		return
	}
	reply := wire.Packet{
		Link: harness.Link{From: w.link.To, To: w.link.From}, Kind: wire.Reply, Method: w.method,
		Call:      name,
		SizeBytes: w.replySizeBytes, Sent: w.served, Ended: now,
	}
	if status.Code(err) != w.status.Code() { // the reply was lost, or the caller gave up first
		reply.Fate = wire.Lost
	}
	c.trace.packet(reply)
}
