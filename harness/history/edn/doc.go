// Package edn reads and writes histories in Jepsen's format, EDN. With it, Knossos and Elle can
// check our histories, and our checkers can check theirs.
//
// [Load] accepts history.edn, in which each operation is a map, and the printed lines of
// history.txt and jepsen.log. [LoadJSON] accepts the same fields in JSON. A [Shape] says what the
// operations are:
//
//   - :read, :write, :delete, :cas, :add (or :broadcast) and :append on single keys
//   - transactions with any number of micro-operations, as Elle and Maelstrom write them
//   - the :read and :transfer of Jepsen's bank test
//
// Single keys and transactions may use Jepsen's independent keys, whose values are [key value]
// pairs. The readers only convert: call [history.WellFormed] to find a completion that contradicts
// its invocation. docs/reference/HISTORY.md explains how values are converted.
package edn
