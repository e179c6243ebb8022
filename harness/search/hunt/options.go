package hunt

import (
	"time"

	"cartwheel/harness/launch"
)

// Options are what the user has chosen for a hunt.
type Options struct {
	// Job is the base of every run. The hunt chooses what the test of the job leaves unset.
	Job       launch.Job
	Workloads []string // "all" stands for those that the store supports
	PlainKeys bool     // the user has switched --unusual-keys off, so no run draws it

	// These fields become those of the result.Plan.
	First    uint64
	Seeds    int
	Parts    int
	Shrink   int
	Budget   time.Duration
	FailFast bool

	Part      int  // the number of the part to run
	Workers   int  // clusters at a time; default: as many as the machine has room for
	UnknownOK bool // unknown runs do not make the verdict unknown

	Results   string
	Folder    string // default: in Results, named after the plan and the build
	KnownFile string // see failure.ReadKnown
	StateFile string // optional
	Baseline  string // optional: [LastGood], or see baseline.Prepare
	// NamedLastGood is a Git revision that replaces the last good commit of the state; optional.
	NamedLastGood string

	// Overtime is how long after the budget the replays of a possible regression may go on.
	Overtime time.Duration
	// Deadline is the time after which RunPart has returned, unless its clean-up hangs. It is 0 for
	// none, and otherwise at least [DeadlineMin].
	Deadline time.Duration

	Progressf func(format string, args ...any)
	// OnLogOpened is called once Folder has a part that can be merged; optional.
	OnLogOpened func()
}
