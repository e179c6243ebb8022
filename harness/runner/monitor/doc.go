// Package monitor observes the processes and logs of real nodes during a run. At its end it writes
// the logs with a time for each line, and returns what package crash found in them.
//
// A node's own clock may be skewed, so times in its log are not used. They come from the container
// engine, or else from polling: a line then has the time at which it was first seen.
//
// Logs pass through files, so memory does not grow with them.
package monitor
