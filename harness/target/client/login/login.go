package login

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"

	"cartwheel/harness"
)

// The names of the settings.
const (
	User       = "user"
	Password   = "password"
	Token      = "token"
	TLS        = "tls"
	CAFile     = "ca-file"
	CertFile   = "cert-file"
	KeyFile    = "key-file"
	ServerName = "server-name"
	TLSRSA     = "tls-rsa"

	// Only NATS takes these.
	CredsFile = "creds-file"
	NKeyFile  = "nkey-file"
	TLSFirst  = "tls-first"
)

// TLSSettings lists the settings that every client takes.
func TLSSettings() []string {
	return []string{TLS, CAFile, CertFile, KeyFile, ServerName, TLSRSA}
}

// IsFileSetting reports whether the value of a setting is a path.
func IsFileSetting(name string) bool {
	return slices.Contains([]string{CAFile, CertFile, KeyFile, CredsFile, NKeyFile}, name)
}

// A Login says how a client connects to a node, and as whom.
type Login struct {
	User, Password, Token string
	// Plain is set if the settings turn TLS off, rather than leave it to the client's default.
	Plain bool
	// CredsFile has a NATS user's JWT and seed, and NKeyFile only a seed.
	CredsFile, NKeyFile string
	// TLSFirst is set if a NATS server begins with the TLS handshake, before its greeting.
	TLSFirst bool

	tls        *tls.Config // nil: no TLS
	serverName string      // with its placeholders
	sessions   *sync.Map   // session tokens by address, shared by all copies
}

// Parse reads the settings of a login, and the files that they name. It ignores other settings.
func Parse(settings map[string]string) (l Login, err error) {
	l = Login{
		User:       settings[User],
		Password:   settings[Password],
		Token:      settings[Token],
		serverName: settings[ServerName],
		sessions:   new(sync.Map),
		CredsFile:  settings[CredsFile],
		NKeyFile:   settings[NKeyFile],
	}
	if l.CredsFile != "" && l.NKeyFile != "" {
		return l, fmt.Errorf("settings %s and %s: give only one", CredsFile, NKeyFile)
	}

	for _, name := range []string{CredsFile, NKeyFile} {
		if err := checkNKeySeedFile(settings[name]); err != nil {
			return l, fmt.Errorf("setting %s: %w", name, err)
		}
	}
	if l.TLSFirst, err = parseBoolSetting(settings, TLSFirst); err != nil {
		return l, err
	}

	rsa, err := parseBoolSetting(settings, TLSRSA)
	if err != nil {
		return l, err
	}

	implied := settings[CAFile]+settings[CertFile]+settings[KeyFile]+settings[ServerName] != ""
	mode := settings[TLS]
	switch mode {
	case "off", "false":
		l.Plain = true
		return l, nil
	case "":
		if !implied && !l.TLSFirst && !rsa {
			return l, nil
		}
	case "on", "true", "verify-ca", "unverified":
	default:
		return l, fmt.Errorf("setting %s: %q is none of on, verify-ca, unverified, off", TLS, mode)
	}

	l.tls = &tls.Config{ServerName: l.serverName}
	if rsa {
		l.tls.CipherSuites = secureAndRSACipherSuites()
	}
	if l.tls.RootCAs, err = loadAuthorities(settings[CAFile]); err != nil {
		return l, fmt.Errorf("setting %s: %w", CAFile, err)
	}

	if settings[CertFile]+settings[KeyFile] != "" {
		pair, err := loadKeyPair(settings[CertFile], settings[KeyFile])
		if err != nil {
			return l, fmt.Errorf("settings %s and %s: %w", CertFile, KeyFile, err)
		}
		// Always send the certificate. By default, Go withholds a certificate whose authority the
		// node does not list, and the node would report a missing certificate instead of a wrong
		// one.
		l.tls.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return &pair, nil
		}
	}

	l.tls.InsecureSkipVerify = mode == "verify-ca" || mode == "unverified"
	if mode == "verify-ca" {
		l.tls.VerifyConnection = chainOnlyVerifier(l.tls.RootCAs)
	}
	return l, nil
}

