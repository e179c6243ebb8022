// Package option has what the Options of the store's mechanisms share: defaults, and the report of
// all invalid fields at once.
package option
