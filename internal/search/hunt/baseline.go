package hunt

// A Baseline is the older build with which a hunt compares its failures.
type Baseline struct {
	Name   string `json:"name"`             // for people, such as "commit 1a2b3c4"
	Commit string `json:"commit,omitempty"` // if it is a Git revision
	// The build under test is the same as the baseline, so nothing was replayed.
	Identical bool `json:"identical,omitempty"`
	// The state had no good commit yet, so the build under test has become the first baseline.
	First bool `json:"first,omitempty"`
}

// An Answer says whether a failure is new in the build under test.
type Answer string

// The answers. Only a regression fails a hunt.
const (
	Regression Answer = "regression"
	Undecided  Answer = "undecided"
	InBaseline Answer = "already in the baseline"
)

// A Comparison is what the runs of both builds have shown about a failure.
type Comparison struct {
	Answer Answer `json:"answer"`
	// As in "it recurred in 4 of 4 replays of this build, and in 0 of 4 of the baseline".
	Evidence string `json:"evidence"`
}
