// Package crdt implements conflict-free replicated data types (CRDTs) on top of the store.
//
// The store returns concurrent writes as siblings, and the application has to merge them (Dynamo
// paper, section 4.4). This package merges four common types: a [Set] in which an add wins over a
// concurrent removal, a shopping [Cart] with quantities, a [Counter] that counts every change
// exactly once, and a [Register] in which the last write wins.
//
// These are state-based replicated data types (Shapiro et al., "A Comprehensive Study of
// Convergent and Commutative Replicated Data Types", 2011). Merging is commutative, associative
// and idempotent, so the order of siblings does not matter and a put that arrives twice counts
// once. Each type is built on a version set (package version). Its versions are elements of a set,
// parts of a sum or timestamped values, and an [Author] is their actor.
//
// An encoded value is a letter, S, C, N or R for the four types, and then the version set. The set
// has, in this order:
//
//	1                         the format, one byte
//	count, then so many dots  the vector: for each author its last change
//	count, then so many       versions, each with these fields:
//	  dot                       author and number of the change
//	  0                         one byte
//	  id                        16 bytes, 0 here
//	  stamp                     signed: nanoseconds since 1970 for a register, 0 for others
//	  length, then the value    of a set: the element; of a cart: quantity and item; of a counter:
//	                            a signed part of the sum; of a register: the value
//	checksum                  CRC32C of all bytes from the format on, 4 bytes
//
// A dot is 8 bytes, an epoch and a number. Numbers without a size are varints as in Protocol
// Buffers, the signed ones zigzag (encoding/binary). Others are big-endian.
//
// Values are never changed in place. All functions are pure and safe for concurrent use.
package crdt
