// Package batch gives checkers a history of any length in bounded memory.
//
// A [Builder] takes the lines of a history. It keeps a short history in memory, and moves a long
// one to a temporary file, grouped by key. Either way the result is a [History], with these views:
//
//   - [History.Batches]: all lines of some keys at a time, with the lines of the faults
//   - [History.BatchesBy]: the same for groups of keys, such as those with a listed prefix
//   - [History.Requests]: the times and outcomes of all client requests, without their values
//   - [History.Outline]: the faults, the phases, and the first and last line of each type
//   - [History.All]: every line, if the history fits into memory
//
// A history in memory is a single batch. A [Checker] therefore has one implementation for histories
// of all lengths: it adds up its counts over the batches, and decides once at the end. Findings are
// never merged. [Check] gives every other checker the whole history.
package batch
