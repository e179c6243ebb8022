// Package episode enumerates episodes: short sequences of faults on a cluster of full size.
//
// Random faults under a steady load hide many bugs in hints, fallback nodes and restarts, because
// later faults and later writes repair the damage before anyone looks. An episode has one fault that
// separates nodes, and at most one more within it or after it. Between these steps, clients send a
// few requests to each of many fresh keys. The keys have different owners, so one sequence puts every
// node into every role. Then all faults are healed, and the clients stay silent.
//
// table.go has the first and the second faults, and [All] combines them. To add episodes, add a row
// there. Stored runs and the state of hunts name their episodes, so a name must keep its steps.
//
// An episode's faults are an ordinary schedule, which a replay may shorten or edit. Its times say
// only in which order the steps come: each step begins when the one before has ended.
//
// The package does no input or output. Package runner executes the steps.
package episode
