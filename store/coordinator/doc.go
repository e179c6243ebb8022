// Package coordinator serves get, put and delete: it asks the nodes of a key's preference list,
// waits for a quorum, replies, and then leaves hints or repairs.
//
// A write sends the key's whole state to this node's disk and to the other owners in parallel. A
// fallback node keeps a hint for each unreachable owner (Dynamo paper, sections 4.5 and 4.6). A
// read asks the same nodes, merges their answers, and writes the result back to stale owners (read
// repair, section 5). Replicas only merge states; they never replace one.
//
// Writes and reads are one state machine (request.go). They differ in what they send, in what an
// answer means, and in what follows the quorum (write.go, read.go).
//
//	put, delete                          get
//	     |                                |
//	     |--> another node coordinates it |        forward.go
//	     |                                |
//	     '---------------+----------------'
//	                     |
//	                     |----------------> FAILED too few nodes are up         outcome.go
//	                     |----------------> FAILED the local write failed       write.go
//	                     v
//	.-----------------> ASKING -----------> FAILED no quorum is possible, or
//	|                    |  |                      the deadline has passed      outcome.go
//	| a node failed, or  |  |
//	| is silent: ask the |  |                      pending.go
//	'-- next node instead   |                      fallback.go, hedge.go
//	                        |
//	                        v
//	                     QUORUM                    outcome.go
//	     .------------------+-------------.
//	     |                                |  the result lacks what the session
//	     |                                |  has seen: ask again                session.go
//	     |                                |  blocking repair: write it back to
//	     |                                |  enough owners                      repair.go
//	     v                                v
//	   REPLY                            REPLY      report.go lists the replicas
//	     |                                |
//	     v                                v
//	continue until each owner        wait briefly for late answers, repair
//	has the state, or a hint         stale owners                               repair.go
//	is stored for it (write.go)
//
// placement.go computes the owners and fallbacks of a key, including during membership changes.
// list.go lists the keys of all partitions, without this state machine: it asks all owners once.
// defaults.go fills in the options that a request leaves unset.
//
// A Coordinator is safe for concurrent use. It limits the number of requests in flight. A request
// counts until its background work after the reply has ended. Close waits for that work.
package coordinator
