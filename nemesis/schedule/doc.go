// Package schedule decides when faults are injected, and on which nodes.
//
// [Draw] generates a schedule from a seed. A schedule is plain data: a list of [harness.Fault] with
// all random choices made. [Encode] writes it in a form that people can edit, and [Decode] reads it
// back and reports errors by the fault's id. Times are relative to the start of the load.
package schedule
