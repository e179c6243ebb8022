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
//
// # Details of the conversion
//
//   - :r, :get, :w and :put are synonyms of :read and :write. A transaction with one step is a
//     plain operation. The second part of a pair [key value] may be a transaction.
//   - As in Knossos, 1, 1.0 and "1" are three different values, while 16, 16N and 0x10 are the
//     same. In JSON, 1, 1.0 and "1" are the same value.
//   - If the key holds a set or a list, the members of a collection are its items. Otherwise the
//     whole collection is one value, and #{1 2} equals #{2 1}.
//   - A read of nil in a transaction, or in a history with adds or appends, found no value.
//   - Reports name an operation by its :index. If the numbers are missing or do not increase, they
//     use its position in the file, from 0. Without :time, the order of the lines serves as the
//     time.
//   - A process with a name is a client on each line whose :f is a client's function. Its other
//     lines are skipped, and so are all lines of :nemesis, and an :info without an :invoke.
//   - A completion whose :f, key or written value differs from that of its :invoke makes the
//     verdict unknown, unless one of the two is nil, or a :fail or :info has an error as its value.
//
// With "export --edn --key", a read that found no value shows :absent, and the history then begins
// with a write of :absent. Without --key, such a read shows nil and has ":absent true", and each
// :value is a pair, which this converts for jepsen.independent: (map #(update % :value (partial
// apply jepsen.independent/tuple)) ops). A custom function is exported with :key or :keys, and with
// its result or else its arguments as :value. The names in JSON objects become keywords.
package edn
