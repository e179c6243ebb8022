package remote

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/rpc"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"cartwheel/harness"
	"cartwheel/harness/launch"
	"cartwheel/harness/report"
	"cartwheel/harness/runner"
)

// Serve drives a run on a started cluster; [RunInPod] executes it at the other end of pod. Serve
// returns the result of [launch.Run] in the pod, and closes pod. When ctx ends, the run is
// interrupted, but still heals its faults and sends its results.
func Serve(
	ctx context.Context, pod io.ReadWriteCloser, c Cluster, j launch.Job, files []File,
) (harness.Result, error) {
	defer func() { _ = pod.Close() }()
	connected, lost := context.WithCancelCause(context.WithoutCancel(ctx))
	defer lost(nil)

	s := &controllerService{
		cluster:     c,
		job:         j,
		files:       files,
		interrupted: ctx.Done(),
		lost:        connected.Done(),
		do:          func(q Call) (Answer, error) { return dispatchCall(connected, c, q) },
	}

	server := rpc.NewServer()
	if err := server.RegisterName("Home", s); err != nil {
		return harness.Result{}, err
	}

	server.ServeConn(errorReportingStream{pod, lost})
	if s.resultEvent.Result == nil {
		return harness.Result{}, fmt.Errorf("lost the pod that runs the test: %w", context.Cause(connected))
	}

	res := *s.resultEvent.Result
	var err error
	if res.Dir = s.dir; s.dir != "" {
		runner.PointLatest(s.dir)
		err = report.WriteRunList(j.Results)
	}
	if s.resultEvent.Failure != nil {
		err = errors.Join(s.resultEvent.Failure, err)
	}
	return res, err
}

// errorReportingStream reports a stream's read error, which net/rpc does not expose.
type errorReportingStream struct {
	io.ReadWriteCloser
	onError func(error)
}

func (s errorReportingStream) Read(p []byte) (int, error) {
	n, err := s.ReadWriteCloser.Read(p)
	if err != nil {
		s.onError(err)
	}
	return n, err
}

// controllerService is the RPC service that the pod calls on the user's machine.
type controllerService struct {
	cluster           Cluster
	job               launch.Job
	files             []File
	do                func(Call) (Answer, error)
	interrupted, lost <-chan struct{}

	mu          sync.Mutex // guards the fields below, and serializes hooks
	dir         string     // the run's results directory
	resultEvent podEvent   // the event that carried the result
}

func (s *controllerService) Job(_ bool, j *Job) (err error) {
	*j = jobWithClusterInfo(s.cluster)
	j.Files, j.Journal = s.files, s.job.Journal != nil
	j.Results, j.Program = s.job.Results, s.job.Program
	if j.Dir, err = os.Getwd(); err == nil {
		j.Test, err = json.Marshal(s.job.Test)
	}
	return err
}

func (s *controllerService) Layout(_ bool, l *Layout) error {
	*l = clusterLayout(s.cluster)
	return nil
}

func (s *controllerService) Do(q Call, a *Answer) (err error) {
	*a, err = s.do(q)
	return err
}

// Interrupted blocks until the run must end early.
func (s *controllerService) Interrupted(bool, *bool) error {
	select {
	case <-s.interrupted:
	case <-s.lost:
	}
	return nil
}

func (s *controllerService) Tell(text []byte, _ *bool) error {
	var e podEvent
	if err := json.Unmarshal(text, &e); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()

	switch {
	case e.Plan != nil:
		if name := filepath.Base(e.Dir); s.job.Results != "" && filepath.IsLocal(name) {
			s.dir = filepath.Join(s.job.Results, name)
		}
		if s.job.Planned != nil {
			s.job.Planned(*e.Plan, s.dir)
		}
	case e.Result != nil:
		s.resultEvent = e
	case e.Progress != nil && s.job.Progress != nil:
		s.job.Progress(*e.Progress)
	case e.Note != "" && s.job.Note != nil:
		s.job.Note(e.Note)
	case e.Log != nil && s.job.Logger != nil:
		forwardLogLine(s.job.Logger, e.Log)
	}
	return nil
}

// forwardLogLine logs a line of slog's JSON handler again.
func forwardLogLine(to *slog.Logger, line map[string]any) {
	var level slog.Level
	_ = level.UnmarshalText(fmt.Append(nil, line[slog.LevelKey])) // otherwise it is Info
	var args []any
	for _, key := range slices.Sorted(maps.Keys(line)) {
		if key != slog.LevelKey && key != slog.MessageKey && key != slog.TimeKey {
			args = append(args, key, line[key])
		}
	}
	to.Log(context.Background(), level, fmt.Sprint(line[slog.MessageKey]), args...)
}

// Journal receives lines of the history.
func (s *controllerService) Journal(lines []byte, _ *bool) error {
	if s.job.Journal == nil {
		return nil
	}
	_, err := s.job.Journal.Write(lines)
	return err
}

// Store writes one part of a result file.
func (s *controllerService) Store(part File, _ *bool) error {
	s.mu.Lock()
	dir := s.dir
	s.mu.Unlock()
	if dir == "" || !filepath.IsLocal(part.Path) {
		return fmt.Errorf("%q is not in the folder of a run", part.Path)
	}
	part.Path, part.Mode = filepath.Join(dir, part.Path), 0o644
	return part.write()
}
