// Package index analyses the causal structure of a history once, for all checkers that need it.
//
// An [Index] maps every sibling in a response to its write, and traces contexts back to the
// responses that supplied them. So each [Write] has its causal past, and each [Answer] the writes
// that it shows or supersedes, both as a [Vector]. Whether a response lacks a write is then a
// comparison of two numbers.
//
// [NewChecker] turns a function that checks an index into a checker. Such checkers can [Share] one
// index. Those from [NewKeyChecker] check a history that is too long for memory in batches of keys.
// An index is read-only and safe for concurrent use.
package index
