// Package ddmin makes a failing input smaller by delta debugging (Zeller and Hildebrandt, TSE 2002).
// The caller owns the input, and decides what its parts are.
package ddmin
