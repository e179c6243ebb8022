package remote

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"cartwheel/harness"
	"cartwheel/harness/runner/monitor"
)

// Monitor returns the sources of the cluster at home.
func (p *clusterProxy) Monitor() monitor.Sources {
	fetch := func(ctx context.Context, q Call, w io.Writer) error {
		a, err := p.call(ctx, q)
		switch {
		case err != nil:
			return err
		case a.Yes:
			return fs.ErrNotExist
		}
		_, err = w.Write(a.Log)
		return err
	}

	method := func(name string) monitor.Fetch {
		return func(ctx context.Context, n harness.NodeID, w io.Writer) error {
			return fetch(ctx, Call{Method: name, Node: n}, w)
		}
	}

	s := monitor.Sources{
		Stamped:      method("Stamped"),
		SeesRestarts: p.job.RunsReferenceStore,
		File: func(ctx context.Context, n harness.NodeID, path string, w io.Writer) error {
			return fetch(ctx, Call{Method: "File", Node: n, Path: path}, w)
		},
		Process: func(ctx context.Context, n harness.NodeID) (monitor.Process, error) {
			a, err := p.call(ctx, Call{Method: "Process", Node: n})
			return a.Process, err
		},
	}
	if p.job.RunsReferenceStore {
		s.Data = method("Data")
	}
	return s
}

// answerBytesMax is how many bytes of a log or an archive one answer may have.
const answerBytesMax = 256 << 20

// handleMonitorCall answers the calls of [clusterProxy.Monitor]. Yes says that a file does not
// exist.
func handleMonitorCall(ctx context.Context, c Cluster, q Call) (a Answer, err error) {
	s, out := monitor.SourcesOf(c), new(limitedBuffer)
	switch {
	case q.Method == "Process" && s.Process != nil:
		a.Process, err = s.Process(ctx, q.Node)
	case q.Method == "Stamped" && s.Stamped != nil:
		err = s.Stamped(ctx, q.Node, out)
	case q.Method == "Data" && s.Data != nil:
		err = s.Data(ctx, q.Node, out)
	case q.Method == "File" && s.File != nil:
		if err = s.File(ctx, q.Node, q.Path, out); errors.Is(err, fs.ErrNotExist) {
			a.Yes, err = true, nil
		}
	default:
		err = fmt.Errorf("the cluster has no method %s", q.Method)
	}

	a.Log = out.kept.Bytes()
	return a, err
}

type limitedBuffer struct{ kept bytes.Buffer }

func (l *limitedBuffer) Write(p []byte) (int, error) {
	if l.kept.Len()+len(p) > answerBytesMax {
		return 0, fmt.Errorf("it is larger than %d MiB", answerBytesMax>>20)
	}
	return l.kept.Write(p)
}
