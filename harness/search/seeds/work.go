package seeds

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"runtime"
)

// A Job is a seed to run.
type Job struct {
	Seed  uint64 `json:"seed"`
	Procs int    `json:"procs,omitempty"` // GOMAXPROCS for this job; 0 leaves it unchanged
}

// A Report is a worker's result for one job.
type Report struct {
	Sum uint64 `json:"sum,string,omitempty"` // checksum; equal for identical runs
	// Failed is set if the run found a problem, or could not be executed.
	Failed bool   `json:"failed,omitempty"`
	Error  string `json:"error,omitempty"` // why it could not be run
	// Data is any additional result. Run passes it on unchanged.
	Data json.RawMessage `json:"data,omitempty"`
}

type workerMessage struct {
	Begin  bool    `json:"begin,omitempty"`
	Seed   uint64  `json:"seed"`
	Report *Report `json:"report,omitempty"`
}

// Work is the worker's main loop. It reads one job per line, runs it and writes its report, until
// the input ends. Nothing else may write to out.
func Work(in io.Reader, out io.Writer, do func(Job) Report) error {
	jobs, enc := json.NewDecoder(bufio.NewReader(in)), json.NewEncoder(out)
	for {
		var j Job
		if err := jobs.Decode(&j); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("read job: %w", err)
		}
		if err := enc.Encode(workerMessage{Begin: true, Seed: j.Seed}); err != nil {
			return fmt.Errorf("announce seed %d: %w", j.Seed, err)
		}
		r := runJob(j, do)
		if err := enc.Encode(workerMessage{Seed: j.Seed, Report: &r}); err != nil {
			return fmt.Errorf("report seed %d: %w", j.Seed, err)
		}
	}
}

func runJob(j Job, do func(Job) Report) Report {
	if j.Procs > 0 {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(j.Procs))
	}
	return do(j)
}
