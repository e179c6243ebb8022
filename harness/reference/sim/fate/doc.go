// Package fate derives the random decisions of a simulation from the identity of each event.
//
// A simulator that takes its delays from one random stream gives the n-th number to the n-th
// caller, and goroutines do not call in a fixed order. Here a decision is a pure function: the
// [Hash] of the seed and of everything that identifies an event (sender, receiver, time, content).
// So one seed gives one run under any scheduler.
//
// Delays have nanosecond resolution ([Between]). Two events practically never coincide, so the
// scheduler's choices have no visible effect.
package fate
