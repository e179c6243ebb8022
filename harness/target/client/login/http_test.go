package login

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"cartwheel/harness"
)

type settings = map[string]string

func mustParse(t *testing.T, s settings) Login {
	t.Helper()
	l, err := Parse(s)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// echo answers with a request's credentials and body.
func echo(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	_, _ = fmt.Fprintf(w, "%s|%s", r.Header.Get("Authorization"), body)
}

// post sends "v" through a new client, and returns the answer.
func post(l Login, s Scheme, node *httptest.Server) (string, error) {
	c := NoRedirectClient(l.HTTP(nil, s))
	defer c.CloseIdleConnections()
	r, err := c.Post("http://"+node.Listener.Addr().String(), "", strings.NewReader("v"))
	if err != nil {
		return "", err
	}
	body, err := io.ReadAll(r.Body)
	return string(body), errors.Join(err, r.Body.Close())
}

func TestRequestsCarryCredentials(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(echo))
	defer node.Close()
	for want, s := range map[string]settings{
		"|v": {}, "Basic dTpw|v": {User: "u", Password: "p"}, "Bearer t|v": {User: "u", Token: "t"},
	} {
		if got, err := post(mustParse(t, s), Scheme{}, node); got != want {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	}
}

func TestSessionIsSharedAndRenewedOnce(t *testing.T) {
	var valid atomic.Int32
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != fmt.Sprint("Bearer ", valid.Load()) {
			w.WriteHeader(http.StatusUnauthorized)
		}
		echo(w, r)
	}))
	defer node.Close()

	l, logins := mustParse(t, settings{User: "u"}), 0
	s := Scheme{Open: func(context.Context, *http.Client) (string, error) {
		logins++
		return fmt.Sprint(logins), nil
	}}

	for _, session := range []int32{1, 1, 2, 2} {
		valid.Store(session)
		if got, err := post(l, s, node); got != fmt.Sprintf("Bearer %d|v", session) {
			t.Fatalf("session %d: got %q, %v; want that session's token", session, got, err)
		}
	}

	valid.Store(0)
	_, err := post(l, s, node)
	if !errors.Is(err, harness.ErrLogin) || !harness.Definite(err) || logins != 3 {
		t.Errorf("got %v after %d logins, want a definite ErrLogin after 3", err, logins)
	}
}

func TestRefusalQuotesNoPartOfAWord(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "bad token "+strings.Repeat("s", refusalBytesMax), http.StatusForbidden)
	}))
	defer node.Close()
	_, err := post(Login{}, Scheme{}, node)
	if !errors.Is(err, harness.ErrLogin) || !strings.HasSuffix(err.Error(), "403: bad token") {
		t.Errorf("got %v, want ErrLogin ending in \"403: bad token\"", err)
	}
}
