// Package remote plays a run in another process, near the nodes, while its cluster stays here.
//
// [Play] runs clients, journal and checkers in a pod. [Serve] runs at home with the user's rights:
// it makes the faults that the pod asks for, shows the progress and stores the results. They talk
// by net/rpc over one stream. No operation of a client crosses it, and all times in a history come
// from the pod's clock. If the stream breaks, the run ends.
package remote
