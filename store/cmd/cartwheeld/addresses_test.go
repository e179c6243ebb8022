package main

//cartwheel:test slow

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// tlsFlags are complete settings for TLS. The files are not read before a node starts.
const tlsFlags = " --tls-ca a --tls-cert b --tls-key c --tls-peer-names n1 --tls-admin-names ops"

// configure returns the settings of a single node and their log, without starting the node.
func configure(t *testing.T, args string, environ ...string) (s settings, log string, err error) {
	t.Helper()
	var out syncBuffer
	cmd := rootCommand(&s, environ, func(*cobra.Command) error {
		log, err := s.logger(&out)
		s.logSettings(log)
		return err
	})
	if !strings.Contains(args, "--members") && !strings.Contains(args, "--join") {
		args += " --members n1=127.0.0.1:7070"
	}
	cmd.SetArgs(append(strings.Fields(args+" --id n1 -n 1 -r 1 -w 1 --data"), t.TempDir()))
	err = cmd.Execute()
	return s, out.String(), err
}

func TestPortWithoutAuthenticationNeedsLoopbackOrTheSetting(t *testing.T) {
	for args, exposed := range map[string]string{
		"":                            "",
		"--listen 127.0.0.2:7070":     "",
		"--listen [::1]:7070":         "",
		"--listen localhost:7070":     "",
		"--listen :7070":              "--listen",
		"--listen 0.0.0.0:7070":       "--listen",
		"--listen [::]:7070":          "--listen",
		"--listen 192.0.2.1:7070":     "--listen",
		"--listen a:7070":             "--listen",
		"--members n1=a:7070":         "--listen",
		"--join b:1 --advertise a:1":  "--listen",
		"--admin-listen :7080":        "--admin-listen",
		"--http-listen :7080":         "--http-listen",
		"--debug-listen :9090":        "--debug-listen",
		"--debug-listen 127.0.0.1:90": "",

		"--members n1=a:7070 --listen 127.0.0.1:7070":  "", // behind a proxy
		"--listen :7070 --admin-listen 127.0.0.1:7080": "--listen",
		"--listen :7070 --admin-token-file t":          "--listen",
		"--admin-listen :7080 --admin-token-file t":    "--admin-listen",

		"--listen :7070 --admin-listen :7080 --http-listen :7090" + tlsFlags: "",
		"--http-listen 127.0.0.1:7090 --http-plaintext" + tlsFlags:           "",
		"--debug-listen :9090" + tlsFlags:                                    "--debug-listen",
		"--listen :7070 --tls-client-cert-optional" + tlsFlags:               "--listen",
		"--http-listen :7090 --tls-client-cert-optional" + tlsFlags:          "--http-listen",
	} {
		_, log, err := configure(t, args)
		if exposed == "" {
			if err != nil || strings.Contains(log, "WARN") {
				t.Errorf("%q: got %v and the log %s, want no error and no warning", args, err, log)
			}
			continue
		}
		if err == nil || !strings.HasPrefix(err.Error(), exposed+" ") ||
			!strings.Contains(err.Error(), "--allow-unauthenticated") {
			t.Errorf("%q: got %v, want a refusal of %s that names --allow-unauthenticated", args, err, exposed)
		}

		_, log, err = configure(t, args, "CARTWHEELD_ALLOW_UNAUTHENTICATED=true")
		if err != nil || !strings.Contains(log, `without authentication","flag":"`+exposed+`"`) {
			t.Errorf("%q, allowed: got %v and the log %s, want only a warning about %s", args, err, log, exposed)
		}
	}
}

func TestDefaultListenAddress(t *testing.T) {
	for args, want := range map[string]string{
		"":                                      "127.0.0.1:7070",
		"--admin-token-file t":                  "127.0.0.1:7070",
		"--tls-client-cert-optional" + tlsFlags: "127.0.0.1:7070",
		"--members n1=[::1]:7070":               "[::1]:7070",
		"--join b:1 --advertise 127.0.0.2:7070": "127.0.0.2:7070",
		"--allow-unauthenticated":               ":7070",
		tlsFlags:                                ":7070",
	} {
		if s, _, err := configure(t, args); err != nil || s.listen != want {
			t.Errorf("%q: got %q, %v; want %q", args, s.listen, err, want)
		}
	}
}

func TestTLSRequiresNamesOfPeersAndOperators(t *testing.T) {
	for given, missing := range map[string]string{
		"--tls-peer-names n1":   "--tls-admin-names",
		"--tls-admin-names ops": "--tls-peer-names",
	} {
		_, _, err := configure(t, "--tls-ca a --tls-cert b --tls-key c --allow-unauthenticated "+given)
		if err == nil || !strings.HasPrefix(err.Error(), missing+" is required") {
			t.Errorf("with %s: got %v, want an error that asks for %s", given, err, missing)
		}
	}
}

func TestLocalClusterRefusesAnExposedHTTPPort(t *testing.T) {
	var out syncBuffer
	err := run(t.Context(), []string{"local", "--data", t.TempDir(), "--http-listen", ":0"}, nil, &out, &out)
	if err == nil || !strings.Contains(err.Error(), "--allow-unauthenticated") {
		t.Errorf("got %v, want a refusal that names --allow-unauthenticated", err)
	}
}
