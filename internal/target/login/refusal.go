package login

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"regexp"

	"cartwheel/harness"
)

// Refused marks an error as [harness.ErrLogin].
func Refused(err error) error {
	if errors.Is(err, harness.ErrLogin) {
		return err
	}
	return fmt.Errorf("%w: %w", harness.ErrLogin, err)
}

const (
	handshakeFailure  = "remote error: tls: handshake failure"
	certificateRemedy = "set cert-file and key-file to a client certificate that the node accepts"
	// Go has not offered RSA key exchange by default since 1.22, see [tls.Config].CipherSuites.
	cipherRemedy = "the node may share no cipher suite with the client: if it allows only " +
		"TLS_RSA suites, set tls-rsa=on"
)

// mismatches pairs the errors of TLS with their remedies. Some drivers keep only an error's text.
var mismatches = []struct {
	text   *regexp.Regexp
	remedy string
}{
	{
		regexp.MustCompile(`x509: (certificate is (not )?valid for|cannot validate certificate for|` +
			`certificate relies on legacy Common Name)`),
		"set server-name to a name in the node's certificate, or tls=verify-ca",
	},
	{
		regexp.MustCompile(`x509: certificate signed by unknown authority`),
		"set ca-file to the authority of the node's certificate",
	},
	{
		regexp.MustCompile(`tls: failed to verify certificate`),
		"fix the node's certificate, or set tls=unverified",
	},
	{
		regexp.MustCompile(`remote error: tls: (.*certificate|access denied)`),
		certificateRemedy,
	},
	{
		// Up to TLS 1.2, this alert has both meanings (RFC 5246, sections 7.4.1.3 and 7.4.6).
		regexp.MustCompile(handshakeFailure), cipherRemedy + "; otherwise " + certificateRemedy,
	},
	{
		regexp.MustCompile(`tls: (protocol version not supported|server selected unsupported prot)`),
		"enable TLS 1.2 or later on the node",
	},
	{
		regexp.MustCompile(`does not look like a TLS handshake|server refused TLS connection|` +
			`server does not support TLS|secure connection not available`),
		"the node does not use TLS on this port",
	},
}

// Explain marks an error as [harness.ErrLogin] and adds a remedy, if it shows that the settings of
// TLS do not fit the node. It returns other errors unchanged.
func Explain(err error) error {
	if err == nil || errors.Is(err, harness.ErrLogin) {
		return err
	}
	for _, m := range mismatches {
		if m.text.MatchString(err.Error()) {
			return Refused(fmt.Errorf("%w; %s", err, m.remedy))
		}
	}
	return err
}

// hungUp matches the errors of a plain client at a port with TLS, whose server closes the
// connection or answers with an alert.
var hungUp = regexp.MustCompile(`\bEOF\b|reset by peer|broken pipe|closed|malformed HTTP|HTTPS|` +
	`protocol (response )?version|bad response line|unexpected response line`)

// Diagnose is [Explain] that may also connect to the node: it finds out whether a node that hung up
// on a client without TLS expects TLS. It sends no credentials.
func (l Login) Diagnose(ctx context.Context, address string, err error) error {
	if err = Explain(err); err == nil || l.tls != nil || errors.Is(err, harness.ErrLogin) ||
		!hungUp.MatchString(err.Error()) {
		return err
	}
	// Without authorities no handshake succeeds, but the attempt shows a certificate.
	conn, probe := Login{tls: &tls.Config{RootCAs: x509.NewCertPool()}}.Dial(ctx, "tcp", address)
	if probe == nil {
		_ = conn.Close()
	}
	if errors.As(probe, new(*tls.CertificateVerificationError)) {
		return Refused(fmt.Errorf("%w; the node expects TLS: set ca-file, or tls=on", err))
	}
	return err
}
