// Package hunt searches for bugs on real nodes: "cartwheel hunt --target".
//
// A hunt is a log of runs. [Hunt.RunPart] asks what the store supports, and then repeats three
// steps until no source has a run left (loop.go):
//
//  1. The planner asks its sources, in order, for the next round (sources.go). A round is a test
//     together with the reason for running it (round.go).
//  2. The round runs on a new cluster, or on the cluster of an earlier round (run.go, clusters.go).
//     The budget ends its load (budget.go), and the deadline stops it (deadline.go).
//  3. The run is evaluated (evaluate.go), and its entry is appended to the log (log.go). Only then
//     are its failures printed, so a kill cannot lose them.
//
// Everything else is derived from the entries: the result (package result), what the planner knows
// ([planner.applyEntry]), and the state for the next night (state.go). To resume, a hunt reads its
// log. One goroutine owns the log, the planner and the clusters. Each run has a goroutine of its
// own.
//
// The search goes wide before it goes deep: a sweep of short rounds (sweep.go), then episodes
// (episodes.go), and then long runs with many faults (draws.go). Rounds run side by side on as many
// clusters as the machine has room for (capacity.go).
//
// With a baseline, each failure and each severe degradation of a run becomes a suspect (suspect.go,
// degradations.go). Its tests (narrowing.go, shortcut.go) are replayed on both builds, until the
// comparison has an answer (comparison.go, evidence.go, decision.go).
//
// # Known failures
//
// A known failure can hide a second bug with the same symptom. For example, a store loses writes in
// a power loss, which its list of known failures accepts as "lost-write under power". A new bug
// also loses them after a kill:
//
//	seed 0, control run without faults: valid
//	seed 0, under kill,pause,power: lost-write under power, known
//	seed 1, under kill,pause: lost-write under kill, new
//
// Seed 0 may have shown both bugs, but a power loss came before each lost write, so the list
// matches. Every second draw therefore leaves out the faults of some failure, as seed 1 does.
//
// # Clusters and time
//
// Runs share a cluster, each on its own keys, so that the store's logs and tables age. Most
// patterns use the full cluster, because only there can a fallback node take the place of an owner.
// Before a cluster that has had faults is stopped, its redundancy is checked (redundancy.go).
//
// A bug in crash recovery needs a fault at the right instant, so what counts is the number of
// faults. Other bugs need a heavy load or a fault that the store detects, and frequent restarts
// would reset the store's timers. A hunt therefore has both rapid faults and long ones, in separate
// runs.
//
// The budget ends the load of a run, but never stops the run itself, because the runs that take
// longest are those in which the store is stuck.
//
// # The comparison with a baseline
//
// A failure is a regression if the baseline fails less than half as often in replays, and the
// difference is significant by Fisher's exact test. The run that found the failure is no evidence,
// because it was selected for failing. A replay that passed counts only if it could have failed:
// the same check came to a decision, its faults were verified, and it had enough successful writes.
//
// simulation_test.go measures how often these rules are wrong, and docs/dev/HUNTS.md has
// the results. A new rule must improve those simulated hunts, or come with a test of a real case.
//
// # Extending the search
//
// To add a [roundSource], write a method of the planner in a file of its own, give its rounds a
// [roundPurpose], and insert it into a list in sources.go. A source keeps no state. It reads the
// log to see what it has done; if it needs a further fact about runs, add a field to [logEntry].
//
// A draw has a pattern, which arranges its faults (patterns.go), and a load (load.go). How often
// each choice is made is in weights.go, and testdata/choices.txt shows the effect.
//
// # What a hunt varies
//
// Each run has its own seed, which counts up from --first. A run has one workload, or all at once
// on separate keys. Transactions and workload programs run alone. Most faults outlast the time in
// "notice", and rapid ones take about 100 ms. Values have a few bytes, up to 4 KiB, or up to
// "value-limit".
//
// On an existing cluster, a hunt keeps the default load and size of values, and uses neither rapid
// restarts nor aimed faults. By default it injects only the faults of "--nemesis all", and those
// that ask the store which node to hit, such as "kill=leader".
//
// Long runs begin after twelve episodes, or after half of the budget but at least four minutes. A
// store may give up on a peer long after it has detected a fault. Every hunt therefore has a
// partition of about 40 s, or longer if "notice" is above 35 s. Without "notice", it also has one
// of about 15 s. If the budget was too short for these runs, the last screen says so. --time and
// --fault-time turn them off.
//
// In the state file, a failure whose anomaly does not occur again is listed as "not seen since". It
// is removed after 30 days, unless it is a known failure. Correct stores have frequent errors now
// and then, so the result does not list such failures while they are undecided.
package hunt
