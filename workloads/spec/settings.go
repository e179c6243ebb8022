package spec

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/mod/modfile"

	"cartwheel/harness/launch"
	"cartwheel/harness/runner"
)

// Settings are the environment variables that apply to all runs of a suite.
type Settings struct {
	Cluster         string        // docker, k8s or sim
	RequiresCluster bool          // CLUSTER was set, so another cluster must not be used instead
	Seed            uint64        // for operations and faults
	Time            time.Duration // length of the load
	Results         string        // folder for results; empty: nothing is written
}

// Read reads the settings. lookup is os.LookupEnv, or a function of a test. An empty value counts
// as unset, because make exports all its variables. random is Ginkgo's seed. labels is Ginkgo's
// label filter; it shows whether specs were chosen.
func Read(lookup func(string) (string, bool), random int64, labels string) (Settings, error) {
	root, _ := findModule()
	s := Settings{
		Cluster: "docker", Seed: uint64(random), Time: 30 * time.Second,
		Results: filepath.Join(root, "results"),
	}

	var errs []error
	set := func(name string, parse func(string) error) {
		if v, ok := lookup(name); ok && v != "" {
			if err := parse(v); err != nil {
				errs = append(errs, fmt.Errorf("%s=%q: %w", name, v, err))
			}
		}
	}

	chosen := labels != ""
	set("CLUSTER", func(v string) error {
		s.Cluster, s.RequiresCluster, chosen = v, true, true
		if !slices.Contains(launch.Clusters(), v) {
			return errors.New("must be one of " + strings.Join(launch.Clusters(), ", "))
		}
		return nil
	})

	set("RESULTS", func(v string) error { s.Results = v; return nil })
	if !chosen { // a plain "go test" must be short, need no Docker and write no files
		s.Cluster, s.Seed, s.Results, s.Time = "sim", 1, "", 10*time.Second
	}

	set("SEED", func(v string) (err error) {
		if s.Seed, err = strconv.ParseUint(v, 10, 64); err != nil {
			return errors.New("must be a whole number from 0 to 2^64-1")
		}
		return nil
	})

	set("TIME", func(v string) (err error) {
		if s.Time, err = time.ParseDuration(v); err != nil || s.Time <= 0 {
			return errors.New("must be a positive duration with a unit, such as 30s or 2m")
		}
		return nil
	})
	return s, errors.Join(errs...)
}

// CheckVariables returns an error if an environment variable has a value that no spec can use.
func CheckVariables(lookup func(string) (string, bool)) error {
	_, settingsErr := Read(lookup, 0, "")
	_, quorumsErr := readQuorums(lookup)
	return errors.Join(settingsErr, quorumsErr)
}

// findModule returns the relative path of the Go module that has the working directory, or "." if
// there is none. own reports whether that module is cartwheel itself.
func findModule() (root string, own bool) {
	dir, _ := os.Getwd() // if it is unknown, only "." is searched
	root = "."
	for range strings.Count(dir, string(filepath.Separator)) + 1 {
		if data, err := os.ReadFile(filepath.Join(root, "go.mod")); err == nil {
			return root, modfile.ModulePath(data) == "cartwheel"
		}
		root = filepath.Join(root, "..")
	}
	return ".", false
}

// isPlainTest reports whether neither specs nor a cluster were chosen, as in a plain "go test".
func (s Settings) isPlainTest() bool { return s.Results == "" }

// seedFor returns the seed of one spec, so that specs do not all get the same faults.
func (s Settings) seedFor(run string) uint64 {
	if s.isPlainTest() {
		return s.Seed
	}
	return uint64(runner.RandomStream(s.Seed, run).Uint32())
}

// WithAvailableCluster returns the settings for this machine. If Docker does not answer and was not
// asked for by name, it switches to the simulation and returns a warning.
func (s Settings) WithAvailableCluster(reachDocker func() error) (_ Settings, warning string) {
	if s.RequiresCluster || s.Cluster != "docker" || reachDocker() == nil {
		return s, ""
	}
	s.Cluster = "sim"
	return s, `
!!! NO DOCKER ENGINE ANSWERS: this run is SIMULATED, in one process and in virtual time.
!!! The store, workload, faults and checkers are the same; processes, network and disks are not.
!!! "make build && bin/cartwheel doctor" explains how to get Docker. Set CLUSTER=docker to require
!!! it, or CLUSTER=sim to choose the simulation without this warning.
`
}

// RunTimeLimit returns how long a run may take in total: building images the first time, the load,
// convergence, final reads and checking. Ginkgo needs it while it builds its tree, before the
// other settings are known.
func RunTimeLimit(lookup func(string) (string, bool)) time.Duration {
	s, _ := Read(lookup, 0, "") // the run reports errors
	return s.Time + 8*time.Minute
}
