package nats

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nkeys"

	"cartwheel/harness"
	"cartwheel/harness/target/client/login"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// The server begins with TLS, takes the client's CONNECT, and refuses it.
func TestKeysSignTheNonceOverTLSFirst(t *testing.T) {
	user := must(nkeys.CreateUser(nkeys.AlgEd25519))
	seed := string(must(user.Seed()))
	signature := base64.RawURLEncoding.EncodeToString(must(user.Sign([]byte("once"))))
	certified := httptest.NewTLSServer(nil)
	certified.Close()
	l := must(tls.Listen("tcp", "127.0.0.1:0", certified.TLS))
	defer func() { _ = l.Close() }()

	connects := make(chan string, 1)
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			_, _ = fmt.Fprint(c, `INFO {"nonce":"once","tls_required":true}`, "\r\n")
			line, _ := bufio.NewReader(c).ReadString('\n')
			connects <- line
			_, _ = fmt.Fprint(c, "-ERR 'Authorization Violation'\r\n")
			_ = c.Close()
		}
	}()

	const creds = "-----BEGIN NATS USER JWT-----\na.b.c\n------END NATS USER JWT------\n\n" +
		"-----BEGIN USER NKEY SEED-----\n%s\n------END USER NKEY SEED------\n"
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	for _, c := range []struct{ setting, text, want string }{
		{login.NKeyFile, seed, must(user.PublicKey())},
		{login.CredsFile, fmt.Sprintf(creds, seed), `"jwt":"a.b.c"`},
	} {
		file := filepath.Join(t.TempDir(), "user")
		if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		o := Options{Address: l.Addr().String(), Login: must(login.Parse(map[string]string{
			c.setting: file, login.TLSFirst: "on", login.TLS: "unverified",
		}))}
		if _, err := o.connect(ctx); !errors.Is(err, harness.ErrLogin) || len(connects) == 0 {
			t.Fatalf("%s: got %v, want ErrLogin after a CONNECT", c.setting, err)
		}
		if got := <-connects; !strings.Contains(got, c.want) || !strings.Contains(got, signature) ||
			strings.Contains(got, seed) {
			t.Errorf("%s: sent %s, want %s and the signature, without the seed", c.setting, got, c.want)
		}
	}
}
