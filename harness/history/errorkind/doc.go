// Package errorkind marks the errors of the harness itself where they arise, so that checkers can tell
// them from a store's errors without reading their text. See [harness.Op.ErrorKind].
package errorkind
