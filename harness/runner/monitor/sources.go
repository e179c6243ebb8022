package monitor

import (
	"bytes"
	"context"
	"io"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
)

// Sources are what a cluster can tell about its nodes. All are optional.
type Sources struct {
	// Stamped writes a node's output, with a time in RFC 3339 and a space before each line.
	Stamped Fetch
	// Ahead returns how far the clock of those times and of Events is ahead of this machine's.
	Ahead func(ctx context.Context) time.Duration
	// Log writes a node's output without times, or its end. It is polled unless there is Stamped.
	Log Fetch
	// File writes a file of a node, or its end. The error for a missing one is [io/fs.ErrNotExist].
	File func(ctx context.Context, n harness.NodeID, path string, w io.Writer) error

	// Events reports exits and starts until ctx ends.
	Events func(ctx context.Context, report func(Event)) error
	// Process is polled for the exits and starts that Events does not report.
	Process func(ctx context.Context, n harness.NodeID) (Process, error)
	// SeesRestarts is set if these also show the restarts by a wrapper around the store.
	SeesRestarts bool
	// Children reports [crash.ChildrenWatched], then each [crash.ChildExit] until the node or ctx
	// ends. Their times are this machine's.
	Children func(ctx context.Context, n harness.NodeID, report func(Event)) error
	// Removals returns the containers that have been removed from outside the run. Their times are
	// those of Events. It may block for some seconds if there are any.
	Removals func(ctx context.Context) []Removal

	// Data writes a node's data directory as a tar archive. Only nodes of the run's own have it.
	Data Fetch
	// Threads makes a node dump its threads, and writes the dump. That may end the process, so only
	// nodes of the run's own have it.
	Threads Fetch

	Close func() // frees what the others have used
}

// A Fetch writes something of a node.
type Fetch func(ctx context.Context, n harness.NodeID, w io.Writer) error

// An Event is a change of a node's process.
type Event struct {
	Node   harness.NodeID
	Type   crash.Type
	Time   time.Time
	Status string // of an exit: "status 2"
	Name   string // of the process, for the exit of a child
}

// A Process is the present state of a node.
type Process struct {
	// IDs name its processes; none: it is down. It has restarted if none of the earlier ones is
	// left.
	IDs    []string
	Probed bool // see [crash.Incident]
	// Ended is the id of a process whose end is known, with its Status, and whether it was an OOM
	// kill.
	Ended, Status string
	OOM           bool
	Deleted       string // the id of the last process that has ended, or is ending, with its pod
}

// A SourceProvider cluster has sources of its own.
type SourceProvider interface {
	// Monitor returns the sources for one run. The cluster has been started.
	Monitor() Sources
}

// DumpThreads returns a dump of a node's threads, without secrets. It needs [Sources.Threads]. Call
// it after [Monitor.Finish], so that neither the dump nor the exit after it counts as a crash.
func (m *Monitor) DumpThreads(ctx context.Context, n harness.NodeID) (string, error) {
	var dump bytes.Buffer
	err := m.Threads(ctx, n, &dump)
	return m.secrets.Mask(dump.String()), err
}

// SourcesOf returns the sources of any cluster.
func SourcesOf(c harness.Cluster) (s Sources) {
	if m, ok := c.(SourceProvider); ok {
		return m.Monitor()
	}
	if l, ok := c.(harness.LogFetcher); ok {
		s.Log = l.Logs
	}

	if k, ok := c.(harness.Killer); ok {
		s.Process = func(ctx context.Context, n harness.NodeID) (p Process, err error) {
			alive, err := k.Alive(ctx, n)
			if alive {
				p.IDs = []string{"alive"}
			}
			return p, err
		}
	}
	return s
}

// StripTimestamps returns a writer that takes the output of [Sources.Stamped], and drops the times.
func StripTimestamps(w io.Writer) io.Writer { return &timestampStripper{to: w} }

type timestampStripper struct {
	to     io.Writer
	inText bool
}

func (s *timestampStripper) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		if !s.inText {
			_, rest, s.inText = bytes.Cut(rest, []byte(" "))
			continue
		}
		end := len(rest)
		if i := bytes.IndexByte(rest, '\n'); i >= 0 {
			end, s.inText = i+1, false
		}
		if _, err := s.to.Write(rest[:end]); err != nil {
			return 0, err
		}
		rest = rest[end:]
	}
	return len(p), nil
}
