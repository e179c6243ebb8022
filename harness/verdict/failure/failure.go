package failure

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/cause"
)

const unrecovered = "unrecovered"

// A Failure stands for all instances of a run that have the same name. The embedded instance is the
// best example of that name, but its Size and Harm are those of the largest instance.
type Failure struct {
	Instance
	Name  string // for a known failure, the first name of its entry
	Known bool
	// Unsure is set if a kind of fault that the name does not mention may be the cause.
	Unsure bool
	// ConsequenceOf is the name of a more basic failure of the run that probably explains this one.
	// It only groups failures for the reader: a consequence of a known failure can still be new.
	ConsequenceOf string

	others []Instance
}

// Instances returns all instances of the failure, beginning with its example.
func (f Failure) Instances() []Instance { return append([]Instance{f.Instance}, f.others...) }

// Caveat explains in a sentence why the failure's example may have another cause than the fault
// that the name mentions, or returns "".
func (f Failure) Caveat() string {
	for _, kind := range Parse(f.Name).Kinds {
		injected := func(fault harness.Fault) bool {
			return FaultKind(fault) == kind && fault.Name != harness.OwnCrash
		}
		endsWithRestart := func(fault harness.Fault) bool {
			return FaultKind(fault) == kind && fault.Disk != nil && fault.Disk.Fails() && !fault.Disk.Stays
		}

		switch {
		case IsDegradation(f.Name):
		case !f.Is(f.Name): // the example matched a further name of a known entry, not f.Name
		case !slices.Contains(FaultKinds(f.faults), kind):
			return "The " + kind + " fault was injected in an earlier run on the same nodes."
		case !slices.ContainsFunc(f.faults, injected):
			return "No kill was injected: a node crashed by itself and was restarted."
		case f.Anomaly.Cause == cause.ClockSkew && !f.namesClockFault():
			return "This example points to clock skew, and not to the " + kind + " fault."
		case slices.ContainsFunc(f.faults, endsWithRestart):
			return "The " + kind + " fault ended with a restart of its nodes, which alone may be the cause."
		case len(f.Ops) > 0 && !slices.Contains(FaultKinds(f.faultsThat(f.isPartOfExample)), kind):
			return "No " + kind + " fault was active at the time of this example."
		}
	}
	return ""
}

func (f Failure) namesClockFault() bool {
	return slices.ContainsFunc(f.faults, func(fault harness.Fault) bool {
		return fault.Does(harness.SkewsClocks) && slices.Contains(Parse(f.Name).Kinds, FaultKind(fault))
	})
}

// ClosestFault returns the ID of the fault that has most likely caused the failure's example: the
// last fault of the named kind before a wrong read, or the first after a lost write. It may be "".
func (f Failure) ClosestFault() string {
	faults := slices.Clone(f.faults)
	if cause.IsImmediateViolation(f.Kind) {
		slices.Reverse(faults)
	}

	for _, candidates := range [][]string{f.Faults, f.Near} {
		for _, fault := range faults {
			if slices.Contains(candidates, fault.ID) && slices.Contains(Parse(f.Name).Kinds, FaultKind(fault)) {
				return fault.ID
			}
		}
	}
	return ""
}

// merge adds a failure that has the same name and one instance, and keeps the better example.
func (f *Failure) merge(other Failure) {
	if other.exampleScore() > f.exampleScore() {
		f.Instance, other.Instance = other.Instance, f.Instance
	}
	f.others = append(f.others, other.Instance)
	if other.Size > f.Size {
		f.Size, f.Harm = other.Size, other.Harm
	}
	f.Unsure = f.Unsure && other.Unsure
}

// exampleScore rates how well the failure's example agrees with its name. Higher is better.
func (f Failure) exampleScore() int {
	switch {
	case !f.isExampleOf(f.Name):
		return 0
	case f.Caveat() != "", len(Parse(f.Name).Kinds) == 0 && len(f.suspectedFaultKinds()) > 0:
		return 1
	case f.Anomaly.Cause == cause.OtherKey: // it also says where the value came from
		return 3
	}
	return 2
}
