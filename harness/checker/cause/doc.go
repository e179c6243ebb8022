// Package cause says which faults may have led to an anomaly, and which came too late to cause it.
//
// The explanation of a lost write gives only the order of events that the history shows. The
// explanation names no fault that began after a read had missed the write, and does not claim that
// a fault has caused the loss.
package cause
