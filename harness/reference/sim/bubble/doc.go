// Package bubble opens a bubble of testing/synctest in an ordinary program.
//
// In a bubble, package time is virtual: the clock stands still while any goroutine runs, and jumps
// to the next timer when all are blocked. Waiting on the bubble's channels, a timer, a sync.Cond or
// a sync.WaitGroup counts as blocked. Waiting for a mutex, the network or a system call does not,
// and stops the clock.
//
// synctest is supported only under go test. In practice it also works in a program, as long as
// nothing is reported through the testing.T. This package's test guards that assumption, and no
// other package relies on it directly.
package bubble
