// Package cause says which faults may have led to an anomaly, and which came too late to cause it.
//
// A lost write names no fault that began after a read had missed the write. That an anomaly names a
// fault does not prove that the fault has caused it.
//
// [AddSharedFacts] says what the failing keys have in common, such as a coordinator that was
// killed.
package cause
