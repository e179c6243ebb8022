// Package login holds what built-in clients need for a secured store: credentials and TLS.
//
// All clients read them from the same settings, see [Parse]. A [Login] is a value that clients may
// copy and use concurrently. Its zero value connects over plain TCP without credentials;
// all others must come from Parse.
//
// An error that only other settings can fix is [harness.ErrLogin]. That alone does not make it
// definite: callers mark it with [harness.NotDone] if they know that the request was not executed.
package login
