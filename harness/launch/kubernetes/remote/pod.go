package remote

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/rpc"
	"os"
	"slices"
	"sync"

	"cartwheel/harness"
	"cartwheel/harness/launch"
	"cartwheel/harness/runner"
)

// RunInPod executes the run that [Serve] describes over conn, and closes conn. It writes the input
// files at the same paths as on the user's machine, and changes the working directory, so it needs
// its own container.
func RunInPod(ctx context.Context, conn io.ReadWriteCloser) error {
	var waiting sync.WaitGroup
	defer waiting.Wait()

	controller := controllerClient{rpc.NewClient(conn)}
	defer func() { _ = controller.Close() }()
	ctx, interrupt := context.WithCancel(ctx)
	defer interrupt()

	asked := controller.Go("Home.Interrupted", true, new(bool), nil)
	waiting.Go(func() {
		select {
		case <-asked.Done:
			interrupt()
		case <-ctx.Done():
		}
	})
	res, err := controller.runJob(ctx)
	return controller.sendEvent(podEvent{Result: &res, Failure: newRunError(err)})
}

// A controllerClient is the pod's RPC connection to [Serve].
type controllerClient struct{ *rpc.Client }

func (controller controllerClient) runJob(ctx context.Context) (res harness.Result, err error) {
	var job Job
	if err := controller.Call("Home.Job", true, &job); err != nil {
		return res, err
	}

	run := launch.Job{
		Results: job.Results, Program: job.Program,
		Pods: newClusterProxy(controller, job),
	}
	err = errors.Join(json.Unmarshal(job.Test, &run.Test), os.MkdirAll(job.Dir, 0o755), os.Chdir(job.Dir))
	for _, f := range job.Files {
		err = errors.Join(err, f.write())
	}
	if err != nil {
		return res, fmt.Errorf("prepare the pod: %w", err)
	}

	// These callbacks cannot return errors. If the connection is lost, the run is interrupted
	// instead.
	run.Note = func(text string) { _ = controller.sendEvent(podEvent{Note: text}) }
	run.Planned = func(p harness.Plan, dir string) { _ = controller.sendEvent(podEvent{Plan: &p, Dir: dir}) }
	run.Progress = func(p runner.Progress) { _ = controller.sendEvent(podEvent{Progress: &p}) }
	run.Logger = slog.New(slog.NewJSONHandler(logForwarder{controller}, nil))

	var journal bytes.Buffer // sent at the end, so that clients never wait for the connection
	if job.Journal {
		run.Journal = &journal
	}

	res, err = launch.Run(ctx, run)
	for part := range slices.Chunk(journal.Bytes(), fileChunkBytesMax) {
		err = errors.Join(err, controller.Call("Home.Journal", part, new(bool)))
	}

	if res.Dir != "" {
		err = errors.Join(err, sendFolder(os.DirFS(res.Dir), func(part File) error {
			return controller.Call("Home.Store", part, new(bool))
		}))
	}
	return res, err
}

func (controller controllerClient) sendEvent(e podEvent) error {
	text, err := json.Marshal(e)
	if err != nil {
		return err
	}
	return controller.Call("Home.Tell", text, new(bool))
}

// logForwarder forwards the output of slog's JSON handler to [Serve]. Each write is one line.
type logForwarder struct{ controller controllerClient }

func (l logForwarder) Write(text []byte) (int, error) {
	var e podEvent
	if err := json.Unmarshal(text, &e.Log); err != nil {
		return 0, err
	}
	return len(text), l.controller.sendEvent(e)
}
