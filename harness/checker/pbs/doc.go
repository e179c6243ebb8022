// Package pbs predicts from replica latencies how soon a get sees a write, and compares the
// prediction with the measured curve: Probabilistically Bounded Staleness (Bailis and others, VLDB
// 2012).
package pbs
