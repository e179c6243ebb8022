// Package model is a model-based test of the reference store. It generates random calls and
// arguments, and compares the responses with a model of what it has written.
//
// An episode (a test sequence) is a dozen calls of the client library, one after the other, on
// keys that no other client uses. Its quorums overlap, so every answer is determined:
//
//	keys.go      plain keys, read through every API call that can read them
//	writes.go    their puts and deletes, with the context of any earlier response
//	edges.go     foreign contexts, full keys and sessions, a floor out of reach, writes without ids
//	lists.go     listings of those keys, page by page
//	values.go    carts, sets, counters and registers, changed by two clients (kinds.go)
//	options.go   any options in any bucket, including invalid ones
//	link.go      loses requests and answers, repeats old answers, and knows which writes took effect
//
// An injected fault makes the state of a key uncertain, so the first real error ends an episode. So
// the model cannot detect a bug that causes nothing but such errors. In other workloads, the
// history checkers cover what happens after them.
//
// answers.go checks every response against the options of its request. plans.go stages membership
// changes.
//
// The functions block and keep no state between calls. The same seed gives the same calls.
package model
