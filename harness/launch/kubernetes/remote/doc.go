// Package remote executes a run in a pod near the nodes, while the local process controls the
// cluster.
//
// [RunInPod] runs the clients, the journal and the checkers in the pod. [Serve] runs on the user's
// machine, called "home" here, with the user's credentials: it injects the faults that the pod
// requests, shows progress and stores the results. They use net/rpc over one stream. Client
// operations do not cross that stream, and all times in a history come from the pod's clock. If
// the stream breaks, the run ends.
package remote
