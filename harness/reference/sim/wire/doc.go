// Package wire is the simulated network. It carries unary gRPC calls, intercepted at gRPC's own
// interfaces, or bytes over sockets.
//
// Generated clients send through a [Conn] (a grpc.ClientConnInterface), generated servers register
// with a [Proc] (a grpc.ServiceRegistrar), and the [Net] between them decides what happens to every
// packet. It preserves gRPC's observable behaviour: protobuf encoding, metadata in both directions,
// deadlines sent as a remaining time, cancellation, status details, the size limit, and Unavailable
// when no server listens. It does not model streams, connection interceptors, HTTP/2 flow control,
// or connections that stall as a whole or back off before reconnecting.
//
// To test those, run real gRPC over the same Net: [Proc.Connect] and [Proc.ListenSockets] return a
// [Socket], which is a net.Conn. A socket's packets are subject to the same faults.
//
// A packet's fate depends only on the seed, the link, the time and its bytes (see package fate).
// Packets that a fault holds back are released one by one, at distinct times. The faults:
//
//   - A blocked link drops all packets, including those in flight. As in TCP, the sender
//     retransmits with exponential backoff, so a request may arrive after the heal, long after its
//     caller has given up. The caller only sees its deadline expire.
//   - A frozen process neither sends nor receives. Packets for it wait in its kernel, and its calls
//     do not return, even if their deadlines pass.
//   - A dead process refuses connections: callers get Unavailable after a round trip, and the
//     calls that it was serving are reset.
//   - A shaped link delays, drops, duplicates and reorders packets. Dropped ones are resent.
//
// A Net uses package time, so it runs in virtual time inside a testing/synctest bubble. No lock is
// held while waiting.
package wire
