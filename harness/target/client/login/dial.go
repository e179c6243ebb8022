package login

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"

	"cartwheel/harness"
)

// Config returns the TLS configuration for a node at host:port, or nil if TLS is not used.
func (l Login) Config(address string) *tls.Config {
	c := l.tls.Clone()
	if c != nil && c.ServerName == "" {
		c.ServerName, _, _ = net.SplitHostPort(address) // dialing reports an invalid address
	}
	return c
}

// Dial connects to a node, and does the TLS handshake at once if the login uses TLS. Dial is for
// protocols that exchange no plain text before the handshake.
func (l Login) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return l.Secure(ctx, conn, address)
}

// Secure does the TLS handshake on a connection, if TLS is used. It closes conn after an error.
func (l Login) Secure(ctx context.Context, conn net.Conn, address string) (net.Conn, error) {
	if l.tls == nil {
		return conn, nil
	}

	config, remedy := l.Config(address), cipherRemedy
	config.GetClientCertificate = func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		remedy = certificateRemedy // a cipher suite has been agreed by now
		if l.tls.GetClientCertificate == nil {
			return new(tls.Certificate), nil
		}
		return l.tls.GetClientCertificate(r)
	}

	secured := tls.Client(conn, config)
	if err := secured.HandshakeContext(ctx); err != nil {
		_ = conn.Close() // the handshake's error says more
		if err.Error() == handshakeFailure {
			err = MarkRefused(fmt.Errorf("%w; %s", err, remedy))
		}
		return nil, harness.NotDone(err)
	}
	return secured, nil
}
