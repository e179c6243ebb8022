// Package collision recognizes writes that a store lost because it gave two of them the same
// vector clock.
//
// In section 4.4 of the Dynamo paper, a put's clock is its context with the coordinator's counter
// raised by one. Two puts with the same context and coordinator then get the same clock, and
// replicas take them for one version. The loss is real, but it occurs in every run and would hide
// all other lost writes. So it gets a kind of its own, and the other checkers treat the overwritten
// puts as indeterminate.
//
// Contexts are opaque, so the package computes the counters that such a store would assign. It
// blames them only if the whole run agrees: puts with equal counters seldom both survive, and the
// losses of other puts are too rare to explain that.
package collision
