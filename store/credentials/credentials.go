package credentials

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"sync"

	"google.golang.org/grpc/credentials"

	"cartwheel/store"
)

// Files are the PEM files for one side of a connection.
type Files struct {
	Cert string // own certificate and intermediate ones; optional for clients
	Key  string // its private key
	CA   string // authorities that sign the certificates of the other side; required
}

// validate reports which files are missing.
func (f Files) validate() error {
	var errs []error
	if f.CA == "" {
		errs = append(errs, fmt.Errorf("the CA certificate file is missing: %w", store.ErrInvalid))
	}
	if (f.Cert == "") != (f.Key == "") {
		errs = append(errs, fmt.Errorf("a certificate and its key must be given together: %w", store.ErrInvalid))
	}
	return errors.Join(errs...)
}

// keyMaterial is the content of the files at one time.
type keyMaterial struct {
	own         []tls.Certificate
	authorities *x509.CertPool
}

func (f Files) read() (m keyMaterial, err error) {
	if f.Cert != "" {
		pair, err := tls.LoadX509KeyPair(f.Cert, f.Key)
		if err != nil {
			return m, fmt.Errorf("certificate %s with key %s: %w", f.Cert, f.Key, err)
		}
		m.own = []tls.Certificate{pair}
	}

	text, err := os.ReadFile(f.CA)
	if err != nil {
		return m, fmt.Errorf("authorities: %w", err)
	}

	m.authorities = x509.NewCertPool()
	if !m.authorities.AppendCertsFromPEM(text) {
		return m, fmt.Errorf("authorities: %s holds no certificate: %w", f.CA, store.ErrInvalid)
	}
	return m, nil
}

// A Source creates credentials from files. It is safe for concurrent use.
type Source struct {
	files Files
	log   *slog.Logger

	mu   sync.Mutex  // guards last; never held while files are read
	last keyMaterial // from the last successful read
}

// Open reads the files. It fails if they cannot be used.
func Open(f Files, log *slog.Logger) (*Source, error) {
	if err := f.validate(); err != nil {
		return nil, err
	}
	m, err := f.read()
	if err != nil {
		return nil, err
	}
	return &Source{files: f, log: log, last: m}, nil
}

// reload reads the files. While they cannot be used, for example because a new certificate was
// written but not yet its key, it returns the previous content.
func (s *Source) reload() keyMaterial {
	m, err := s.files.read()
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		s.log.Warn("new certificates cannot be used, old ones are kept", "err", err)
		return s.last
	}
	s.last = m
	return m
}

// Server returns the credentials of a server. Clients must have a certificate that an authority
// has signed. If optional is set, clients without a certificate may connect, too, and the services
// decide what they may do (see transport.Guard).
func (s *Source) Server(optional bool) credentials.TransportCredentials {
	return &reloadingCredentials{log: s.log, config: func() *tls.Config { return s.serverConfig(optional) }}
}

// ServerConfig is like Server, for a server that does not speak gRPC.
func (s *Source) ServerConfig(optional bool) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			config := s.serverConfig(optional)
			config.SessionTicketsDisabled = true // or a replaced certificate could be used again
			return config, nil
		},
	}
}

// serverConfig returns the configuration for one handshake.
func (s *Source) serverConfig(optional bool) *tls.Config {
	auth := tls.RequireAndVerifyClientCert
	if optional {
		auth = tls.VerifyClientCertIfGiven
	}
	m := s.reload()
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: m.own,
		ClientCAs: m.authorities, ClientAuth: auth,
	}
}

// Client returns the credentials of a client. The server's certificate must match the host that
// the client dialed.
func (s *Source) Client() credentials.TransportCredentials {
	return &reloadingCredentials{
		log: s.log,
		config: func() *tls.Config {
			m := s.reload()
			return &tls.Config{MinVersion: tls.VersionTLS13, Certificates: m.own, RootCAs: m.authorities}
		},
	}
}

// reloadingCredentials creates a new TLS configuration for each handshake. Sessions are therefore
// never resumed, and a replaced certificate cannot be used again.
type reloadingCredentials struct {
	config func() *tls.Config
	log    *slog.Logger
}

// ClientHandshake implements credentials.TransportCredentials.
func (c *reloadingCredentials) ClientHandshake(
	ctx context.Context, authority string, conn net.Conn,
) (net.Conn, credentials.AuthInfo, error) {
	secure, info, err := credentials.NewTLS(c.config()).ClientHandshake(ctx, authority, conn)
	if err != nil {
		return nil, nil, c.logHandshakeError(conn, err)
	}
	return &tlsAlertConn{Conn: secure}, info, nil
}

// ServerHandshake implements credentials.TransportCredentials.
func (c *reloadingCredentials) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	secure, info, err := credentials.NewTLS(c.config()).ServerHandshake(conn)
	return secure, info, c.logHandshakeError(conn, err)
}

// logHandshakeError logs why a handshake failed, because the other side may not learn the reason.
func (c *reloadingCredentials) logHandshakeError(conn net.Conn, err error) error {
	// EOF: somebody only tested whether the port is open
	if err != nil && !errors.Is(err, io.EOF) {
		c.log.Info("handshake failed", "remote", conn.RemoteAddr().String(), "err", err)
	}
	return err
}

// Info implements credentials.TransportCredentials.
func (c *reloadingCredentials) Info() credentials.ProtocolInfo {
	return credentials.ProtocolInfo{SecurityProtocol: "tls"}
}

// Clone implements credentials.TransportCredentials.
func (c *reloadingCredentials) Clone() credentials.TransportCredentials {
	return &reloadingCredentials{config: c.config, log: c.log}
}

// OverrideServerName always fails: the check of the server's name protects the client.
func (c *reloadingCredentials) OverrideServerName(string) error {
	return fmt.Errorf("the server's name cannot be replaced: %w", store.ErrInvalid)
}
