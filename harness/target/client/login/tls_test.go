package login

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartwheel/harness"
)

// startTLSNode has httptest's certificate, for 127.0.0.1 and *.example.com.
func startTLSNode(t *testing.T, c *tls.Config) *httptest.Server {
	node := httptest.NewUnstartedServer(http.HandlerFunc(echo))
	node.TLS, node.Config.ErrorLog = c, log.New(io.Discard, "", 0)
	node.StartTLS()
	t.Cleanup(node.Close)
	return node
}

func writePEM(t *testing.T, kind string, der []byte) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file.pem")
	text := pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestHandshakesAndTheirRemedies(t *testing.T) {
	usual, plain := startTLSNode(t, nil), httptest.NewServer(http.HandlerFunc(echo))
	defer plain.Close()

	der, err := x509.MarshalPKCS8PrivateKey(usual.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}

	ca, key := writePEM(t, "CERTIFICATE", usual.Certificate().Raw), writePEM(t, "PRIVATE KEY", der)
	mutual := startTLSNode(t, &tls.Config{MaxVersion: tls.VersionTLS12, ClientAuth: tls.RequireAnyClientCert})
	rsa := startTLSNode(t, &tls.Config{
		MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{tls.TLS_RSA_WITH_AES_256_CBC_SHA},
	})
	old := startTLSNode(t, &tls.Config{MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS11})
	for i, c := range []struct {
		node *httptest.Server
		settings
		remedy string // the end of the error; empty: success
	}{
		{usual, settings{CAFile: ca}, ""},
		{usual, settings{TLS: "unverified"}, ""},
		{usual, settings{CAFile: ca, ServerName: "NODE.example.com"}, ""},
		{usual, settings{CAFile: ca, ServerName: "other"}, "or tls=verify-ca"},
		{usual, settings{CAFile: ca, ServerName: "other", TLS: "verify-ca"}, ""},
		{usual, settings{TLS: "verify-ca"}, "the authority of the node's certificate"},
		{usual, settings{TLS: "on"}, "the authority of the node's certificate"},
		{plain, settings{CAFile: ca}, "does not use TLS on this port"},
		{plain, settings{CAFile: ca, TLS: "off"}, ""},
		{mutual, settings{CAFile: ca, CertFile: ca, KeyFile: key}, ""},
		{mutual, settings{CAFile: ca}, "; " + certificateRemedy},
		{rsa, settings{CAFile: ca}, cipherRemedy},
		{rsa, settings{CAFile: ca, TLSRSA: "on"}, ""},
		{usual, settings{CAFile: ca, TLSRSA: "on"}, ""},
		{old, settings{CAFile: ca}, "TLS 1.2 or later on the node"},
	} {
		got, err := post(mustParse(t, c.settings).For("n1"), Scheme{}, c.node)
		err = ExplainTLSError(err)
		explained := errors.Is(err, harness.ErrLogin) && harness.Definite(err) &&
			strings.HasSuffix(err.Error(), c.remedy)
		if c.remedy == "" && got != "|v" || c.remedy != "" && !explained {
			t.Errorf("case %d: got %q, %v, want the remedy %q", i, got, err, c.remedy)
		}
	}

	for node, want := range map[*httptest.Server]bool{usual: true, plain: false} {
		err := Login{}.Diagnose(t.Context(), node.Listener.Addr().String(), io.EOF)
		if strings.Contains(err.Error(), "the node expects TLS") != want {
			t.Errorf("%s: diagnosed %v, want a hint about TLS: %t", node.URL, err, want)
		}
	}
}

func TestServerNameHasPlaceholders(t *testing.T) {
	l := mustParse(t, settings{ServerName: "db-NUMBER.NODE"}).For("n12")
	if got := l.Config("host:1").ServerName; got != "db-12.n12" {
		t.Errorf("got %q, want \"db-12.n12\"", got)
	}
}

func TestInvalidSettingsAreExplained(t *testing.T) {
	junk, locked := writePEM(t, "JUNK", nil), writePEM(t, "ENCRYPTED PRIVATE KEY", nil)
	for want, s := range map[string]settings{
		"is none of":            {TLS: "maybe"},
		"neither on nor off":    {TLSFirst: "maybe"},
		"no such file":          {CAFile: junk + "x"},
		"not in PEM format":     {CAFile: os.DevNull},
		"has no certificate":    {CAFile: junk},
		"needs its certificate": {KeyFile: junk},
		"has no private key":    {CertFile: junk},
		"is encrypted":          {CertFile: junk, KeyFile: locked},
		"has no seed":           {CredsFile: junk},
		"give only one":         {CredsFile: junk, NKeyFile: junk},
	} {
		if _, err := Parse(s); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
