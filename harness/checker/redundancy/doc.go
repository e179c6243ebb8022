// Package redundancy checks that a store can do without any one node.
//
// A replica that has died behind a working quorum shows in no answer, until a second node is away.
// So a check of redundancy pauses each node in turn, and sends requests for several keys through
// the other nodes. It repeats each request until it succeeds, or the time for a failover has
// passed. It does so again once the nodes can have detected the pause. The check may then restart all
// nodes, and pause each again.
//
// The requests must succeed only if the store claims that, see [harness.Terms.ToleratesOneAway]. After
// a failure, the store gets time to recover, and then a second try. A key is served as soon as one
// node has served it, because a store may take writes on only one node.
//
// The runner and [Checker] share these rules. The check needs no access to local copies.
package redundancy
