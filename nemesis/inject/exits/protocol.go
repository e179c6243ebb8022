package exits

// A Request is a line of JSON for [Serve]. It asks to watch a container until that exits.
type Request struct {
	// Container is a full id. Without one, the server must run in the container's PID namespace, and
	// never in the machine's.
	Container string `json:"container,omitempty"`
}

// The kinds of [Report]. Each request gets Watching unless it fails, any number of Failed, and then
// Ended.
const (
	Watching = "watching"
	Failed   = "failed"
	Ended    = "ended"
)

// A Report is a line of JSON from [Serve].
type Report struct {
	Kind string `json:"kind"`

	// Of Failed: the process's name, and its [crash.ChildFailureStatus].
	Name   string `json:"name,omitempty"`
	Status string `json:"status,omitempty"`

	Error string `json:"error,omitempty"` // of Ended, unless the container has exited
}
