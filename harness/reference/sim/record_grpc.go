package sim

import (
	"sync"
	"time"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"cartwheel/harness"
	"cartwheel/harness/reference/sim/wire"
)

// callRecorder records the calls of real gRPC, whose TCP segments are unreadable. It observes when
// each call is sent, received, served and returns, and turns that into trace packets. A nil *calls
// records nothing.
type callRecorder struct {
	trace *traceRecorder

	mu   sync.Mutex           // never held while waiting
	open map[uint64]*openCall // by the call's hash
}

// An openCall is a call in progress.
type openCall struct {
	link                         harness.Link
	method                       string
	size                         int
	sentAt, receivedAt, servedAt time.Duration // as in wire.Packet; 0: not yet
	replySizeBytes               int
	status                       *status.Status // the handler's result
}

// recordSent records that a request was sent. The calling goroutine must call it, because its stack
// determines the request's purpose.
func (c *callRecorder) recordSent(name uint64, l harness.Link, method string, body []byte) {
	if c == nil {
		return
	}
	c.trace.decodeAndKeepMessage(wire.Message{Link: l, Kind: wire.Request, Method: method, Call: name, Body: body})
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open[name] = &openCall{link: l, method: method, size: len(body), sentAt: c.trace.sinceNetworkStart()}
}

// recordReceived records that the server has received the request.
func (c *callRecorder) recordReceived(name uint64) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if o := c.open[name]; o != nil && o.receivedAt == 0 {
		o.receivedAt = c.trace.sinceNetworkStart()
	}
}

// recordServed records the handler's result, unless the caller has already given up.
func (c *callRecorder) recordServed(name uint64, reply any, err error) {
	if c == nil {
		return
	}

	c.mu.Lock()
	o := c.open[name]
	c.mu.Unlock()

	if o == nil {
		return
	}

	m := wire.Message{Kind: wire.Reply, Method: o.method, Call: name, Status: status.Convert(err)}
	if p, ok := reply.(proto.Message); ok && err == nil {
		// gRPC itself reports marshaling errors.
		m.Body, _ = proto.MarshalOptions{Deterministic: true}.Marshal(p)
	}

	c.trace.decodeAndKeepMessage(m)
	c.mu.Lock()
	defer c.mu.Unlock()
	o.servedAt, o.replySizeBytes, o.status = c.trace.sinceNetworkStart(), len(m.Body), m.Status
}

// recordReturned records the end of a call, and emits the packets of its request and reply.
func (c *callRecorder) recordReturned(name uint64, err error) {
	if c == nil {
		return
	}

	c.mu.Lock()
	o, now := c.open[name], c.trace.sinceNetworkStart()
	delete(c.open, name)
	c.mu.Unlock()

	if o == nil { // an identical call at the same instant has already been recorded
		return
	}

	request := wire.Packet{
		Link: o.link, Kind: wire.Request, Method: o.method, Call: name,
		SizeBytes: o.size, Sent: o.sentAt, Ended: o.receivedAt,
	}
	if o.receivedAt == 0 { // ignore the error code: for a lost request it depends on scheduling
		request.Ended, request.Outcome = now, wire.Lost
	}

	c.trace.recordPacket(request)
	if o.servedAt == 0 {
		return
	}

	reply := wire.Packet{
		Link:      harness.Link{From: o.link.To, To: o.link.From},
		Kind:      wire.Reply,
		Method:    o.method,
		Call:      name,
		SizeBytes: o.replySizeBytes,
		Sent:      o.servedAt,
		Ended:     now,
	}
	if status.Code(err) != o.status.Code() { // the reply was lost, or the caller gave up first
		reply.Outcome = wire.Lost
	}
	c.trace.recordPacket(reply)
}
