package harness

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// AnyPoint leaves the choice of the Call or the Function of a [Point] to the cluster.
const AnyPoint = "*"

// The classes of system calls on data files.
const (
	CallWrite    = "write"
	CallSync     = "sync"
	CallRename   = "rename"
	CallTruncate = "truncate"
	CallUnlink   = "unlink"
	CallCreate   = "create"
)

var callVerbs = map[string]string{
	CallWrite: "writing", CallSync: "syncing", CallRename: "renaming",
	CallTruncate: "truncating", CallUnlink: "removing", CallCreate: "creating",
}

// A Point is the place in a store's execution at which a fault holds one thread: a system call on
// its data files, or the entry of a function.
type Point struct {
	Call string `json:"call,omitempty"` // a Call constant, or [AnyPoint]
	// File is a path in the data directory, with a * for each part that has a digit or looks
	// random: "wal/*.log".
	File  string `json:"file,omitempty"`
	After bool   `json:"after,omitempty"` // the call has succeeded; otherwise it has not begun

	// Function is a name in the symbols of the store's program, or [AnyPoint]. For a program
	// without symbols it stays [AnyPoint], and means a random system call.
	Function string `json:"function,omitempty"`

	Starting bool          `json:"starting,omitempty"` // the node is restarted to reach the point
	Hold     time.Duration `json:"hold,omitempty"`     // how long other threads run before a crash
	Seed     uint32        `json:"seed,omitempty"`     // for the choice of [AnyPoint]
}

// String names the place: "before renaming snapshot.tmp". Equal places have equal names.
func (p Point) String() string {
	var s string
	switch {
	case p.Function == AnyPoint:
		s = "at a random instant"
	case p.Function != "":
		s = "on entering " + p.Function
	case p.Call == AnyPoint:
		s = "at a call on a data file"
	case p.After:
		s = "after " + callVerbs[p.Call] + " " + p.File
	default:
		s = "before " + callVerbs[p.Call] + " " + p.File
	}

	if p.Starting {
		s += " at start-up"
	}
	return s
}

// crashHoldMax limits [Point.Hold], because other faults wait for a crash.
const crashHoldMax = 10 * time.Second

// Valid returns an error if no store could reach the point.
func (p Point) Valid() error {
	switch {
	case (p.Call == "") == (p.Function == ""):
		return errors.New(`a point needs either a "call" or a "function"`)
	case p.Hold < 0 || p.Hold > crashHoldMax:
		return fmt.Errorf("hold %v: want 0 to %v, in nanoseconds", p.Hold, crashHoldMax)
	case p.Function != "" && p.Starting:
		return errors.New(`only a "call" can be "starting"`)
	case slices.Contains([]string{"", AnyPoint}, p.Call):
		return nil
	case callVerbs[p.Call] == "":
		return fmt.Errorf("call %q: want write, sync, rename, truncate, unlink, create or *", p.Call)
	case p.File == "":
		return errors.New(`a "call" needs a "file"`)
	}
	return nil
}

// A ThreadHolder is a cluster that can hold one thread of a node while its other threads run.
type ThreadHolder interface {
	// ArmPoint makes the node hold the first thread that reaches the point. It replaces an earlier
	// aim. For a point with Starting set, the node must be dead, and is watched from its next
	// start.
	ArmPoint(ctx context.Context, n NodeID, p Point) error
	// PointStatus returns what has happened since Aim.
	PointStatus(ctx context.Context, n NodeID) (PointStatus, error)
	// Release ends the aim, and resumes a thread that is held.
	Release(ctx context.Context, n NodeID) error
}

// A PointStatus is what a [ThreadHolder] has observed.
type PointStatus struct {
	Reached *Point `json:"reached,omitempty"` // nil until a thread has reached the point
	Held    bool   `json:"held,omitempty"`    // that thread is still held
	// Previous names the node's last call on a data file before the point, if it was observed.
	Previous string `json:"previous,omitempty"`
	// Passed names the points at system calls that the node has come to.
	Passed []string `json:"passed,omitempty"`
	// Arrivals counts how often the node has come to any of those points.
	Arrivals int `json:"arrivals,omitempty"`
	// MissingFunction is the demangled name of the point's function, if the program lacks it.
	MissingFunction string `json:"missing_function,omitempty"`
}
