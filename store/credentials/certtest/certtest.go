package certtest

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"testing"
	"time"

	"cartwheel/store/credentials"
)

// alwaysValidPeriod is a validity period that covers both real and simulated test time.
var alwaysValidPeriod = credentials.Period{
	From:  time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC),
	Until: time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC),
}

// An Authority signs certificates.
type Authority struct{ real *credentials.Authority }

// New creates an authority.
func New(t *testing.T) *Authority {
	t.Helper()
	a, err := credentials.OpenAuthority(t.TempDir(), rand.Reader, alwaysValidPeriod)
	if err != nil {
		t.Fatal(err)
	}
	return &Authority{a}
}

// Write creates a certificate for name and 127.0.0.1. It writes the certificate, its key and the
// authority's certificate to dir, and replaces existing files.
func (a *Authority) Write(t *testing.T, dir, name string) credentials.Files {
	t.Helper()
	made, err := a.real.Issue(name, []string{"127.0.0.1"}, alwaysValidPeriod)
	if err != nil {
		t.Fatal(err)
	}
	return credentials.Files{
		Cert: copyFile(t, made.Cert, dir, "cert.pem"),
		Key:  copyFile(t, made.Key, dir, "key.pem"),
		CA:   copyFile(t, made.CA, dir, "ca.pem"),
	}
}

func copyFile(t *testing.T, from, dir, name string) string {
	t.Helper()
	text, err := os.ReadFile(from)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, name)
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}
