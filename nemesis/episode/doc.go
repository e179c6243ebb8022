// Package episode enumerates episodes: short sequences of faults on a cluster of full size.
//
// Random faults under a steady load hide many bugs in hints, fallback nodes, restarts and changes
// of members, because later faults and later writes repair the damage before anyone looks. An
// episode has a first fault, and at most one more within it or after it. Between these steps,
// clients send a few requests to each of many fresh keys. The keys have different owners, so one
// sequence puts every node into every role. Then all faults are healed, and the clients stay
// silent.
//
// The episodes are a product: of the first faults and the kinds of second fault in table.go, of the
// sides that each kind can hit, and of the moments in variant.go. [Next] says in which order to run
// them. To add episodes, add a row to the table. Stored runs and the state of hunts name their
// episodes, so a name must keep its steps. The check of redundancy (redundancy.go) is an episode
// outside of that product.
//
// An episode's faults are an ordinary schedule, which a replay may shorten or edit. Its times say
// only in which order the steps come: each step begins when the one before has ended.
//
// The package does no input or output. Package runner executes the steps.
//
// # Requirements and limits
//
// The workload is "scan", "delete" or "register": by default the first that the client supports. A
// hunt runs only the episodes whose faults it may inject. With "owners", an episode cuts off the
// fallback nodes of some keys. With "get-local" and "converges", it finds a hint that never arrives
// before a read can repair the key.
//
//   - A claim of availability is checked only under partitions, pauses and kills, and not during or
//     after a change of members.
//   - A round of requests ends after 3 s. A store that is slow under a fault gets fewer requests,
//     and so does one under a low --rate. An episode that has reached fewer than 32 keys is
//     "UNKNOWN".
//   - An episode is not shrunk. "replay", "regress" and "export --scenario" work on its run as it
//     is, but "lost-redundancy" has no scenario.
//   - In a hunt, an episode ends as soon as its keys have converged, unless "tombstones" is shorter
//     than "settle". "cartwheel test" reads the keys again when "settle" has passed.
package episode
