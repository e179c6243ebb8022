// Package nemesis injects faults, and verifies that each one took effect, stayed active and was
// healed.
//
// A [Kind] describes a kind of fault, such as "clock": its name, its named faults, and the
// capability that it requires of a cluster. Its nemesis, such as [Clock], acts on the cluster only
// through that capability. It probes the cluster three times: before the injection; while the fault
// is active, at the latest just before healing; and after healing. These observations are the
// fault's [harness.Evidence]. An unexpected one is recorded there as a problem, and makes the run
// unknown.
//
// Faults may overlap. The registry (registry.go) tracks which faults have stopped which nodes, so
// that the effect of one fault is not mistaken for the failure of another. A plan of several kinds
// is adjusted so that every fault can be verified (overlap.go). A nemesis is used for one run.
// Package schedule decides when faults are injected, and package grudge which links a partition
// blocks. If the nodes have roles, a fault chooses its nodes within one role (layout.go).
//
// # Add a fault to a kind
//
// If clusters already have the capability, the fault is one entry in the Faults of its kind, for
// example in clock.go. Put it last and wrap it in asOptIn: a new default fault would change the
// plans of stored seeds (golden_test.go). Then explain it in docs/reference/FAULTS.md. If only the
// reference store has it, run "make golden" instead, which writes the list at the end of this text.
//
// # Add a way to disturb packets
//
// The fault "nth", which drops every third packet, is an example. It consists of these parts:
//
//  1. harness/shape.go: a constant ShapeNth, a field Nth of [harness.Shape], and a line in
//     Shape.effects. The simulation offers it from here on.
//  2. harness/reference/sim/wire/shape.go: disturb decides what becomes of a packet. It may depend
//     on the seed, the link and the time, but not on the order of packets of one instant.
//  3. nemesis/inject/shape.go: lossMatches has the packet filter's options, and lossShapes
//     lists the name. What changes packets rather than loses them goes into
//     nemesis/inject/shaper/action.go instead.
//  4. harness/cluster/clustertest/disturb.go: an example in shapeByName, with which the conformance
//     suite tries every cluster.
//  5. nemesis/packet.go: the entry "nth" in the Faults of packetFaults.
//  6. "make golden", then "cartwheel test --cluster sim --nemesis packet=nth".
//
// [Packet] verifies it like all others, by counting the affected packets.
//
// # Add a kind
//
//  1. nemesis/NAME.go: a [Kind], and a nemesis with the methods Name, kinds, Check, Plan, Inject
//     and Heal. pause.go is the shortest example. A nemesis that stops nodes embeds registryHolder.
//  2. nemesis/kind.go: the kind's place at the end of allKinds. Command lines, "--nemesis all",
//     schedules, doctor and reports know it from here on. Seeds of "--nemesis all" then plan other
//     faults than before; a stored run keeps its schedule.json.
//  3. harness/effect.go: what its faults do, such as restarting nodes.
//  4. harness/launch/fault_support_test.go: a row that says which clusters have it, then
//     "make golden".
//
// If no capability of a cluster fits, declare one in harness/cluster.go and implement it in
// harness/cluster/fake, sim and docker, with a test in clustertest. If its faults have parameters,
// add a field to [harness.Fault] and a check to schedule.Validate. Checkers require no
// availability from the store under an effect that they do not know: see ReachUnder in
// harness/history/timeline/reach.go.
//
// # Faults of the reference store
//
// docs/reference/FAULTS.md describes the faults of any store. The reference store also has those
// below. Except for the operator's tasks, a test injects them only if --nemesis names them.
//
//   - disk=bit-flips: simulated only: reads return flipped bits
//   - disk=bad-hints: simulated only: a node writes corrupted hints
//   - disk=bad-records: simulated only: a node writes corrupted records
//   - disk=backup: simulated only: a node is restored from a backup
//   - disk=no-database: simulated only: a node loses its databases, and keeps its other files
//   - disk=bad-manifest: simulated only: a node cannot open its database
//   - disk=disaster: simulated only: a restored and a wiped node meet before they reach the others
//   - disk=full-all: reference store only: all disks are full
//   - membership=tour: five members grow to seven, then shrink to four
//   - membership=amid-leave: during a partition
//   - membership=late-leave: as a partition ends
//   - membership=rebuild: a node loses its disk and is rebuilt in place
//   - membership=late-rebuild: a rebuild as a partition ends
//   - membership=zombie: a replaced node comes back
//   - membership=evict: a healthy member is replaced
//   - membership=weigh: a member moves to another zone and owns more
//   - membership=rewind: simulated only: a member comes back with an old disk
//   - membership=abort: a change is aborted
//   - membership=rivals: two operators commit at once
//   - membership=move: simulated only: a member gets another address
//   - operator=drain: a node refuses clients
//   - operator=restore: a backup is restored over newer data
//   - operator=backup: a node copies its disk
//   - operator=misuse: invalid requests, which must be refused
//   - operator=rotate: `sim-grpc` only: new certificates and token
//   - operator=intervention: simulated only: any set of nodes is stopped, wiped, restored or full, and copies join
package nemesis
