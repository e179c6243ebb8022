// Package failure names the failures of runs on real nodes, and reads the list of known ones.
//
// A name is a symptom and the kinds of fault that it needs: "lost-write under power", or "crash in
// main.compact without faults". Users commit names, so they have nothing that depends on a seed, a
// build or the wording of reports, and their form must not change.
package failure
