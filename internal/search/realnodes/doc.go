// Package realnodes searches for bugs on real nodes: "cartwheel hunt --target".
//
// A [Hunt] runs rounds until its budget is used up. A round is one test, mostly on the cluster of
// an earlier one. The hunt names failures by experiment, tells new ones from known ones, and passes
// on what it has tried in a state file.
package realnodes
