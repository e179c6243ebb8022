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
package imported
