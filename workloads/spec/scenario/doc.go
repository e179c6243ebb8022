// Package scenario tests a store step by step, in a Ginkgo spec or a plain Go test. A script sends
// single requests, injects faults, and states with Gomega what it expects. Like any other run, it
// records a history, and ends with final reads, the checkers and a report.
//
// In a simulation the script runs in virtual time, and so does Eventually. A process runs one script
// at a time. docs/guides/SCENARIOS.md shows how to write one, and lists its calls.
//
// # Goroutines and virtual time
//
// With Ginkgo, a script may start goroutines itself. Begin each with defer GinkgoRecover(), and
// wait for all before the script returns. One that still runs 5 s later makes the run unknown, and
// its later expectations do not count for any run. Using a client after the script has returned, as
// in a cleanup, fails the test and leaves the verdict unchanged.
//
// A simulation still repeats exactly, and refuses two equal calls at one instant. Its time stops
// while a goroutine waits for a mutex, for another process, or for a channel or a context from
// outside the script. The test then fails after ten seconds, and names that line. Only the
// package-level Eventually and Consistently can wait for such a context, not those of NewWithT. A
// simulated script must not derive a context from the spec's context: if Ginkgo interrupts the spec
// meanwhile, Go ends the process.
//
// # Decorators and flags
//
//   - With --repeat, --until-it-fails, MustPassRepeatedly, or -count for plain tests, each
//     repetition has a new seed, unless SEED is set. The line "repeat:" shows the seed.
//   - FlakeAttempts and --flake-attempts try a failed spec again. If any attempt has found a
//     violation, the suite fails at its end, even if Ginkgo counts the spec as passed or skipped.
//   - Call Skip before [Run]. Within a script or after a failed run, it makes the suite fail at its
//     end.
//   - Ctrl-C, SIGTERM, SIGHUP, SpecTimeout, NodeTimeout and --timeout end the script, and all
//     faults are healed. After the timeout of a spec, the next spec runs.
//   - With go test -timeout, the script ends a minute early, or after two thirds of a short
//     timeout, so that there is time to heal its faults.
//   - The go command never caches a package if one of its scenarios has run on real nodes.
//   - With ginkgo -p, each spec has its own cluster. Mark specs as Serial if they share the nodes
//     of NodesAt or Attach.
//   - With t.Parallel, a scenario fails if another one is running, because a script replaces the
//     default Gomega of its process.
//
// # Details of calls and verdicts
//
// Scenarios have neither TTLs nor listings on the reference store. That store may refuse a value of
// more than 1 MiB, and further writes to a key after 100 writes or 16 MiB. Such a refusal violates
// nothing.
//
// The store gets each value with a number, such as "milk-1", and equal values count once in a read.
// If a delete needs a context, the client reads the key first. A restart does not wait for nodes
// that another fault still kills, pauses or gives a failing disk.
//
// Several nodes can join, leave or be replaced in a row: each change waits until the previous one
// has settled. If you undo such changes, do so in reverse order. A change that the script does not
// undo stays until the keys have been checked.
//
// A run is also invalid if a goroutine of the script calls Fail or t.Error. It is unknown if the
// script names an unknown node, expects an answer from a node that it has isolated, or blocks for
// an hour or for a minute longer than its Time, and if a matcher returns an error, as Succeed does
// for the values of Get. On the reference store, each get must show the writes whose quorums
// overlap its own, as with Quorum: "strict" and R + W > N.
//
// In the settings, "Nemesis" only prepares the cluster, and the script must inject each kind and
// each fault script that it names. It is needed for a power loss of the reference store in
// containers. A label filter only chooses specs.
package scenario
