// Package grudge computes which links a network partition blocks.
//
// A [Cut] is a partition shape with the nodes already chosen: the links that drop packets, and the
// side that the fault is named for. All randomness comes from the caller. Links and sides are
// sorted, so the same random numbers give the same cut. The shapes follow Jepsen's grudges, with
// one-way partitions added.
package grudge
