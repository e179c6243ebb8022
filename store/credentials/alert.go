package credentials

import (
	"errors"
	"net"
	"sync/atomic"
	"syscall"
)

// A tlsAlertConn reports the TLS alert with which a server rejected the client's certificate.
//
// In TLS 1.3 the client's handshake ends before the server has looked at the client's certificate
// (RFC 8446, section 2). If the server refuses it, it sends an alert with the reason and closes
// the connection. The client's first write can then fail with "broken pipe" before anybody has
// read the alert.
type tlsAlertConn struct {
	net.Conn
	receivedData atomic.Bool // the server has sent data, so it has accepted the certificate
}

// Read implements net.Conn.
func (c *tlsAlertConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.receivedData.Store(true)
	}
	return n, err
}

// Write implements net.Conn.
func (c *tlsAlertConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	closed := errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET)
	if closed && !c.receivedData.Load() {
		// does not block: the connection is closed
		_, readErr := c.Conn.Read(make([]byte, 1))
		// This is how crypto/tls reports an alert from the peer.
		if alert, ok := errors.AsType[*net.OpError](readErr); ok && alert.Op == "remote error" {
			err = readErr
		}
	}
	return n, err
}
