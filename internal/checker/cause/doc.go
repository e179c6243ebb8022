// Package cause says which faults lie between a write and its loss.
//
// Its sentences give only the order of events that the history shows. They name no fault that began
// after a read had missed the write, and do not claim that a fault has caused the loss.
package cause
