package machine

import (
	"context"
	"net"

	"google.golang.org/grpc/credentials"
)

// WithSocketDial returns credentials whose outgoing connections use [Socket]. A dialer cannot do
// that: gRPC sets TCP_USER_TIMEOUT before the handshake, and only on a plain TCP connection.
func WithSocketDial(c credentials.TransportCredentials) credentials.TransportCredentials {
	return socketCredentials{c}
}

type socketCredentials struct {
	credentials.TransportCredentials
}

func (c socketCredentials) ClientHandshake(
	ctx context.Context, authority string, conn net.Conn,
) (net.Conn, credentials.AuthInfo, error) {
	return c.TransportCredentials.ClientHandshake(ctx, authority, Socket(conn))
}

func (c socketCredentials) Clone() credentials.TransportCredentials {
	return socketCredentials{c.TransportCredentials.Clone()}
}
