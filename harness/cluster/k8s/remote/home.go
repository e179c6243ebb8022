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
	"cartwheel/harness/runner"
	"cartwheel/harness/suite"
	"cartwheel/internal/report"
)

// Serve drives a run on a started cluster; [Play] executes it at the other end of pod. Serve
// returns the result of [suite.Run] in the pod, and closes pod. When ctx ends, the run is
// interrupted, but still heals its faults and sends its results.
func Serve(ctx context.Context, pod io.ReadWriteCloser, c Cluster, k suite.Knobs, files []File,
	hooks suite.Hooks,
) (harness.Result, error) {
	defer func() { _ = pod.Close() }()
	connected, lost := context.WithCancelCause(context.WithoutCancel(ctx))
	defer lost(nil)
	h := &home{
		cluster: c, knobs: k, files: files, hooks: hooks,
		interrupted: ctx.Done(), lost: connected.Done(),
		do: func(q Call) (Answer, error) { return dispatch(connected, c, q) },
	}
	server := rpc.NewServer()
	if err := server.RegisterName("Home", h); err != nil {
		return harness.Result{}, err
	}
	server.ServeConn(watched{pod, lost})
	if h.last.Result == nil {
		return harness.Result{}, fmt.Errorf("lost the pod that runs the test: %w",
			context.Cause(connected))
	}
	res := *h.last.Result
	var err error
	if res.Dir = h.dir; h.dir != "" {
		runner.PointLatest(h.dir)
		err = report.WriteIndex(k.Results)
	}
	if h.last.Failure != nil {
		err = errors.Join(h.last.Failure, err)
	}
	return res, err
}

// watched reports a stream's read error, which net/rpc does not expose.
type watched struct {
	io.ReadWriteCloser
	ended func(error)
}

func (w watched) Read(p []byte) (int, error) {
	n, err := w.ReadWriteCloser.Read(p)
	if err != nil {
		w.ended(err)
	}
	return n, err
}

// home is the RPC service that the pod calls on the user's machine.
type home struct {
	cluster           Cluster
	knobs             suite.Knobs
	files             []File
	hooks             suite.Hooks
	do                func(Call) (Answer, error)
	interrupted, lost <-chan struct{}

	mu   sync.Mutex // guards the fields below, and serializes hooks
	dir  string     // the run's results directory
	last event      // the event that carried the result
}

func (h *home) Job(_ bool, j *Job) (err error) {
	*j = describe(h.cluster)
	j.Files, j.Journal = h.files, h.hooks.Journal != nil
	if j.Dir, err = os.Getwd(); err == nil {
		j.Knobs, err = json.Marshal(h.knobs)
	}
	return err
}

func (h *home) Layout(_ bool, l *Layout) error {
	*l = layoutOf(h.cluster)
	return nil
}

func (h *home) Do(q Call, a *Answer) (err error) {
	*a, err = h.do(q)
	return err
}

// Interrupted blocks until the run must end early.
func (h *home) Interrupted(bool, *bool) error {
	select {
	case <-h.interrupted:
	case <-h.lost:
	}
	return nil
}

func (h *home) Tell(text []byte, _ *bool) error {
	var e event
	if err := json.Unmarshal(text, &e); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case e.Plan != nil:
		if name := filepath.Base(e.Dir); h.knobs.Results != "" && filepath.IsLocal(name) {
			h.dir = filepath.Join(h.knobs.Results, name)
		}
		if h.hooks.Planned != nil {
			h.hooks.Planned(*e.Plan, h.dir)
		}
	case e.Result != nil:
		h.last = e
	case e.Progress != nil && h.hooks.Progress != nil:
		h.hooks.Progress(*e.Progress)
	case e.Note != "" && h.hooks.Note != nil:
		h.hooks.Note(e.Note)
	case e.Log != nil && h.hooks.Logger != nil:
		relog(h.hooks.Logger, e.Log)
	}
	return nil
}

// relog logs a line of slog's JSON handler again.
func relog(to *slog.Logger, line map[string]any) {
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
func (h *home) Journal(lines []byte, _ *bool) error {
	if h.hooks.Journal == nil {
		return nil
	}
	_, err := h.hooks.Journal.Write(lines)
	return err
}

// Store writes one part of a result file.
func (h *home) Store(part File, _ *bool) error {
	h.mu.Lock()
	dir := h.dir
	h.mu.Unlock()
	if dir == "" || !filepath.IsLocal(part.Path) {
		return fmt.Errorf("%q is not in the folder of a run", part.Path)
	}
	part.Path, part.Mode = filepath.Join(dir, part.Path), 0o644
	return part.write()
}
