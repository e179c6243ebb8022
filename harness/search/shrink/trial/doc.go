// Package trial runs the cases that package shrink tries, and reports whether they still show the
// anomaly. It uses the simulated cluster, where one case gives one history.
//
// Two anomalies count as the same if the same checker reports the same kind. Keys and operations
// may differ, because they change while a run becomes smaller. A case that takes too long in real
// time, or does not run to its end, does not show the anomaly. A simulation that hangs is an
// error. It cannot be stopped from outside, so its goroutines are left behind.
package trial
