package exits

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"cartwheel/internal/ctxtime"
	"cartwheel/nemesis/inject/procfs"
	"cartwheel/nemesis/inject/requests"
)

// A server that ends with the container loses the records that it has not read, so it polls often.
const pollIntervalInside, pollIntervalOutside = 20 * time.Millisecond, 100 * time.Millisecond

// Serve watches the container of each [Request] on in, one after another, and writes a [Report] on
// out for what happens. It returns when in is closed or ctx ends. account is a command that passes
// a further argument to [EnableAccounting].
func Serve(ctx context.Context, account []string, in io.Reader, out io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	for all, reports := requests.DecodeJSONStream[Request](ctx, in, cancel), json.NewEncoder(out); ; {
		select {
		case q := <-all:
			end := Report{Kind: Ended}
			if err := watchContainer(ctx, q, account, reports); err != nil {
				end.Error = err.Error()
			}
			if err := reports.Encode(end); err != nil {
				return err
			}
		case <-ctx.Done():
			return nil
		}
	}
}

// A watch follows the accounting records of one PID namespace.
type watch struct {
	init    int // the container's first process, in our namespace
	file    *os.File
	pending []record // read, but not yet reported
}

func watchContainer(ctx context.Context, q Request, account []string, reports *json.Encoder) (err error) {
	w, pollInterval := watch{init: 1}, pollIntervalInside
	if q.Container != "" {
		pollInterval = pollIntervalOutside
		if w.init = procfs.FindContainerInit(procfs.ListIDs("/proc"), q.Container); w.init == 0 {
			return errors.New("the node has no process")
		}
	}

	if w.file, err = os.CreateTemp("", "exits"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, w.file.Close(), os.Remove(w.file.Name())) }()

	// Accounting stays on after the process that has turned it on, and begins with its record.
	if err := runInPIDNamespaceOf(w.init, append(slices.Clip(account), w.file.Name())); err != nil {
		return err
	}
	if w.pending, err = w.readRecords(); err != nil {
		return err
	} else if len(w.pending) == 0 {
		return errors.New("process accounting writes no records")
	}

	for err = reports.Encode(Report{Kind: Watching}); err == nil && ctxtime.Sleep(ctx, pollInterval); {
		var ended bool
		if ended, err = w.reportFailures(reports); ended {
			break
		}
	}
	return err
}

// reportFailures reports the processes that have failed since the last call, and whether the
// container has exited.
func (w *watch) reportFailures(reports *json.Encoder) (ended bool, err error) {
	fresh, err := w.readRecords()
	due := append(w.pending, fresh...)
	w.pending, ended = nil, slices.ContainsFunc(due, func(r record) bool { return r.pid == 1 })
	if err != nil || !slices.ContainsFunc(due, record.isFailureOfChild) {
		return ended, err
	}

	// A process gets its record before it leaves /proc, so this order misses no ancestor.
	running, exiting := w.runningDescendants(), ended || procfs.IsExiting(w.init)
	if w.pending, err = w.readRecords(); err != nil {
		return ended, err
	}

	exited := slices.Concat(due, w.pending)
	for _, r := range due {
		killedWithInit := exiting && r.failure == "SIGKILL" // see pid_namespaces(7)
		if r.failure != "" && !killedWithInit && r.descendsFromInit(exited, running) {
			err = errors.Join(err, reports.Encode(Report{Kind: Failed, Name: r.name, Status: r.failure}))
		}
	}
	return ended, err
}

// readRecords reads the new records. The kernel appends each with one write.
func (w *watch) readRecords() ([]record, error) {
	data, err := io.ReadAll(w.file)
	if err != nil {
		return nil, fmt.Errorf("read the accounting records: %w", err)
	}
	return decodeRecords(data)
}

// runningDescendants lists the processes below the first one, by their ids in its namespace.
func (w *watch) runningDescendants() (pids []int) {
	idsOf := func(pid int) []string { return strings.Fields(procfs.StatusField(pid, "NSpid")) }
	depth := len(idsOf(w.init))
	for _, pid := range procfs.RootsAndDescendants([]int{w.init}) {
		if ids := idsOf(pid); depth > 0 && len(ids) >= depth {
			inner, _ := strconv.Atoi(ids[depth-1]) // the kernel prints numbers
			pids = append(pids, inner)
		}
	}
	return pids
}
