// Package paper repeats experiments of the Dynamo paper (DeCandia et al., SOSP 2007) at a small
// scale, and compares the results with the published ones.
//
// A [Figure] is one experiment. Vector clocks and rings are computed (packages ancestor and
// strategy). Experiments that need a cluster run on the simulated one. So a seed gives the same
// numbers on every machine. Results that depend on the speed of the machine are not here: "make
// bench NAME=buffer" and "make bench NAME=admission" measure latency with the object buffer and
// with background work.
package paper
