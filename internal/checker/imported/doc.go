// Package imported checks histories that other tools have recorded. It implements
// "cartwheel check --model"; docs/reference/HISTORY.md describes the formats and the models.
//
// [Checker.Check] takes a file through these steps:
//
//  1. It unpacks the file and recognises its format by the content (open.go).
//  2. It decides the order of events, and renames functions and processes to ours (order.go,
//     normalize.go).
//  3. It validates the history and runs the checkers of the model (models.go).
//  4. It turns a valid verdict into unknown if no read could have missed a write
//     (write_coverage.go).
//  5. It adds hints to an invalid verdict that a missing flag may have caused (hints.go).
//
// A long file is checked in batches of keys or line by line, if the model allows it (stream.go).
// Any other history is refused if it would not fit into memory (limits.go).
package imported
