// Package spelling suggests corrections for a misspelled flag, command or environment variable.
// Its functions are pure.
package spelling
