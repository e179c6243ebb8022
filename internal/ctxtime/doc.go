// Package ctxtime provides a sleep that a context can interrupt.
package ctxtime
