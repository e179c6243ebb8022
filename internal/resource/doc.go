// Package resource reports how much memory and disk space this process may use. On systems other
// than Linux both are [Unlimited].
package resource
