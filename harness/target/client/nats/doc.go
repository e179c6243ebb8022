// Package nats has clients for the key-value buckets of NATS JetStream.
//
// A bucket is a stream: a put publishes a message to the subject of its key, and a get reads the
// last message of that subject. NATS's own clients use direct gets, which followers may answer.
// Other gets are answered only by the stream's leader. Each call is one request to one server,
// which forwards it.
//
// A write definitely had no effect if there was no connection, if no server took the request ("no
// responders"), or if the key had another revision than the request names. After any other error it
// may have taken effect.
//
// NATS's documentation describes the requests: "JetStream wire API Reference", and ADR-8 and ADR-31
// of https://github.com/nats-io/nats-architecture-and-design.
package nats
