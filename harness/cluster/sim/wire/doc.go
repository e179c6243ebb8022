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
// For those there is a second way through the same Net: [Proc.Connect] and [Proc.ListenSockets]
// give a [Socket], a net.Conn, to gRPC itself. A socket's packets meet the same faults.
//
// A packet's fate depends only on the seed, the link, the time and its bytes (see package fate).
// Packets that a fault holds back are released one by one, at distinct times. The faults:
//
//   - a cut link loses what would enter or leave it. As TCP would, the sender tries again
//     after a while and doubles the pause, so a request may arrive after the heal and long
//     after its caller has given up. A caller sees nothing but its deadline.
//   - a frozen process neither sends nor receives; what comes for it waits in its kernel.
//   - a dead process refuses: callers get Unavailable after a round trip, and those that it
//     was serving hear that their connection broke.
//   - a shaped link delays, loses (and so delays), duplicates and reorders.
//
// Time is package time's, so a Net lives in a bubble of testing/synctest, though nothing
// here knows of it. No lock is held while anything waits.
package wire
