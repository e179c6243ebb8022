package runner

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"cartwheel/harness"
	"cartwheel/harness/history/errorkind"
	"cartwheel/harness/optional"
	"cartwheel/internal/panics"
)

// A worker does the operations of one thread, one at a time, with its own client.
type worker struct {
	run     *runState
	ctx     context.Context // the run's context; canceling it cancels calls
	thread  int
	node    harness.NodeID  // the node that its client connects to
	jobs    chan harness.Op // capacity 1; closed by stop
	stopped chan struct{}   // closed by stop: nobody receives results any more
	results chan<- workerResult
	client  harness.Client // nil until needed and after every Info

	cancelStart    context.CancelFunc
	startErr       error // why its program did not start
	startingClient bool  // the worker is starting its program; only the scheduler uses this

	retired atomic.Bool // no thread uses the worker, so it starts no further program
}

// A workerResult is an operation's completion.
type workerResult struct {
	worker   *worker
	op       harness.Op
	problem  string // a bug of the workload, if any
	starting bool   // the worker now starts a program, and will then send an outcome without op
}

// startWorker starts a worker. By default thread i uses node i modulo the number of nodes.
func (s *scheduler) startWorker(ctx context.Context, thread int) *worker {
	home := s.homeNodes[thread%len(s.homeNodes)]
	if s.opts.Homes != nil {
		home = s.opts.Homes[thread]
	}
	w := &worker{
		run: s.runState, ctx: ctx, thread: thread, node: home,
		jobs: make(chan harness.Op, 1), stopped: make(chan struct{}), results: s.results,
	}
	w.startingClient = w.needsClientStart()
	ctx, w.cancelStart = context.WithCancel(ctx)
	s.workers.Go(func() { w.loop(ctx) })
	return w
}

// stop lets the worker end after its current operation. Call it once.
func (w *worker) stop() {
	close(w.jobs)
	close(w.stopped)
	w.cancelStart()
}

// loop does the worker's jobs. ctx is for starting programs, and ends when the worker is dismissed.
func (w *worker) loop(ctx context.Context) {
	defer w.closeClient()
	for {
		out := workerResult{worker: w}
		if w.needsClientStart() {
			if w.retired.Load() {
				return
			}
			w.run.startingWorkers.Store(w, w.run.now())
			w.startClient(ctx)
			w.run.startingWorkers.Delete(w)
		} else {
			op, more := <-w.jobs
			if !more {
				return
			}
			out = w.execute(op)
			if out.op.Kind != harness.OK && out.op.Kind != harness.Fail {
				w.closeClient() // the next process begins with a new client
			}
			out.starting = w.needsClientStart()
		}

		select {
		case w.results <- out:
		case <-w.stopped:
			return
		}
	}
}

func (w *worker) execute(op harness.Op) workerResult {
	if w.needsClientStart() {
		w.startClient(w.ctx)
	}
	if w.startErr != nil {
		op.Kind, op.Error, op.ErrorKind = harness.Fail, w.startErr.Error(), errorkind.Of(w.startErr)
		op.GivenUp = w.ctx.Err() != nil || errors.Is(w.startErr, context.DeadlineExceeded)
		w.startErr = nil
		return workerResult{worker: w, op: op}
	}

	ctx, cancel := context.WithTimeout(w.ctx, w.run.opts.OpTimeout)
	defer cancel()

	if w.client == nil {
		if err := w.openClient(ctx); err != nil {
			op.Kind, op.Error, op.ErrorKind = harness.Fail, err.Error(), errorkind.Of(err) // nothing was sent
			op.GivenUp = w.ctx.Err() != nil
			return workerResult{worker: w, op: op}
		}
	}

	out := workerResult{worker: w}
	if err := panics.Catch(func() error {
		out.op = w.run.opts.Workload.Invoke(ctx, w.client, op)
		return nil
	}); err != nil {
		out.op = op
		out.op.Kind = harness.Info
		out.problem = fmt.Sprintf("workload %s: %v", w.run.opts.Workload.Name, err)
	}

	if c, ok := w.client.(optional.ProcessClient); ok && c.Ended() {
		w.closeClient()
	}
	out.op.GivenUp = out.op.Kind != harness.OK && w.ctx.Err() != nil
	return out
}

func (w *worker) openClient(ctx context.Context) error {
	return panics.Catch(func() error {
		client, err := w.run.opts.Target.Open(ctx, w.run.opts.Cluster, w.node)
		if err != nil {
			return err
		}
		if client == nil {
			return errors.New("open client: the target returned none")
		}
		w.client = client
		return nil
	})
}

func (w *worker) closeClient() {
	if w.client == nil {
		return
	}
	if err := panics.Catch(w.client.Close); err != nil {
		w.run.opts.Logger.Warn("client was not closed", "node", w.node, "err", err)
	}
	w.client = nil
}
