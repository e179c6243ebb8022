// Package spec runs workloads from Ginkgo suites. Environment variables configure it:
//
//	CLUSTER  docker or sim. Default: docker if specs were chosen by label, else sim.
//	         If Docker was the default but does not answer, the run is simulated, with a warning
//	SEED     of operations and faults; default: 1 if nothing was chosen, else Ginkgo's own
//	TIME     length of the load; default: 10s if nothing was chosen, else 30s
//	N, R, W  replicas and quorums of the reference store; default: 3, and majorities
//	RESULTS  folder for results; default: "results" in the root of the suite's module
//
// So a plain "go test" simulates all specs, in virtual time and with the same result each time. It
// writes no results, because it prints a command that repeats each run. "make suite NAME=kill" runs
// the specs with that label in containers. Each of them then derives a seed of its own from SEED.
//
// Each run prints a line for each step: the seed, faults as they are injected and healed, the
// verdict and the path of the report. The suite decides whether the verdict is the expected one. It
// ends with a table. Command tell runs several suites and merges their output.
package spec
