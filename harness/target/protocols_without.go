//go:build nodrivers

package target

// builtinProtocols returns none, which saves compiling over a hundred packages of third-party
// drivers. Described APIs and client programs still work.
func builtinProtocols() map[string]Protocol { return nil }
