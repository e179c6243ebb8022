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
//
// Blank lines, Windows line ends and a byte order mark are ignored. "PYTHONUNBUFFERED=1" makes
// Python flush each answer, and "GOMAXPROCS=1" makes Go clients faster.
//
// The history shows a value that is not UTF-8 as the character U+FFFD followed by its base64, as in
// "base64:/w==". A text value that happens to begin in that way is shown in base64 too, so that it
// cannot be mistaken for a binary value.
//
// The token of a write without "siblings" is not used, because cartwheel must know which values a
// later write with that token replaces.
//
// Requests have only ASCII, with escapes for other characters, so the encoding of the program's
// standard input does not matter.
package bridge
