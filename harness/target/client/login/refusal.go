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

// MarkRefused marks an error as [harness.ErrLogin].
func MarkRefused(err error) error {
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

// tlsRemedies pairs TLS errors with their remedies. Errors are matched by their text, because some
// drivers do not preserve an error's type.
var tlsRemedies = []struct {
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
	{regexp.MustCompile(`tls: failed to verify certificate`), "fix the node's certificate, or set tls=unverified"},
	{regexp.MustCompile(`remote error: tls: (.*certificate|access denied)`), certificateRemedy},
	{
		// Up to TLS 1.2, this alert can mean either that there is no common cipher suite or that
		// the client certificate is not accepted (RFC 5246, sections 7.4.1.3 and 7.4.6).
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

// ExplainTLSError checks whether an error shows that the TLS settings do not fit the node. If so,
// ExplainTLSError marks the error as [harness.ErrLogin] and adds a remedy. Other errors are
// returned unchanged.
func ExplainTLSError(err error) error {
	if err == nil || errors.Is(err, harness.ErrLogin) {
		return err
	}
	for _, m := range tlsRemedies {
		if m.text.MatchString(err.Error()) {
			return MarkRefused(fmt.Errorf("%w; %s", err, m.remedy))
		}
	}
	return err
}

// serverWantsTLSPattern matches the errors that a client without TLS gets from a server that
// expects TLS. Such a server closes the connection or answers with a TLS alert.
var serverWantsTLSPattern = regexp.MustCompile(`\bEOF\b|reset by peer|broken pipe|closed|malformed HTTP|HTTPS|` +
	`protocol (response )?version|bad response line|unexpected response line`)

// Diagnose is like [ExplainTLSError], but may also connect to the node. If the node hung up on a
// client without TLS, Diagnose tries a TLS handshake to find out whether the node expects TLS.
// Diagnose sends no credentials.
func (l Login) Diagnose(ctx context.Context, address string, err error) error {
	if err = ExplainTLSError(err); err == nil || l.tls != nil || errors.Is(err, harness.ErrLogin) ||
		!serverWantsTLSPattern.MatchString(err.Error()) {
		return err
	}

	// This handshake trusts no authority, so it cannot succeed. But a verification error proves
	// that the node has sent a certificate, and therefore uses TLS.
	conn, probeErr := Login{tls: &tls.Config{RootCAs: x509.NewCertPool()}}.Dial(ctx, "tcp", address)
	if probeErr == nil {
		_ = conn.Close()
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](probeErr); ok {
		return MarkRefused(fmt.Errorf("%w; the node expects TLS: set ca-file, or tls=on", err))
	}
	return err
}
