// Package export writes the failure of a stored run as a scenario: a short Go test with the requests
// that prove an anomaly, the faults around them, and the waits in between. The test asserts no
// recorded answers, because the checkers check each of its runs.
//
//   - Requests that overlapped are sent concurrently, and each fault lasts as long as it did in the
//     run.
//   - If the requests delete the key or only read it, the test first writes the key.
//   - The steps are repeated in rounds, unless a fault damages a disk or changes the members. Each
//     round has new keys, which keep any unusual form that the original keys had. New keys may have
//     other owners. If the client cannot name those and a trial run passes, the original key is
//     tried too.
//   - Earlier faults that destroyed data on a disk stay. Before each of them, the test writes the
//     key "filler", so that the disk has something to lose.
//
// steps.go derives the steps from a history, with overlap.go for concurrent requests and disks.go
// for faults that destroy data. omissions.go lists what they leave out, and variants.go has
// alternatives. Each step can be printed as Go (source.go) and be run without a compiler (play.go),
// to measure how often the scenario fails.
//
// If a trial run passes, another example of the anomaly is tried within --budget. If the store does
// not carry out a step, the command names that step, and the run does not count as failed. Failures
// that depend on other requests than a script can send, and crashes that no disk fault has caused,
// need "cartwheel regress".
package export
