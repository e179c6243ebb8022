// Package crash finds crashes of a store, and decides which of them a fault explains.
//
// At the end of a run, [Rules.Scanner] finds crash reports in the nodes' logs. The reports go into
// the history as [Incident] lines, together with the exits of processes. [Checker] sees only those
// lines and the faults, so a stored run can be checked again without its logs.
//
// Each crash is named by its [Signature], by which a hunt tells a new crash from a known one.
//
// The same scan counts the events that a target file names, such as elections: see [LoggedEvents].
// It also finds the errors that do not stop after the last heal, see [RecurringError].
//
// In containers that the run starts, the exit of every process is seen, except in a node's first
// second. A sidecar container needs SYS_PACCT for that. If a wrapper script restarts the store in
// an attached container or pod, the run learns that from the log, and in Docker also from the
// client port.
//
// A line is shown as an error that does not stop if all of this is true:
//
//   - It has a word such as "error", "failed" or "cannot", and not the level "info", "debug" or
//     "trace". Lines that differ only in words with digits count as the same.
//   - No node has logged it before the first fault, in this run or in another run of the hunt.
//   - It has occurred three times after the last heal, and three times outside of all faults and
//     their grace periods.
//   - It has gone on until the end of the load, or of the run.
package crash
