package harness

// A LoggedEvent says how often the nodes logged an event that the target file names, such as an
// election. It shows what a run has reached, and does not affect the verdict.
type LoggedEvent struct {
	Name  string `json:"name"`
	Count int    `json:"count"` // lines in the logs of all nodes
	// Under counts them by the kinds of the faults that were active or had just been healed, or
	// else as [AtStartup] or [UnderNoFault]. A line may count for several kinds.
	Under map[string]int `json:"under,omitempty"`
	Log   string         `json:"log,omitempty"` // the first line's file in the run's folder logs
	Line  int            `json:"line,omitempty"`
}

// Keys of [LoggedEvent.Under] that are no kind of fault.
const (
	AtStartup    = "start-up"
	UnderNoFault = "no fault"
)
