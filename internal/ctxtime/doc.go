// Package ctxtime provides a sleep that a context can interrupt, and contexts for virtual time.
package ctxtime
