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
package crash
