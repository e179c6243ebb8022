package etcd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"

	"cartwheel/harness"
	"cartwheel/harness/target/client/login"
)

// authenticatingTransport returns a connection that logs in as "Authentication" in etcd's guide to
// the gateway describes.
func authenticatingTransport(base http.RoundTripper, address string, l login.Login) http.RoundTripper {
	return l.HTTP(base, login.Scheme{
		Add: func(r *http.Request, token string) error {
			if token != "" {
				r.Header.Set("Authorization", token)
			}
			return nil
		},
		Open: func(ctx context.Context, c *http.Client) (string, error) {
			return authenticate(ctx, c, address, l)
		},
	})
}

// authenticate returns a token, which is empty if the cluster needs none.
func authenticate(ctx context.Context, c *http.Client, address string, l login.Login) (string, error) {
	body, _ := json.Marshal(map[string]string{"name": l.User, "password": l.Password}) // strings
	r, err := http.NewRequestWithContext(ctx, http.MethodPost,
		"http://"+address+"/v3/auth/authenticate", bytes.NewReader(body))
	if err != nil {
		return "", err
	}

	response, err := c.Do(r)
	if err != nil {
		return "", err
	}

	text, err := io.ReadAll(io.LimitReader(response.Body, responseBytesMax))
	if err = errors.Join(err, response.Body.Close()); err != nil {
		return "", err
	}

	var a struct{ Token string }
	switch {
	case bytes.Contains(text, []byte("authentication is not enabled")):
	case response.StatusCode != http.StatusOK:
		err = responseError(response, text)
	default:
		err = json.Unmarshal(text, &a)
	}
	return a.Token, err
}

// authErrorPattern matches the refused logins that have status 400 (api/v3rpc/rpctypes/error.go and
// server/embed/serve.go of etcd).
var authErrorPattern = regexp.MustCompile(`user name is empty|authentication failed|CommonName of client`)

// responseError returns the error for a response whose status is not 200.
func responseError(r *http.Response, body []byte) error {
	var a struct{ Message string }
	if json.Unmarshal(body, &a) == nil {
		body = []byte(a.Message)
	}
	err := fmt.Errorf("status %s: %.300s", r.Status, bytes.TrimSpace(body))
	if authErrorPattern.Match(body) {
		return harness.NotDone(login.MarkRefused(err))
	}
	return err
}
