// Package failure names the failures of runs on real nodes, and tells known failures from new ones.
// It runs nothing: each [Instance] of an anomaly is classified by its own evidence.
//
// A name consists of a symptom, the kinds of fault that the symptom needs, and optionally a
// workload: "lost-write under power", "stale-read without faults in register", "phantom under any
// fault in set", or "crash in main.compact". A name matches an instance of its symptom if all kinds
// of fault in the name had begun when the anomaly was proved. A new name is stricter: it has the
// kinds of fault of its own example. Evidence can rule a name out, but cannot prove that the name
// applies, so hunts also make control runs.
//
// Users commit names to their repositories. A name therefore contains nothing that depends on a
// seed, a build or the wording of reports, and a form that was once printed must keep its meaning.
package failure
