// Package login holds what built-in clients need for a secured store: credentials and TLS.
//
// All clients read them from the same settings, see [Parse]. A [Login] is a value that clients may
// copy and use concurrently. Its zero value connects over plain TCP without credentials; every
// other Login must come from Parse.
//
// An error that the user can fix only by changing the settings is [harness.ErrLogin]. Such an error
// is not a definite failure by itself: callers mark the error with [harness.NotDone] if they know
// that the request was not executed.
package login
