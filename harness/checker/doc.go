// Package checker checks histories. It lists the checkers, and decides from a store's claims which
// anomalies violate a guarantee. Its constructors, such as [Sanity], return checkers that enforce
// only what every Dynamo-style store guarantees; [Under] sets other claims.
//
// The checkers are in subpackages, grouped by the question that they ask. The documentation of
// each has a worked example.
//
//   - causality: is a response consistent with what its client and the writers had seen?
//   - replica: what do the replicas hold at the end?
//   - register: did a key behave like one variable?
//   - datatype: do sets, lists, counters and carts hold what was added?
//   - availability: did the store serve every request that it had to serve?
//   - event: did the run exercise the behavior that it is meant to test?
//
// They share four packages: index groups the history by key, history/timeline tracks the faults,
// finding collects anomalies, and finding/story formats their explanations.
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
// make a finding invalid; all others are only measured. It generates docs/store/GUARANTEES.md.
//
// An acknowledged write must survive. An indeterminate write may take effect at any later time, or
// never. Checkers take histories that history.Validate accepts. They keep no state, use a fixed
// random seed, and read no clock except for the deadline of their context. The verdict is unknown
// if a check was interrupted or had nothing to check.
//
// # Explanations
//
// The first sentence of an anomaly's explanation must state the violation by itself, because
// summaries quote only that sentence. Package verdict/evidence turns the anomaly's operations into
// a table, and adds the competing writes, the faults and the last reads of each node. So write
// further sentences only for what the table cannot show, such as why one operation must precede
// another.
//
// # How to add a checker
//
//  1. Write one file in the subpackage that fits: the kinds of anomalies as constants, and a
//     function that returns the checker. Use [index.NewChecker] if it needs the index, and
//     [batch.NewWholeChecker] if it reads the history directly. If it looks at one key at a time,
//     use [index.NewKeyChecker], so that long histories need not fit into memory.
//  2. Add a row to the table in table.go: the checker's name, the models that it belongs to, that
//     function, and what a history must contain.
//  3. Add litmus histories to testdata/litmus: a valid one, and one for each kind of anomaly, each
//     with a comment that explains its verdict. 'make golden' writes the verdicts; review them.
//     litmus_test.go fails until these exist and docs/dev/CHECKERS.md names the checker's oracle.
//  4. Add it to the Checkers of the workloads that it should check, for example in
//     workloads/cart/workload.go. If the store guarantees the property only in some modes, add a
//     row to promises.go, and pass the checker to [Under]. Without a row, every anomaly makes a run
//     invalid.
package checker
