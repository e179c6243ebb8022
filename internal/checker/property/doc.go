// Package property defines and checks the consistency models of third-party stores.
//
// A model is a list of properties, see [Of]. A data type offers a [Check] for each property that it
// can verify, and [Select] either finds one for every property of a model or fails. A verdict names
// the properties of the checks that ran, so it cannot claim more than was checked.
//
// The checkers in this package are for stores without causal contexts. Only real time orders their
// writes, and all values and elements of a key must be unique. At the end of a run every key is
// read through every node; these final reads put each key into one class: converged, lost,
// resurrected, buried, stale or divergent.
//
// [Liveness] applies to every model. It rejects runs in which the store served too little for the
// other checks to mean anything.
package property
