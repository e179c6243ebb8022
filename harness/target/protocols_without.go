//go:build nodrivers

package target

import (
	"cartwheel/harness/target/client/apiclient"
	"cartwheel/harness/target/client/login"
	"cartwheel/harness/target/thirdparty"
)

// openRedisConn is never called, because the protocol redis is unknown.
var openRedisConn func(address string, l login.Login) apiclient.RedisConn

// builtinProtocols returns none, which saves compiling over a hundred packages of third-party
// drivers. Described APIs of gRPC and HTTP, and client programs, still work.
func builtinProtocols() map[string]thirdparty.Protocol { return nil }
