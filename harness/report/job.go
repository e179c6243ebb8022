package report

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"cartwheel/internal/output"
)

// jobFile is in the results folder, and describes the last [Job].
const jobFile = "job.json"

var jobKind = output.NewKind("a job that cartwheel has saved", `\{"command":".*","ended":`)

// A Job is one execution of the specs of some suites, such as "make test-partition". The list of runs
// begins with it until a later run starts.
type Job struct {
	Command  string       `json:"command"` // with its variables
	Ended    time.Time    `json:"ended"`
	Passed   bool         `json:"passed"`
	Summary  []string     `json:"summary"` // sentences, of which the first is the headline
	Failures []JobFailure `json:"failures,omitempty"`
	Groups   []SpecGroup  `json:"groups"`
}

// A JobFailure explains the failed specs that have one cause.
type JobFailure struct {
	Lines []string `json:"lines"`          // the first is a title
	Page  string   `json:"page,omitempty"` // of the explained run, relative to the results folder
}

// A SpecGroup has the specs about one subject, such as a mechanism of the store.
type SpecGroup struct {
	Title string    `json:"title"`
	Specs []JobSpec `json:"specs"`
}

// A JobSpec is a spec with its runs.
type JobSpec struct {
	Name      string  `json:"name"`
	Sentence  string  `json:"sentence,omitempty"` // what the spec shows
	Simulated SpecRun `json:"simulated,omitzero"`
	Real      SpecRun `json:"real,omitzero"`
}

// A SpecRun is the outcome of a spec on one cluster. The zero value means that it has not run there.
type SpecRun struct {
	Outcome string `json:"outcome,omitempty"`
	Failed  bool   `json:"failed,omitempty"`
	Needs   string `json:"needs,omitempty"` // what a skipped spec lacks
	Page    string `json:"page,omitempty"`  // relative to the results folder
}

// WriteJob saves a job in the results folder, and writes the list of runs again.
func WriteJob(results string, job Job) error {
	data, err := json.Marshal(job)
	if err == nil {
		err = cmp.Or(os.MkdirAll(results, 0o755), jobKind.Check(filepath.Join(results, jobFile)))
	}
	if err == nil {
		err = writeFileAtomically(filepath.Join(results, jobFile), data)
	}
	if err != nil {
		return fmt.Errorf("save the job: %w", err)
	}
	return WriteRunList(results)
}

// readCurrentJob returns the job of a results folder. It returns nil if there is none, or if one of the
// runs is newer: that run may belong to a job that has failed without saying so.
func readCurrentJob(results fs.FS, runs []runRow) *Job {
	var job Job
	data, err := fs.ReadFile(results, jobFile)
	if err != nil || json.Unmarshal(data, &job) != nil || len(job.Summary) == 0 ||
		slices.ContainsFunc(runs, func(r runRow) bool { return r.Started.After(job.Ended) }) {
		return nil
	}
	return &job
}
