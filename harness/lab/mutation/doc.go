// Package mutation tests the harness by mutation testing: it seeds bugs in the reference store and
// checks that the harness detects them.
//
// A [Mutant] is a small edit of a source file, kept as data. It says which checker must report
// which kind of anomaly, with which workload and faults. [Apply] writes the edited file to another
// folder, and "go build -overlay" uses it. So the store's own source needs no switches for tests.
//
// An edit is found by its Go tokens, anywhere in its package. So it still fits after code was
// moved to another file, formatted, commented or partly renamed. If it does not fit in exactly one
// place, that is an error.
//
// [Run] tests each mutant with one seed after the other. A mutant is killed when the named checker
// reports the named kind. A crash, a timeout, an unknown verdict or the report of another checker
// does not count. The correct store, the control, does the same runs and must stay valid.
// Otherwise a harness that always reports errors would kill all mutants.
//
// [FromOutside] adapts mutants to runs that treat the store as a third-party store.
//
// The package knows no cluster. The caller of Run says how to do one trial.
package mutation
