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
//
// The restart of a crashed node counts as a kill. On an existing cluster, a failure may be named
// "without faults" although a fault of an earlier run caused it.
//
// Grouping never changes the verdict: a new failure fails the hunt even if a known bug might
// explain it. Only a second view of the same violation is left out, such as a listing that lacks
// the very key whose write was lost.
//
// In the field "known" of a target file, "failure" and "fault" may contain templates with settings,
// and an entry is ignored if its template yields no text.
package failure
