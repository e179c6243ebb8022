// Package machine tunes a node's process for its host: how many CPUs it uses, how its threads are
// scheduled, and how it reads and writes sockets. This affects only performance;
// docs/store/PERFORMANCE.md gives the reasons.
//
// It changes the whole process, so only the daemon uses it.
package machine
