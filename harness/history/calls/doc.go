// Package calls presents a history as calls: invocations joined with their completions.
//
// A call points into the history. The call is valid for as long as the history is not changed.
package calls
