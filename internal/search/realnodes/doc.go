// Package realnodes searches for bugs on real nodes: "cartwheel hunt --target".
//
// A [Hunt] runs rounds until its budget is used up. A round is the test of one seed, mostly on the
// cluster of an earlier one. In order:
//
//  1. [Hunt.RunPart] asks what the store supports, and reads the known failures (known.go) and
//     what earlier hunts have tried and found (state.go).
//  2. The planner chooses each round. Old failures come first (old_failures.go), and what a checker
//     has noted but must allow gets a trial of its own (leads.go). Any other round takes the
//     pattern and the faults that were tried least (patterns.go). Together they are its outline;
//     draw.go adds its data, its load and its times.
//  3. The workloads and the largest values first run without faults, and every second round leaves
//     out the faults of some failure. So a bug seldom hides behind another (control.go).
//  4. The round runs (run.go) when the load of the last has ended (schedule.go, clusters.go), and
//     is cut off at the end of the budget (budget.go). If the hunt's load or the machine has kept
//     it from a verdict, it is repeated more gently (retry.go). Its history shows what it has
//     covered (observer.go, coverage.go).
//  5. Package failure names its anomalies from their own evidence, without replays. A new failure
//     is printed and counted at once (triage.go).
//  6. After a new failure, the last third of the budget shrinks it (shrink.go), and later hunts go
//     on with that. It may correct the name, but never the verdict.
//
// For example, a store loses writes in a power loss, which its list accepts as "lost-write under
// power". A new bug also loses them after a kill:
//
//	seed 0, control run without faults: valid
//	seed 0, under kill,pause,power: lost-write under power, known
//	seed 1, under kill,pause: lost-write under kill, new
//
// Seed 0 may have shown both bugs, but a power loss came before each lost write, so the entry
// matches. Seed 1 is a control. Its lost write is named after the fault that was nearest to it.
package realnodes
