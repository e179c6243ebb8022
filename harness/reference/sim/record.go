package sim

import (
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/trace"
	"cartwheel/harness/reference/sim/wire"
)

// traceLinesMax limits the trace lines held in memory. A run of half a minute produces tens of
// thousands.
const traceLinesMax = 500_000

// A traceRecorder collects a cluster's trace. Times are relative to the cluster's creation. A nil
// recorder records nothing.
type traceRecorder struct {
	begin time.Time

	mu               sync.Mutex    // never held while waiting
	networkStartedAt time.Duration // when the current network was started
	decoded          map[messageID]trace.Line
	lines            []trace.Line
	dropped          int
}

// messageID identifies a message by its call and its kind.
type messageID struct {
	call uint64
	kind wire.Kind
}

// Record makes the cluster keep a trace of its messages and node events. Call it before Start. It
// does not affect the run, but costs time and memory. With real gRPC it records calls rather than
// TCP segments, whose contents are opaque.
func (c *Cluster) Record() {
	c.trace = &traceRecorder{begin: c.begin, decoded: map[messageID]trace.Line{}}
	if c.opts.GRPC {
		c.calls = &callRecorder{trace: c.trace, open: map[uint64]*openCall{}}
		return
	}
	also := c.opts.Wire.Trace
	c.opts.Wire.Message = c.trace.decodeAndKeepMessage
	c.opts.Wire.Trace = func(p wire.Packet) {
		c.trace.recordPacket(p)
		if also != nil {
			also(p)
		}
	}
}

// Trace returns the recorded lines in order, with times relative to zero.
func (c *Cluster) Trace(zero time.Time) []trace.Line {
	if c.trace == nil {
		return nil
	}

	r := c.trace
	r.mu.Lock()
	defer r.mu.Unlock()

	shift := zero.Sub(r.begin)
	out := make([]trace.Line, len(r.lines))
	for i, l := range r.lines {
		l.Time -= shift
		l.Ended -= shift
		out[i] = l
	}

	trace.Sort(out)
	if r.dropped > 0 {
		last := trace.Line{
			Event: trace.Omitted,
			Detail: fmt.Sprintf("the run went on for %d lines more than the %d that are recorded", r.dropped,
				traceLinesMax),
		}
		last.Time = out[len(out)-1].Time
		last.Ended = last.Time
		out = append(out, last)
	}
	return out
}

func (r *traceRecorder) recordNetworkStart() {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.networkStartedAt = time.Since(r.begin)
}

// recordEvent records an event at the current time.
func (r *traceRecorder) recordEvent(l trace.Line) {
	if r == nil {
		return
	}
	l.Time = time.Since(r.begin)
	l.Ended = l.Time
	r.mu.Lock()
	defer r.mu.Unlock()
	r.add(l)
}

// decodeAndKeepMessage decodes a message, and keeps the result until its packet is recorded.
func (r *traceRecorder) decodeAndKeepMessage(m wire.Message) {
	r.mu.Lock()
	request := r.decoded[messageID{m.Call, wire.Request}]
	r.mu.Unlock()

	var l trace.Line
	if m.Kind == wire.Request {
		l = requestTraceLine(m)
		l.What = requestPurpose(l)
	} else {
		l = replyTraceLine(m, request)
	}

	r.mu.Lock()
	defer r.mu.Unlock()

	if len(r.lines) < traceLinesMax {
		r.decoded[messageID{m.Call, m.Kind}] = l
	}
}

// sinceNetworkStart returns the time since the current network was started.
func (r *traceRecorder) sinceNetworkStart() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Since(r.begin) - r.networkStartedAt
}

// recordPacket records a packet's fate, together with its decoded message.
func (r *traceRecorder) recordPacket(p wire.Packet) {
	r.mu.Lock()
	defer r.mu.Unlock()

	l, ok := r.decoded[messageID{p.Call, p.Kind}]
	if !ok { // a cancellation has no body, so use that of its request
		l = r.decoded[messageID{p.Call, wire.Request}]
		l.Versions = nil
	}

	l.Event = trace.Message
	l.Time, l.Ended = r.networkStartedAt+p.Sent, r.networkStartedAt+p.Ended
	l.From, l.To = p.Link.From, p.Link.To
	l.Kind, l.Outcome = p.Kind.String(), p.Outcome.String()
	l.Call = strconv.FormatUint(p.Call, 16)
	if p.Tries > 1 {
		l.Tries = p.Tries
	}
	r.add(l)
}

// add appends a line, unless the trace is full. The caller holds r.mu.
func (r *traceRecorder) add(l trace.Line) {
	if len(r.lines) == traceLinesMax {
		r.dropped++
		return
	}
	r.lines = append(r.lines, l)
}

func (c *Cluster) recordEvent(event string, n harness.NodeID, detail string) {
	c.trace.recordEvent(trace.Line{Event: event, Node: n, Detail: detail})
}

// stackFramesMax is the number of stack frames that isCalledBy examines. That is enough, because
// calls to replicas are made near the root of their goroutines.
const stackFramesMax = 48

// requestPurpose classifies a request for the trace. Most methods have one purpose, but
// replication, hints and repairs all send the same messages. Each of those subsystems calls from
// its own goroutines, so the caller's stack distinguishes them.
func requestPurpose(l trace.Line) string {
	switch l.Method {
	case "Get", "Put", "Delete":
		return trace.Client
	case "Forward":
		return trace.Forward
	case "Ping":
		return trace.Ping
	case "TreeRoots", "TreeNodes", "TreeLeaves":
		return trace.AntiEntropy
	case "ReplicaGet":
		if isCalledBy("cartwheel/store/repair.") {
			return trace.AntiEntropy
		}
		return trace.Read
	case "ReplicaMerge":
		switch {
		case l.For != "":
			return trace.Hint
		case isCalledBy("cartwheel/store/hint."):
			return trace.HandOff
		case isCalledBy("cartwheel/store/repair."):
			return trace.AntiEntropy
		case isCalledBy("cartwheel/store/coordinator.(*readRequest)"):
			return trace.Repair
		}
		return trace.Replicate
	}
	return trace.Inspect
}

// isCalledBy reports whether the call stack has a function whose name begins with prefix.
func isCalledBy(prefix string) bool {
	var pcs [stackFramesMax]uintptr
	frames := runtime.CallersFrames(pcs[:runtime.Callers(2, pcs[:])])
	for {
		f, more := frames.Next()
		if strings.HasPrefix(f.Function, prefix) {
			return true
		}
		if !more {
			return false
		}
	}
}
