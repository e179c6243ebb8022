// Package campaign is the loop over many runs. It takes tests from a sequence, runs them on a pool
// of workers, adds up their results, and saves the tally so that an interrupted campaign can
// resume.
//
// Every command that runs more than one test is a preset of [Campaign]. The preset decides what a
// test and a result are, and how a test runs. This package knows no store and no cluster.
//
// To resume, a preset loads its tally from a [Checkpoint] and yields only the tests that the tally
// lacks.
package campaign
