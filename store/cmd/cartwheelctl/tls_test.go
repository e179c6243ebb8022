package main

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"cartwheel/store/credentials"
	"cartwheel/store/credentials/certtest"
	"cartwheel/store/transport"
)

// 'get' connects to one node and 'status' to all. Both must present the certificate from the
// flags.
func TestTLSFlagsApplyToEveryConnection(t *testing.T) {
	authority := certtest.New(t)
	source, err := credentials.Open(authority.Write(t, t.TempDir(), "n1"), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	guard := transport.Guard{Peers: []string{"n1"}, Admins: []string{"ops"}}
	servers := startClusterWith(t, []grpc.DialOption{grpc.WithTransportCredentials(source.Client())},
		[]grpc.ServerOption{
			grpc.Creds(source.Server(false)),
			grpc.ChainUnaryInterceptor(guard.Interceptor()),
		})
	flags := func(f credentials.Files) []string {
		return slices.Concat(servers, []string{"--tls-ca", f.CA, "--tls-cert", f.Cert, "--tls-key", f.Key})
	}
	ops, shopper := flags(authority.Write(t, t.TempDir(), "ops")), flags(authority.Write(t, t.TempDir(), "shopper"))

	if _, stderr, err := runCtl(t, append([]string{"put", "k", "v"}, ops...)...); err != nil {
		t.Fatalf("put: %v, %s", err, stderr)
	}
	if out, stderr, err := runCtl(t, append([]string{"get", "k"}, shopper...)...); err != nil ||
		!strings.Contains(out, "v") {
		t.Errorf("get: %q, %v, %s; want the value v", out, err, stderr)
	}
	if out, stderr, err := runCtl(t, append([]string{"status"}, ops...)...); err != nil ||
		strings.Contains(out, "denied") {
		t.Errorf("an operator's status: %s, %v, %s", out, err, stderr)
	}
	if out, _, err := runCtl(t, append([]string{"status"}, shopper...)...); !strings.Contains(out,
		"permission denied") {
		t.Errorf("a client's status: %s, %v, want permission denied", out, err)
	}
	for name, c := range map[string]struct {
		flags []string
		want  string
	}{
		"without TLS": {nil, "if it uses TLS, pass --tls-ca"},
		"without a certificate": {
			[]string{"--tls-ca", authority.Write(t, t.TempDir(), "x").CA},
			"name yours with --tls-cert",
		},
	} {
		_, _, err := runCtl(t, slices.Concat([]string{"get", "k"}, servers, c.flags)...)
		if err == nil || !strings.Contains(errorWithAdvice(err), c.want) {
			t.Errorf("get %s: %v, want %q", name, err, c.want)
		}
	}
	if _, _, err := runCtl(t, append([]string{"get", "k", "--tls-cert", "only"}, servers...)...); exitCode(err) != 254 {
		t.Errorf("a certificate without its key: %v, want wrong usage", err)
	}
}

func TestCertsCreatesUsableCertificates(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "certs")
	out, _, err := runCtl(t, "certs", dir, "n1=127.0.0.1", "ops")
	if err != nil {
		t.Fatal(err)
	}

	var flags []string // the TLS flags for ops
	for line := range strings.Lines(out) {
		if strings.Contains(line, "ops.pem") {
			flags = strings.Fields(line)
		}
	}

	source, err := credentials.Open(credentials.Files{
		CA: filepath.Join(dir, "ca.pem"), Cert: filepath.Join(dir, "n1.pem"),
		Key: filepath.Join(dir, "n1.key"),
	}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}

	servers := startClusterWith(t, []grpc.DialOption{grpc.WithTransportCredentials(source.Client())},
		[]grpc.ServerOption{grpc.Creds(source.Server(false))})
	if _, _, err := runCtl(t, slices.Concat([]string{"put", "k", "v"}, servers, flags)...); err != nil {
		t.Errorf("put with %q: %v", flags, err)
	}

	for _, args := range [][]string{{"certs"}, {"certs", dir}, {"certs", dir, "n1", "--days", "0"}} {
		if _, _, err := runCtl(t, args...); exitCode(err) != 254 {
			t.Errorf("%q: %v, want wrong usage", args, err)
		}
	}
}

func TestCertsReplacesOnlyItsOwnFiles(t *testing.T) {
	made := t.TempDir()
	for range 2 { // the second call renews
		if _, _, err := runCtl(t, "certs", made, "n1", "ops"); err != nil {
			t.Fatal(err)
		}
	}

	for name, from := range map[string]string{
		"ca.key": "n1.key", "ops.key": "n1.key", "ops.pem": "n1.pem", "n1.pem": "ca.pem",
	} {
		dir := t.TempDir()
		file := filepath.Join(dir, name)
		want, err := os.ReadFile(filepath.Join(made, from))
		if err := errors.Join(err, os.WriteFile(file, want, 0o600)); err != nil {
			t.Fatal(err)
		}

		_, _, err = runCtl(t, "certs", dir, "n1", "ops")
		if exitCode(err) != 254 || !strings.Contains(err.Error(), file) {
			t.Errorf("%s: got %v, want wrong usage with the file's name", name, err)
		}
		got, _ := os.ReadFile(file)
		if files, _ := os.ReadDir(dir); len(files) != 1 || !slices.Equal(got, want) {
			t.Errorf("%s: got the files %v, want only this one, unchanged", name, files)
		}
	}
}
