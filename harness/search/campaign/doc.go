// Package campaign is the loop over many runs. It takes tests from a sequence, runs them on a pool
// of workers, adds up their results, and saves the tally so that an interrupted campaign can
// resume.
//
// Every command that runs more than one test uses a [Campaign]. The command decides what a test and
// a result are, and how a test runs. This package knows no store and no cluster.
//
// To resume, a command loads its tally from a [Checkpoint] and yields only the tests that the tally
// has not counted yet.
package campaign
