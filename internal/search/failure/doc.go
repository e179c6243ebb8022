// Package failure names the failures of runs on real nodes, and tells known ones from new ones. It
// runs nothing: each [Instance] of an anomaly is judged by its own evidence.
//
// A name is a symptom and what it needs: "lost-write under power", "stale-read without faults in
// register", or "crash in main.compact". It matches an instance with that symptom if all its kinds
// of fault had begun when the anomaly was proved. Evidence can rule a name out, but cannot prove
// that it applies, so hunts also make control runs.
//
// Users commit names, so they have nothing that depends on a seed, a build or the wording of
// reports, and a form that was once printed must keep its meaning.
package failure
