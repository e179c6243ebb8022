// Package model knows what each answer of our store may be. It draws calls and their arguments, and
// compares the answers with what it has written itself.
//
// An episode is a dozen calls of the client library, one after the other, on keys that nobody else
// uses. Its quorums overlap, so every answer is determined:
//
//	keys.go      plain keys, and gets by every call that makes one
//	writes.go    their puts and deletes, with any context that an answer gave
//	edges.go     foreign contexts, full keys and sessions, a floor out of reach, writes without ids
//	lists.go     listings of those keys, page by page
//	values.go    carts, sets, counters and registers, changed by two clients (kinds.go)
//	options.go   any options in any bucket, also wrong ones
//	link.go      loses requests and answers, repeats old answers, and knows which writes took effect
//
// A fault of the run makes the state of a key uncertain, so the first real error ends an episode.
// Checkers of histories judge what happens from there on, in other workloads.
//
// answers.go holds any answer to the options of its request. plans.go stages changes of members.
//
// Calls block, and keep nothing afterwards. A seed gives the same calls.
package model
