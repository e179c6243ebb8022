package remote

import (
	"errors"
	"io/fs"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/harness/suite"
)

// A Job is all that a pod needs to begin.
type Job struct {
	Knobs   []byte // JSON, since gob cannot describe them
	Dir     string // the working directory at home; the pod makes one of the same name
	Files   []File // by their absolute paths
	Journal bool   // home wants the lines of the history

	World      string
	Nodes      []harness.NodeID
	Layout     Layout
	Own        bool // the cluster also has clocks, disks and spare machines
	Shapes     []string
	DiskFaults []string
	Refused    map[string]string // why, by kind of fault
}

// A Layout says where the nodes are.
type Layout struct {
	Spares         []harness.NodeID
	Address, Admin map[harness.NodeID]string
}

// A File is a whole one on its way to the pod, or a part on its way home.
type File struct {
	Path   string
	Mode   fs.FileMode
	Offset int64
	Data   []byte
}

// A Call is one of a method of the cluster.
type Call struct {
	Method string
	Limit  time.Duration
	Node   harness.NodeID
	Fault  string
	Links  []harness.Link
	Shape  harness.Shape
	Skew   harness.Skew
	Disk   harness.DiskFault
}

// An Answer has what the method of a [Call] has returned.
type Answer struct {
	Yes     bool
	Count   uint64
	Counts  map[harness.Link]uint64
	Arrived map[harness.Link]bool
	Log     []byte
}

// An event is one thing that has happened in the pod. It travels as JSON, like a stored run.
type event struct {
	Note     string           `json:",omitempty"`
	Log      map[string]any   `json:",omitempty"`
	Plan     *harness.Plan    `json:",omitempty"`
	Dir      string           `json:",omitempty"` // with Plan
	Progress *runner.Progress `json:",omitempty"`
	Result   *harness.Result  `json:",omitempty"`
	Failure  *failure         `json:",omitempty"` // with Result
}

// sentinels are the errors that callers of a run test for.
var sentinels = []error{suite.ErrKnobs, runner.ErrRefused, runner.ErrStalled}

// A failure is the error of a run.
type failure struct {
	Text     string
	Sentinel int // its index, or -1
}

func failureOf(err error) *failure {
	if err == nil {
		return nil
	}
	is := func(sentinel error) bool { return errors.Is(err, sentinel) }
	return &failure{err.Error(), slices.IndexFunc(sentinels, is)}
}

func (f *failure) Error() string { return f.Text }

func (f *failure) Is(err error) bool {
	return f.Sentinel >= 0 && slices.Index(sentinels, err) == f.Sentinel
}
