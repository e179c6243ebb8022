package remote

import (
	"errors"
	"io/fs"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/runner"
	"cartwheel/harness/runner/monitor"
)

// A Job holds everything that the pod needs to start a run.
type Job struct {
	Test    []byte // as in test.json, but with the values of its secrets
	Results string // see launch.Env
	Program string // likewise
	Dir     string // the user's working directory, which the pod recreates
	Files   []File // by their absolute paths
	Journal bool   // send the lines of the history back

	Backend            string
	Nodes              []harness.NodeID
	Layout             Layout
	RunsReferenceStore bool // the cluster implements [ReferenceCluster]
	Shapes             []string
	DiskFaults         []string
	Refused            map[string]string // why a kind of fault is unsupported
}

// A Layout says where the nodes are.
type Layout struct {
	Spares         []harness.NodeID
	Address, Admin map[harness.NodeID]string
}

// A File is either a whole input file for the pod, or one part of a result file from it.
type File struct {
	Path   string
	Mode   fs.FileMode
	Offset int64
	Data   []byte
}

// A Call is a request to call a method of the cluster.
type Call struct {
	Method string
	Limit  time.Duration
	Node   harness.NodeID
	Fault  string
	Path   string
	Links  []harness.Link
	Shape  harness.Shape
	Skew   harness.Skew
	Disk   harness.DiskFault
}

// An Answer holds the return values of a [Call].
type Answer struct {
	Yes     bool
	Count   uint64
	Counts  map[harness.Link]uint64
	Arrived map[harness.Link]bool
	Log     []byte
	Process monitor.Process
}

// A podEvent is a notification from the pod. It is encoded as JSON, like a stored run.
type podEvent struct {
	Note     string           `json:",omitempty"`
	Log      map[string]any   `json:",omitempty"`
	Plan     *harness.Plan    `json:",omitempty"`
	Dir      string           `json:",omitempty"` // with Plan
	Progress *runner.Progress `json:",omitempty"`
	Result   *harness.Result  `json:",omitempty"`
	Failure  *runError        `json:",omitempty"` // with Result
}

// sentinelErrors are the errors that callers of a run test for.
var sentinelErrors = []error{engine.ErrInvalid, runner.ErrRefused, runner.ErrStalled}

// A runError is the error of a run.
type runError struct {
	Text     string
	Sentinel int // index in sentinels, or -1
}

func newRunError(err error) *runError {
	if err == nil {
		return nil
	}
	matches := func(sentinel error) bool { return errors.Is(err, sentinel) }
	return &runError{err.Error(), slices.IndexFunc(sentinelErrors, matches)}
}

func (e *runError) Error() string { return e.Text }

func (e *runError) Is(err error) bool {
	return e.Sentinel >= 0 && slices.Index(sentinelErrors, err) == e.Sentinel
}
