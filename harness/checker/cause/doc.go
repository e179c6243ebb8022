// Package cause says which faults may have led to an anomaly, and which came too late to cause it.
//
// A lost write names no fault that began after a read had missed the write. That an anomaly names a
// fault does not prove that the fault has caused it.
//
// [AddSharedFacts] says what the failing keys have in common, such as a coordinator that was
// killed.
//
// It does so only if chance explains that with less than 1 %. These facts are tried for the write
// that decides each key:
//
//   - Its node was no owner of the key, had missed the write before it, or was killed right
//     afterwards.
//   - Its key or its value was unusual.
//   - An owner of the key had just joined.
//
// A note names a missing "fsync" only if all nodes lost power after the write, and agree on the key
// in the end.
package cause
