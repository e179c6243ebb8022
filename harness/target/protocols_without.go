//go:build nodrivers

package target

// protocols returns none. The suites of the reference store are built with this tag, which saves
// compiling about a hundred packages of third-party drivers.
func builtinProtocols() map[string]Protocol { return nil }
