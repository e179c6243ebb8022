package monitor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/internal/ctxtime"
	"cartwheel/internal/secret"
)

// Options say what a run observes and keeps.
type Options struct {
	Rules    crash.Rules
	KeepData int64 // bytes of each node's data that a failed run keeps, compressed
	// Usual has the errors that other runs on the same store have seen without faults; optional.
	Usual *crash.UsualErrors
}

const (
	pollEvery = time.Second
	// After a poll comes a pause at least so many times as long: the load needs the processors.
	pollPauseFactor = 5
	pollLimit       = 20 * time.Second
	eventsMax       = 5000 // that are kept; a crash loop is obvious long before
)

// A Monitor observes a cluster from Start until Finish.
type Monitor struct {
	Sources
	// Times, if set before Finish, lets it find the errors that do not stop.
	Times *crash.FaultTimes

	rules       crash.Rules
	secrets     secret.Set
	began       time.Time
	continued   bool // see [StartPoint]
	clockOffset time.Duration
	nodes       []harness.NodeID
	spoolDir    string // a temporary folder
	stop        func()
	polling     sync.WaitGroup
	polledLogs  map[harness.NodeID][]*polledLog
	watches     map[harness.NodeID]*processWatch

	mu        sync.Mutex // guards what follows, never a wait
	events    []Event
	eventsErr error // why Events has ended early

	childEvents    []Event
	childWatchErrs sync.Map // by node: the error of followChildren
}

// StartPoint says from when on logs and exits count.
type StartPoint struct {
	time.Time
	Continued bool // an earlier monitor has read what the nodes' log files hold
}

// Start begins to observe a cluster that has been started. Only what is logged since then counts.
// The secrets are masked in all that it saves or quotes. It returns nil if the cluster has
// nothing to observe.
func Start(
	ctx context.Context, c harness.Cluster, rules crash.Rules, since StartPoint, secrets secret.Set,
) (*Monitor, error) {
	m := &Monitor{
		Sources:    SourcesOf(c),
		rules:      rules,
		secrets:    secrets,
		began:      since.Time,
		nodes:      c.Nodes(),
		continued:  since.Continued,
		polledLogs: map[harness.NodeID][]*polledLog{},
		watches:    map[harness.NodeID]*processWatch{},
	}
	if m.Stamped == nil && m.Log == nil && m.Process == nil && len(rules.Logs) == 0 {
		return nil, nil
	}

	var err error
	if m.spoolDir, err = os.MkdirTemp("", "cartwheel-logs-"); err != nil {
		return nil, fmt.Errorf("monitor the nodes: %w", err)
	}
	if m.Ahead != nil {
		m.clockOffset = m.Ahead(ctx)
	}

	// A poll that was cut short could leave a shell without its connection, so they run to their
	// end.
	calls := context.WithoutCancel(ctx)
	caller := ctx
	ctx, m.stop = context.WithCancel(calls)
	if m.Events != nil {
		m.polling.Go(func() { m.followEvents(ctx) })
	}

	var first sync.WaitGroup
	for _, n := range m.nodes {
		if m.Children != nil {
			first.Add(1)
			m.polling.Go(func() {
				m.childWatchErrs.Store(n, m.followChildren(ctx, n, sync.OnceFunc(first.Done)))
			})
		}
		for _, poll := range m.pollFuncs(n) {
			first.Add(1)
			m.polling.Go(func() { pollRepeatedly(ctx, calls, poll, sync.OnceFunc(first.Done)) })
		}
	}

	awaitPolls(caller, &first)
	return m, nil
}

// awaitPolls waits for polls, and returns false if ctx ends first. The polls then go on by
// themselves, each for at most [pollLimit].
func awaitPolls(ctx context.Context, polls *sync.WaitGroup) bool {
	done := make(chan struct{})
	var waiting sync.WaitGroup // it ends with the polls
	waiting.Go(func() {
		polls.Wait()
		close(done)
	})
	select {
	case <-done:
		return true
	case <-ctx.Done():
		return false
	}
}

