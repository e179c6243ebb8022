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
package scenario
