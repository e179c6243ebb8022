package wire

import (
	"google.golang.org/grpc/status"

	"cartwheel/harness"
)

// A Message is the contents of a packet. It is reported before it is sent, whereas the [Packet]
// with its fate is reported at the end.
type Message struct {
	Link   harness.Link
	Kind   Kind
	Method string         // full gRPC method name
	Call   uint64         // as in Packet
	Body   []byte         // protobuf bytes; must not be modified
	Status *status.Status // for a reply or a reset; nil on success
}

// callMessageHook reports a message to Options.Message before it is sent.
func (n *Net) callMessageHook(call *rpcCall, l harness.Link, kind Kind, body []byte, s *status.Status) {
	if n.opts.Message != nil {
		n.opts.Message(Message{Link: l, Kind: kind, Method: call.method, Call: call.hash, Body: body, Status: s})
	}
}
