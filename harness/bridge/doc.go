// Package bridge lets client programs in any language talk to a store.
//
// Each process of the program is one client's connection to one node. It reads operations from
// standard input and writes answers to standard output, each as one line of JSON.
// docs/reference/CLIENT-PROTOCOL.md is the reference of this protocol.
//
// A program may time out, print invalid output or crash. The package then treats the operation as
// indeterminate if the program may have sent it. It kills the process with all its children and
// starts a new one, so that a late response is never attributed to the next operation.
//
// [Options] are safe for concurrent use, a [Client] is not. A line has at most [LineMax] bytes.
// [Options] says how much of standard error is passed on.
package bridge