// parseBoolSetting reads a setting that is off by default.
func parseBoolSetting(settings map[string]string, name string) (bool, error) {
	switch settings[name] {
	case "on", "true":
		return true, nil
	case "", "off", "false":
		return false, nil
	}
	return false, fmt.Errorf("setting %s: %q is neither on nor off", name, settings[name])
}

// secureAndRSACipherSuites returns Go's secure cipher suites, and those with RSA key exchange and
// AES.
func secureAndRSACipherSuites() (ids []uint16) {
	for _, s := range tls.CipherSuites() {
		ids = append(ids, s.ID)
	}
	return append(ids, tls.TLS_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_RSA_WITH_AES_256_GCM_SHA384,
		tls.TLS_RSA_WITH_AES_128_CBC_SHA, tls.TLS_RSA_WITH_AES_256_CBC_SHA)
}

// For returns the login for one node. It replaces NODE and NUMBER in the server name by the node's
// name and by the digits at its end.
func (l Login) For(n harness.NodeID) Login {
	if l.tls != nil {
		name := string(n)
		number := name[len(strings.TrimRight(name, "0123456789")):]
		l.tls = l.tls.Clone()
		l.tls.ServerName = strings.NewReplacer("NODE", name, "NUMBER", number).Replace(l.serverName)
	}
	return l
}

// chainOnlyVerifier returns a function that verifies a node's certificate against the authorities
// in roots, without checking the host name.
func chainOnlyVerifier(roots *x509.CertPool) func(tls.ConnectionState) error {
	return func(s tls.ConnectionState) error {
		o := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
		for _, c := range s.PeerCertificates[1:] { // a node always sends a certificate
			o.Intermediates.AddCert(c)
		}
		if _, err := s.PeerCertificates[0].Verify(o); err != nil {
			return &tls.CertificateVerificationError{Err: err}
		}
		return nil
	}
}

// loadAuthorities returns the certificates in a file. Without a file it returns nil, which stands
// for the system's certificates.
func loadAuthorities(file string) (*x509.CertPool, error) {
	if file == "" {
		return nil, nil
	}
	text, err := readPEM(file)
	pool := x509.NewCertPool()
	if err == nil && !pool.AppendCertsFromPEM(text) {
		err = fmt.Errorf("%s has no certificate", file)
	}
	return pool, err
}

// loadKeyPair reads a client certificate. Its key may be in the same file.
func loadKeyPair(certFile, keyFile string) (pair tls.Certificate, err error) {
	if certFile == "" {
		return pair, errors.New("the key needs its certificate")
	}

	cert, err := readPEM(certFile)
	if err != nil {
		return pair, err
	}

	keyFile = cmp.Or(keyFile, certFile)
	key, err := readPEM(keyFile)
	switch {
	case err != nil:
		return pair, err
	case !bytes.Contains(key, []byte("PRIVATE KEY-----")):
		return pair, fmt.Errorf("%s has no private key", keyFile)
	case bytes.Contains(key, []byte("BEGIN ENCRYPTED")), bytes.Contains(key, []byte("4,ENCRYPTED")):
		return pair, fmt.Errorf("%s is encrypted: decrypt it with \"openssl pkey\"", keyFile)
	}
	return tls.X509KeyPair(cert, key)
}

func readPEM(file string) ([]byte, error) {
	text, err := os.ReadFile(file)
	if err == nil && !bytes.Contains(text, []byte("-----BEGIN ")) {
		err = fmt.Errorf("%s is not in PEM format: convert it with openssl", file)
	}
	return bytes.TrimPrefix(text, []byte("\ufeff")), err
}

// nkeySeedPattern matches the seed of a NATS user's NKey: 36 bytes in base 32.
var nkeySeedPattern = regexp.MustCompile(`\bSU[A-Z2-7]{56}\b`)

// checkNKeySeedFile checks that a file, if one is named, has a user's seed.
func checkNKeySeedFile(file string) error {
	if file == "" {
		return nil
	}
	text, err := os.ReadFile(file)
	if err == nil && !nkeySeedPattern.Match(text) {
		err = fmt.Errorf("%s has no seed of a user, which begins with SU", file)
	}
	return err
}
