package engine

import (
	"context"
	"io"
	"sync"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/runner"
)

// A Store is a system under test. It brings everything that depends on the system: its settings,
// its workloads with their checkers, and its clients.
type Store interface {
	Info() StoreInfo
	// Workload returns the workload of a test, with the test's settings applied and the store's
	// times in its Terms. It refuses settings that the store lacks. nodes has the address of each
	// node that serves clients; it is empty for one that has not been started.
	Workload(ctx context.Context, t Test, nodes map[harness.NodeID]string) (harness.Workload, error)
	// Connect returns the target through which one run reaches the nodes.
	Connect(Session) harness.Target
	// WorkloadForStoredRun returns the workload whose checkers check a stored run again.
	WorkloadForStoredRun(workload string, p harness.Plan) (harness.Workload, error)
	// IsProgram reports whether the name of a workload is a command.
	IsProgram(workload string) bool
}

// StoreInfo holds the static properties of a store. Generic code takes its policies from here, and
// does not infer them from other fields.
type StoreInfo struct {
	Name     string
	Workload string         // the default
	Nodes    int            // default size of a cluster
	NodesMin int            // smallest size of a cluster
	Replicas int            // of each key; 0: unknown
	Layout   harness.Layout // of the nodes that a run starts
	// ClientsMin returns the minimum default number of clients for a workload; optional.
	ClientsMin func(workload string) int
	// Workloads returns the names of the workloads that a search tries.
	Workloads func() []string
	// ScriptWorkloads can check the requests of a script. Those that check more come first.
	ScriptWorkloads []string

	LoginSettings []string // the settings that may explain a refused login

	CrashRules crash.Rules // what its logs say beyond the built-in patterns

	Recovery       runner.Recovery
	CanSimulate    bool // its runs can be repeated in simulation
	SharesClusters bool // the runs of a hunt may follow each other on the same nodes
	FromSource     bool // its image is built from this checkout, and its versions are git revisions
	MayHaveSecrets bool // its settings and commands may contain secrets
	SettingFlags   bool // some of its settings have their own flags, see package option
}

// DefaultConcurrency returns the default number of clients of a test.
func (s StoreInfo) DefaultConcurrency(t Test) int {
	if s.ClientsMin == nil {
		return 2 * t.Nodes
	}
	return max(2*t.Nodes, s.ClientsMin(t.Workload))
}

// A Session holds what a store needs to know about one run.
type Session struct {
	Store    harness.StoreOptions
	Workload string        // its name
	Terms    harness.Terms // consistency model, settings and prefix of keys
	Clients  int           // how many clients use a node at the same time, if known
	// receives what client programs print to standard error; nil: dropped
	Stderr io.Writer
	// Mask removes secrets from the errors of clients and the output of commands; optional.
	Mask  func(text string) string
	Shell Shell // runs the store's commands for its nodes; nil: they are not run
	// OwnsNodes is set if cartwheel has started the nodes, so that nobody else needs their data.
	OwnsNodes bool
	// SkipsFirstWrite is set if the run must leave the store empty. It then does not wait for the
	// store to take a write.
	SkipsFirstWrite bool
	// ChecksClient is set if the run only checks its client, so that a mistake there is likely.
	ChecksClient bool

	Notef func(format string, args ...any) // tells the user; may be nil
	// Waiting is called each time a node that has never served turns out not to be ready; optional.
	Waiting func(*NotReady)

	// ProbeCache is [Env.ProbeCache], or nil. Its keys should have types of their own.
	ProbeCache *sync.Map
}

// A Shell runs commands for nodes, usually in their containers.
type Shell interface {
	// Exec runs a command to its end, and returns its output and its exit status. An error means
	// that it did not run, or that ctx ended first.
	Exec(ctx context.Context, n harness.NodeID, command []string) (output string, status int, err error)
}

// NotReady is the error of a node that does not serve yet.
type NotReady struct {
	Node harness.NodeID
	Err  error
}

// Error returns what the node or its client answered.
func (e *NotReady) Error() string { return e.Err.Error() }

// Unwrap returns the underlying error.
func (e *NotReady) Unwrap() error { return e.Err }
