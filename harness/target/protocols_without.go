//go:build nodrivers

package target

import "cartwheel/harness/target/thirdparty"

// builtinProtocols returns none, which saves compiling over a hundred packages of third-party
// drivers. Described APIs and client programs still work.
func builtinProtocols() map[string]thirdparty.Protocol { return nil }