// pollFuncs returns what has to be polled of a node.
func (m *Monitor) pollFuncs(n harness.NodeID) (polls []func(context.Context)) {
	add := func(name, what string, fetch Fetch) {
		l := &polledLog{
			name:        name,
			description: what,
			node:        n,
			fetch:       fetch,
			since:       m.began,
			fresh:       m.Data != nil && !m.continued,
			spoolPath:   fmt.Sprintf("%s/%d-%d", m.spoolDir, slices.Index(m.nodes, n), len(m.polledLogs[n])),
		}
		m.polledLogs[n], polls = append(m.polledLogs[n], l), append(polls, l.poll)
	}
	if m.Stamped == nil && m.Log != nil {
		add(logName(n, ""), "its log", m.Log)
	}

	for _, path := range m.rules.Logs {
		add(logName(n, path), path, func(ctx context.Context, n harness.NodeID, w io.Writer) error {
			if m.File == nil {
				return errors.New("the harness cannot read files of these nodes")
			}
			return m.File(ctx, n, path, w)
		})
	}

	if m.Process != nil {
		m.watches[n] = &processWatch{node: n, inspect: m.Process}
		polls = append(polls, m.watches[n].poll)
	}
	return polls
}

// pollRepeatedly polls until ctx ends, and once more. It calls done after each poll.
func pollRepeatedly(ctx, calls context.Context, poll func(context.Context), done func()) {
	for last := false; !last; {
		last = ctx.Err() != nil
		began := time.Now()
		call, cancel := context.WithTimeout(calls, pollLimit)
		poll(call)
		cancel()
		done()
		ctxtime.Sleep(ctx, min(max(pollEvery, pollPauseFactor*time.Since(began)), pollLimit))
	}
}

func (m *Monitor) followEvents(ctx context.Context) {
	err := m.Events(ctx, func(e Event) {
		m.mu.Lock()
		defer m.mu.Unlock()
		if len(m.events) < eventsMax {
			m.events = append(m.events, e)
		}
	})
	if ctx.Err() == nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.eventsErr = err
	}
}

// Finish ends the observation, and returns the lines for the history, without indices and times.
// It writes the logs into the folder dir, unless that is empty. epoch is the zero of the run's
// clock. spares are machines that may have been added. If ctx ends, Finish returns what it has
// read by then, which may be nothing.
func (m *Monitor) Finish(ctx context.Context, dir string, epoch time.Time, spares []harness.NodeID) []harness.Op {
	m.stop()
	defer func() {
		if m.Close != nil {
			m.Close()
		}
		_ = os.RemoveAll(m.spoolDir) // the system removes temporary files, too
	}()

	if !awaitPolls(ctx, &m.polling) {
		return nil
	}

	nodes := slices.Concat(m.nodes, spares)
	scans := make([]*nodeScan, len(nodes))
	var finishing sync.WaitGroup
	for i, n := range nodes {
		finishing.Go(func() { scans[i] = m.finishNode(ctx, n, dir, epoch) })
	}
	finishing.Wait()

	var lines []harness.Op
	for i, scan := range scans {
		lines = append(lines, scan.historyLines(nodes[i])...)
	}
	return lines
}

// A nodeScan is what has been found of one node.
type nodeScan struct {
	crash.NodeObservation
	incidents []crash.Incident
	scanners  []*crash.Scanner // one for each log
}

// historyLines returns no lines for a nil scan, which is that of a machine that was never added.
func (scan *nodeScan) historyLines(n harness.NodeID) []harness.Op {
	if scan == nil {
		return nil
	}
	for _, s := range scan.scanners {
		scan.Recurring = append(scan.Recurring, s.RecurringErrors()...)
	}
	return crash.HistoryLines(n, scan.NodeObservation, scan.incidents)
}

