package runner

import (
	"context"
	"errors"
	"slices"
	"time"

	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/optional"
)

// A client program may take longer to start than an operation may take, and is started again after
// each timeout. This startup time says nothing about the store. So a thread gets no operation until
// its program runs, and the runner extends its waits for the store by the startup time.

// clientStartTimeout returns how long a client may take to start. If it is 0, opening a client is a
// part of its first operation.
func (r *runState) clientStartTimeout() time.Duration {
	return optional.TraitsOf(r.opts.Target).ClientStartLimit
}

// needsClientStart reports whether a program must be started for the next operation.
func (w *worker) needsClientStart() bool {
	return w.client == nil && w.startErr == nil && w.run.clientStartTimeout() > 0
}

// startClient starts the worker's program. If the start fails, the worker's next operation fails
// with that error.
func (w *worker) startClient(ctx context.Context) {
	limited, cancel := context.WithTimeout(ctx, w.run.clientStartTimeout())
	defer cancel()
	w.startErr = w.openClient(limited)
	if errors.Is(w.startErr, context.DeadlineExceeded) && ctx.Err() == nil {
		w.run.recordProblem(doubt.Other,
			"a client program did not start within %v: raise --startup", w.run.clientStartTimeout())
	}
}

// awaitClientsStarted waits until the programs of all threads have started, or have failed to.
func (s *scheduler) awaitClientsStarted() {
	for slices.ContainsFunc(s.threads, func(th clientThread) bool { return th.worker.startingClient }) {
		s.handleResult(<-s.results)
	}
}

// hasClientStartingSince reports whether a thread has been waiting for its program since before a
// time.
func (r *runState) hasClientStartingSince(t time.Duration) bool {
	for _, began := range r.startingWorkers.Range {
		if began.(time.Duration) < t {
			return true
		}
	}
	return false
}
