// Package export writes the failure of a stored run as a scenario: a short Go test with the requests
// that prove an anomaly, the faults around them, and the waits in between. The test asserts no
// recorded answers, because the checkers check each of its runs.
//
// steps.go derives the steps from a history, with overlap.go for concurrent requests and disks.go
// for faults that destroy data. omissions.go lists what they leave out, and variants.go has
// alternatives. Each step can be printed as Go (source.go) and be run without a compiler (play.go),
// to measure how often the scenario fails.
package export
