// Package imported checks histories that other tools have recorded. It implements
// "cartwheel check --model"; docs/reference/HISTORY.md describes the formats and the models.
//
// [Checker.Check] takes every file through the same steps, whatever its size and format:
//
//  1. It unpacks the file and recognises its format by the content (open.go, source.go).
//  2. It surveys the operations, decides their order, and rewrites them in our vocabulary
//     (survey.go, order.go, normalize.go). A long history goes to a temporary file (load.go).
//  3. It validates the history and runs the checkers of the model (models.go).
//  4. It turns a valid verdict into unknown if no read could have missed a write
//     (write_coverage.go).
//  5. It adds hints to an invalid verdict that a missing flag may have caused (hints.go).
//
// # Details of the input
//
// A file may be encoded in UTF-8, or in UTF-16 with a byte order mark. Its lines end with LF, CRLF
// or CR, and blank lines are skipped.
//
// With --model, cartwheel also reads an array of objects, objects that span several lines, synonyms
// such as "read" and "write", and an added element in "value". It refuses a function that the model
// does not have. A "value" or an "element" that is "null" or omitted means a missing key, and a
// sibling whose value is "null" means an empty set, an empty list or a count of 0. For lists, the
// rule of "list-append" is equivalent to linearizability. The empty string is a value, except in a
// history that appends text.
//
// The model "list-append" is treated as "txn-list-append" if some transaction has several steps, or
// if --promises names an isolation model. If a history has only completions, all its transactions
// count as concurrent, except that "strong-session-" still orders those of each process. As in
// Jepsen, a read in "bank" may omit accounts if the others add up to the total. Every account that
// it shows must appear in the first read or in a transfer.
package imported
