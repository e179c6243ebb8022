package login

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"cartwheel/harness"
)

// refusalBytesMax limits how many bytes of a refusal are quoted.
const refusalBytesMax = 300

// Transport returns an HTTP transport with at most one connection to each host. URLs must begin
// with http:// even if the login uses TLS, because the transport's dialer does the TLS handshake.
func (l Login) Transport() *http.Transport {
	return &http.Transport{MaxConnsPerHost: 1, DisableCompression: true, DialContext: l.Dial}
}

// NoRedirectClient returns a client that follows no redirect. A redirect would take credentials to
// another host, and the history would name a node that did not serve the request.
func NoRedirectClient(t http.RoundTripper) *http.Client {
	return &http.Client{Transport: dialCanceler{t}, CheckRedirect: func(*http.Request, []*http.Request) error {
		return http.ErrUseLastResponse
	}}
}

// A dialCanceler ends the dial of a request that has failed. An [http.Transport] would let it go on,
// with ever longer pauses between its SYNs. Later requests would wait behind that dial, long after a
// partition has healed.
type dialCanceler struct{ base http.RoundTripper }

func (d dialCanceler) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := d.base.RoundTrip(r)
	if err != nil {
		d.CloseIdleConnections() // this also cancels the dials for which no request waits
	}
	return response, err
}

func (d dialCanceler) CloseIdleConnections() {
	(&http.Client{Transport: d.base}).CloseIdleConnections()
}

// A Scheme says how a store takes credentials over HTTP.
type Scheme struct {
	// Add puts the credentials into a request. token is the login's token or a session's token. By
	// default, requests use a bearer token or basic authentication.
	Add func(r *http.Request, token string) error
	// Open logs in with user and password, and returns the token of a session; optional.
	Open func(ctx context.Context, c *http.Client) (token string, err error)
	// ReturnsRefusals leaves the statuses 401 and 403 to the caller. It requires that Open is nil.
	ReturnsRefusals bool
}

// HTTP returns a transport that adds the credentials to each request and sends it through base, by
// default [Login.Transport]. The statuses 401 and 403 become definite errors, with one exception:
// if a saved session token gets a 401, the session may have expired, so the transport logs in again
// and resends the request once. Use the transport with [NoRedirectClient].
func (l Login) HTTP(base http.RoundTripper, s Scheme) http.RoundTripper {
	if base == nil {
		base = l.Transport()
	}
	if s.Add == nil {
		s.Add = l.setAuthorization
	}
	if l.User == "" || l.Token != "" {
		s.Open = nil
	}
	return &authTransport{l, base, s}
}

func (l Login) setAuthorization(r *http.Request, token string) error {
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	} else if l.User+l.Password != "" {
		r.SetBasicAuth(l.User, l.Password)
	}
	return nil
}

type authTransport struct {
	login  Login
	base   http.RoundTripper
	scheme Scheme
}

func (t *authTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if t.scheme.ReturnsRefusals {
		return t.send(r, t.login.Token)
	}
	if t.scheme.Open == nil {
		return failIfUnauthorized(t.send(r, t.login.Token))
	}

	// Clients share sessions: a login is slow, and may need a quorum that a read does not need.
	if token, ok := t.login.sessions.Load(r.URL.Host); ok {
		response, err := t.send(r, token.(string))
		if err != nil || response.StatusCode != http.StatusUnauthorized {
			return failIfUnauthorized(response, err)
		}
		_ = RefusalFromResponse(response) // frees the connection
	}

	token, err := t.scheme.Open(r.Context(), NoRedirectClient(t.base))
	if err != nil {
		return nil, harness.NotDone(fmt.Errorf("log in: %w", err))
	}
	t.login.sessions.Store(r.URL.Host, token)
	return failIfUnauthorized(t.send(r, token))
}

// send sends a copy of a request, with credentials.
func (t *authTransport) send(r *http.Request, token string) (_ *http.Response, err error) {
	r = r.Clone(r.Context())
	if r.GetBody != nil && r.Body != http.NoBody {
		r.Body, err = r.GetBody()
	}
	if err := errors.Join(err, t.scheme.Add(r, token)); err != nil {
		return nil, harness.NotDone(err)
	}
	return t.base.RoundTrip(r)
}

// CloseIdleConnections lets an [http.Client] close the connection.
func (t *authTransport) CloseIdleConnections() {
	(&http.Client{Transport: t.base}).CloseIdleConnections()
}

func failIfUnauthorized(r *http.Response, err error) (*http.Response, error) {
	if err == nil && (r.StatusCode == http.StatusUnauthorized || r.StatusCode == http.StatusForbidden) {
		return nil, RefusalFromResponse(r)
	}
	return r, err
}

// RefusalFromResponse closes a response that refuses a login, and returns it as an error. Only the
// status 401 says that the request "has not been applied" (RFC 9110, section 15.5.2). With 403, one
// replica may have refused a write that others have taken.
func RefusalFromResponse(r *http.Response) error {
	reason, _ := io.ReadAll(io.LimitReader(r.Body, refusalBytesMax)) // the status is enough
	_ = r.Body.Close()
	if len(reason) == refusalBytesMax {
		// The limit may have cut a secret in two, and a partial secret would not be masked. So drop
		// the last word.
		reason = reason[:max(0, bytes.LastIndexAny(reason, " \n\""))]
	}

	err := MarkRefused(fmt.Errorf("status %d: %s", r.StatusCode, bytes.TrimSpace(reason)))
	if r.StatusCode == http.StatusUnauthorized {
		return harness.NotDone(err)
	}
	return err
}
