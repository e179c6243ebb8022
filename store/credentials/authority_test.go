package credentials_test

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"cartwheel/store"
	"cartwheel/store/credentials"
)

func TestAuthorityCanBeReopened(t *testing.T) {
	dir := t.TempDir()
	year := credentials.Period{From: time.Now(), Until: time.Now().AddDate(1, 0, 0)}
	open := func() *credentials.Authority {
		a, err := credentials.OpenAuthority(dir, rand.Reader, year)
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	if _, err := open().Issue("n1", []string{"a.example.org", "10.0.0.1"}, year); err != nil {
		t.Fatal(err)
	}

	files, err := open().Issue("n2", nil, year)
	if err != nil {
		t.Fatal(err)
	}

	text, err := os.ReadFile(files.CA)
	if err != nil {
		t.Fatal(err)
	}

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(text)
	for name, hosts := range map[string][]string{"n1": {"n1", "a.example.org", "10.0.0.1"}, "n2": {"n2"}} {
		text, err := os.ReadFile(filepath.Join(dir, name+".pem"))
		if err != nil {
			t.Fatal(err)
		}

		block, _ := pem.Decode(text)
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			t.Fatal(err)
		}

		for _, host := range hosts {
			for _, use := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
				if _, err := cert.Verify(x509.VerifyOptions{
					Roots: roots, DNSName: host, KeyUsages: []x509.ExtKeyUsage{use},
				}); err != nil {
					t.Errorf("%s for %s: %v", name, host, err)
				}
			}
		}
	}

	for _, file := range []string{"ca.key", "n1.key"} {
		if info, err := os.Stat(filepath.Join(dir, file)); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v: others may read it", file, info, err)
		}
	}

	for _, name := range []string{"", "ca", "../n3"} {
		if _, err := open().Issue(name, nil, year); !errors.Is(err, store.ErrInvalid) {
			t.Errorf("a certificate named %q: %v; want ErrInvalid", name, err)
		}
	}
}
