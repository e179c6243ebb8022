// Package pruned bounds the entries that a record remembers after they were pruned from its version
// vector. The floors of sessions may still have them. The package is pure.
package pruned