func (m *Monitor) finishNode(ctx context.Context, n harness.NodeID, dir string, epoch time.Time) *nodeScan {
	w := &nodeScan{Processes: m.Events != nil || m.Process != nil}
	addProblem := func(what string, err error) {
		if err != nil {
			w.Problems = append(w.Problems, m.secrets.Mask(fmt.Sprintf("%s: %v", what, err)))
		}
	}

	exits, others := m.exitsAndOtherIncidents(n, epoch)
	addProblem("its process was not watched to the end", m.eventsErr)
	if p := m.watches[n]; p != nil && p.lastPoll.IsZero() && m.Events == nil {
		addProblem("its process was not seen", p.err)
	}
	if err, _ := m.childWatchErrs.Load(n); err != nil {
		addProblem("the processes below its first one were not watched", err.(error))
	}

	read := func(name string, stamps timestampParser, fetch func(io.Writer) error) error {
		s := m.rules.Scanner(name, exits, m.SeesRestarts)
		s.Mask, w.scanners = m.secrets.Mask, append(w.scanners, s)
		if t := m.Times; t != nil && !t.HasRemoved(n) {
			s.Times = t
		}
		saved := &savedLog{dir: dir, name: name, limit: headAndTailBytesMax}
		lines, err := m.scanAndSaveLog(ctx, saved, stamps, epoch, s, fetch)
		// A log that went with its container may have announced an exit.
		if err != nil && (ctx.Err() != nil || len(m.rules.Exits) > 0) {
			s.CutShort()
		}
		s.Renumber = saved.lineInFile
		w.Lines, others = w.Lines+lines, append(others, s.Finish()...)
		if saved.dropped > 0 {
			w.Warnings = append(w.Warnings, fmt.Sprintf("%s flooded its log with %d MiB, so logs/%s "+
				"has only the first and the last %d MiB", n, saved.size>>20, name, headAndTailBytesMax>>20))
		}
		w.AddEvents(s)
		return err
	}
	if m.Stamped != nil {
		err := read(logName(n, ""), engineTimestampParser(m.clockOffset), func(to io.Writer) error {
			return m.Stamped(ctx, n, to)
		})
		if err != nil && !slices.Contains(m.nodes, n) {
			return nil
		}
		addProblem("its log was not read", err)
	}

	for _, l := range m.polledLogs[n] {
		err := l.err
		if l.wasRead {
			if errors.Is(err, fs.ErrNotExist) {
				err = nil // it went with the node's disk
			}
			err = cmp.Or(read(l.name, parsePolledTimestamp, l.copySpoolTo), err)
		}
		addProblem(l.description+" was not read", err)
	}
	w.incidents = append(exits, others...)
	return w
}

// exitsAndOtherIncidents returns the exits of a node in the order of time, and its other incidents.
func (m *Monitor) exitsAndOtherIncidents(n harness.NodeID, epoch time.Time) (exits, others []crash.Incident) {
	var all []crash.Incident
	for _, e := range slices.Concat(m.events, m.childEvents) {
		at := e.Time.Add(-m.clockOffset)
		if e.Node != n || at.Before(m.began) {
			continue
		}
		in := crash.Incident{Type: e.Type, At: at.Sub(epoch), Status: e.Status}
		if e.Type == crash.ChildExit {
			message := e.Name + " ended with " + e.Status
			if m.rules.Ignores(message) {
				continue
			}
			in.Message = m.secrets.Mask(message)
		}
		all = append(all, in)
	}

	if p := m.watches[n]; p != nil {
		for _, c := range p.changes {
			c.At = c.time.Sub(epoch)
			all = append(all, c.Incident)
		}
	}

	slices.SortStableFunc(all, func(a, b crash.Incident) int { return cmp.Compare(a.At, b.At) })
	for _, in := range all {
		if in.Type == crash.Exit || in.Type == crash.ChildExit {
			exits = append(exits, in)
		} else {
			others = append(others, in)
		}
	}
	return exits, others
}
