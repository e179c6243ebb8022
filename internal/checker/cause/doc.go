// Package cause says which faults may have led to an anomaly, and which came too late for that.
//
// Its sentences about a lost write give only the order of events that the history shows. They name
// no fault that began after a read had missed the write, and do not claim that a fault has caused
// the loss.
package cause
