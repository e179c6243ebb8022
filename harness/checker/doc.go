// Package checker checks histories. It lists the checkers, and decides from a store's claims which
// anomalies violate a guarantee. Other code imports this package rather than its subpackages.
//
// The checkers are in packages below, by the question that they ask:
//
//   - causality: does an answer agree with what its client and the writers could know?
//   - replica: what has the store kept at the end?
//   - register: did a key behave like one variable?
//   - datatype: do sets, lists, counters and carts hold what was added?
//   - availability: was every request served that had to be?
//   - event: did the run contain what makes its verdict worth something?
//
// They share four packages: index groups the history by key, timeline tracks the faults, finding
// collects anomalies, and story formats their explanations.
//
// # How a history is checked
//
// Every put writes a unique value and carries the context of an earlier response. So the history
// itself records what each version supersedes, and no order has to be guessed: the causal past of a
// write consists of the versions in the response that supplied its context, and their pasts. Lost
// writes, resurrections, stale reads and superseded siblings are then found by comparing sets. If
// no earlier response supplied a context, that past is incomplete, and a checker skips and counts
// whatever depends on it.
//
// [Claims] are the guarantees to check. One table, in promises.go, maps them to the anomalies that
// make a finding invalid; all others are only measured. docs/GUARANTEES.md is generated from it.
//
// An acknowledged write must survive. An indeterminate write may take effect at any later time, or
// never. Checkers take histories that history.Validate accepts. They keep no state, use a fixed
// random seed, and read no clock except for the deadline of their context. A check that was
// interrupted is unknown, and so is one that had nothing to check.
//
// # How to add a checker
//
//  1. Write one file in the package that asks its question: the kinds of anomalies as constants,
//     and a function that returns the checker. [index.NewChecker] makes one that checks an index,
//     [finding.NewChecker] one that reads the lines.
//  2. Add a line to the table in table.go: its name, the models that it belongs to, that function,
//     and what a history must hold.
//  3. Add litmus histories to testdata/litmus: a valid one, and one for each kind of anomaly, each
//     below a sentence that says why. 'make golden' writes the verdicts; read them. litmus_test.go
//     fails as long as one is missing, or the checker's line in docs/CHECKERS.md.
//  4. Export its function in checkers.go and its kinds in kinds.go, and add it to the Checkers of
//     the workloads that it should check, for example in workloads/cart/workload.go. If the store
//     guarantees the property only in some modes, promises.go gets a row. Without one every anomaly
//     makes a run invalid.
package checker
