// Package admission implements admission control: it throttles background work so that it does not
// slow down client requests, and refuses large data that does not fit in [Memory].
//
// Background work is hinted handoff, transfers, anti-entropy, Merkle tree checks and tombstone
// scans. It acquires permits, called slices, from a [Gate]. Background data that arrives from
// other nodes needs slices too, because the sender does not know how busy this node is.
//
// A [Controller] decides how many slices there are each second. It watches how long this node's
// disk takes for reads and writes of clients, by the 99th percentile of the last 10 seconds:
//
//   - above the target, it halves the number of slices;
//   - below half of the target, it slowly raises the number;
//   - while the engine stalls writes, it grants only the minimum;
//   - without client requests, there is no limit.
//
// Some slices are always granted, so that repair never stops. The limit affects only speed, never
// correctness. The controller is pure; the gate is safe for concurrent use. See section 6.5 of the
// Dynamo paper (DeCandia et al., SOSP 2007).
package admission
