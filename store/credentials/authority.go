package credentials

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"cartwheel/internal/output"
	"cartwheel/store"
)

// An Authority signs certificates for a cluster and its clients.
type Authority struct {
	dir  string
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	rand io.Reader
}

// Names of an authority's files.
const (
	caCertFileName = "ca.pem"
	caKeyFileName  = "ca.key"
)

// authorityName is the common name of the authorities that [OpenAuthority] creates.
const authorityName = "cartwheel authority"

// Period is the time in which a certificate is valid.
type Period struct{ From, Until time.Time }

// OpenAuthority reads the authority in a directory, ca.pem and ca.key. If there is none, it creates
// one that is valid for that period. It takes keys from random, which must be secret.
func OpenAuthority(dir string, random io.Reader, p Period) (*Authority, error) {
	files := Files{Cert: filepath.Join(dir, caCertFileName), Key: filepath.Join(dir, caKeyFileName)}
	if _, err := os.Stat(files.Cert); errors.Is(err, os.ErrNotExist) {
		if hasContent(files.Key) {
			return nil, output.Refuse(files.Key, "has no "+caCertFileName+" beside it")
		}
		return newAuthority(dir, files, random, p)
	}

	cert, err := readCertificate(files.Cert)
	if err != nil {
		return nil, err
	}
	der, err := readPEM(files.Key)
	if err != nil {
		return nil, err
	}

	key, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", files.Key, err)
	}

	a := &Authority{dir: dir, cert: cert, rand: random}
	var ok bool
	if a.key, ok = key.(*ecdsa.PrivateKey); !ok || !a.key.PublicKey.Equal(a.cert.PublicKey) {
		return nil, fmt.Errorf("%s does not belong to %s: %w", files.Key, files.Cert, store.ErrInvalid)
	}
	return a, nil
}

func newAuthority(dir string, files Files, random io.Reader, p Period) (*Authority, error) {
	a := &Authority{dir: dir, rand: random}
	var err error
	if a.key, err = ecdsa.GenerateKey(elliptic.P256(), random); err != nil {
		return nil, err
	}
	template := certificateTemplate(authorityName, p)
	template.IsCA, template.BasicConstraintsValid = true, true
	template.KeyUsage = x509.KeyUsageCertSign
	a.cert = template // it signs itself
	if a.cert, err = a.sign(template, a.key); err != nil {
		return nil, err
	}
	return a, writeKeyPair(files, a.cert, a.key)
}

// CheckIssue returns an error unless a certificate with this name may be written into an
// authority's directory. NAME.pem may be an earlier certificate for the name, from the authority in
// the directory or from one that [OpenAuthority] has created. NAME.key may be that certificate's
// key. Other files are refused with [output.ErrRefused].
func CheckIssue(dir, name string) error {
	if name == "" || name == "ca" || filepath.Base(name) != name {
		return fmt.Errorf("%q cannot be the name of a certificate: %w", name, store.ErrInvalid)
	}

	certFile, keyFile := filepath.Join(dir, name+".pem"), filepath.Join(dir, name+".key")
	if hasContent(certFile) {
		cert, err := readCertificate(certFile)
		ca, caErr := readCertificate(filepath.Join(dir, caCertFileName))
		if err != nil || cert.Subject.CommonName != name ||
			cert.Issuer.CommonName != authorityName && (caErr != nil || cert.CheckSignatureFrom(ca) != nil) {
			return output.Refuse(certFile, "is not a certificate for "+name+" from this authority")
		}
	}
	if _, err := tls.LoadX509KeyPair(certFile, keyFile); err != nil && hasContent(keyFile) {
		return output.Refuse(keyFile, "is not the key of "+certFile)
	}
	return nil
}

// Issue writes a certificate and its key to NAME.pem and NAME.key in the authority's directory, and
// replaces earlier ones; see [CheckIssue]. It is valid for servers and clients, and for the name
// and the hosts: DNS names or IP addresses.
func (a *Authority) Issue(name string, hosts []string, p Period) (Files, error) {
	if err := CheckIssue(a.dir, name); err != nil {
		return Files{}, err
	}

	key, err := ecdsa.GenerateKey(elliptic.P256(), a.rand)
	if err != nil {
		return Files{}, err
	}

	template := certificateTemplate(name, p)
	for _, host := range slices.Compact(append([]string{name}, hosts...)) {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}

	template.KeyUsage = x509.KeyUsageDigitalSignature
	template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	cert, err := a.sign(template, key)
	if err != nil {
		return Files{}, err
	}

	files := Files{
		Cert: filepath.Join(a.dir, name+".pem"), Key: filepath.Join(a.dir, name+".key"),
		CA: filepath.Join(a.dir, caCertFileName),
	}
	return files, writeKeyPair(files, cert, key)
}

func (a *Authority) sign(template *x509.Certificate, subjectKey *ecdsa.PrivateKey) (*x509.Certificate, error) {
	der, err := x509.CreateCertificate(a.rand, template, a.cert, &subjectKey.PublicKey, a.key)
	if err != nil {
		return nil, fmt.Errorf("sign the certificate of %s: %w", template.Subject.CommonName, err)
	}
	return x509.ParseCertificate(der)
}

func certificateTemplate(name string, p Period) *x509.Certificate {
	return &x509.Certificate{ // x509 chooses a serial number when it signs
		Subject: pkix.Name{CommonName: name}, NotBefore: p.From, NotAfter: p.Until,
	}
}

func hasContent(file string) bool {
	info, err := os.Stat(file)
	return err == nil && info.Size() > 0
}

func readCertificate(file string) (*x509.Certificate, error) {
	der, err := readPEM(file)
	if err != nil {
		return nil, err
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return cert, nil
}

func readPEM(file string) ([]byte, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(text)
	if block == nil {
		return nil, fmt.Errorf("%s is not in PEM: %w", file, store.ErrInvalid)
	}
	return block.Bytes, nil
}

// writeKeyPair writes a key and its certificate. While only one of them is new, a node uses the
// pair that it has read before.
func writeKeyPair(files Files, cert *x509.Certificate, key *ecdsa.PrivateKey) error {
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	return errors.Join(writePEM(files.Key, "PRIVATE KEY", secret, 0o600),
		writePEM(files.Cert, "CERTIFICATE", cert.Raw, 0o644))
}

func writePEM(file, kind string, der []byte, mode os.FileMode) error {
	var text bytes.Buffer
	if err := pem.Encode(&text, &pem.Block{Type: kind, Bytes: der}); err != nil {
		return err
	}
	return os.WriteFile(file, text.Bytes(), mode)
}
