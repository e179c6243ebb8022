// Package published reproduces the known bugs that target files list. Each finding is a test that
// must show a certain anomaly, and often a control: the same test in a version or setting in which
// it must pass. docs/reference/FINDINGS.md is generated from the target files and the rows measured
// here.
package published
