package k2v_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/target/client/dynamotest"
	"cartwheel/harness/target/client/k2v"
)

func clientOf(t *testing.T, h http.Handler) harness.Client {
	t.Helper()
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return k2v.New(k2v.Options{Address: server.Listener.Addr().String(), Region: "garage"})
}

func fakeServer(secret string) http.Handler {
	return dynamotest.New(dynamotest.Options{Nodes: []harness.NodeID{"n1", "n2", "n3"}, Secret: secret}).K2V("n1")
}

func TestSiblingsAndContexts(t *testing.T) {
	c := clientOf(t, fakeServer(k2v.Secret))
	for _, key := range []string{"k", "schön /1", "a+b%?", "a.b~"} {
		get := func(want ...string) []byte {
			t.Helper()
			r, err := c.Get(t.Context(), key, harness.ReadOptions{})
			var got []string
			for _, s := range r.Siblings {
				if s.Tombstone {
					s.Value = "-"
				}
				got = append(got, s.Value)
			}
			slices.Sort(got)
			if err != nil || !reflect.DeepEqual(got, want) || len(want) > 0 && len(r.Token) == 0 {
				t.Fatalf("%s: got %q, %v, want %q", key, got, err, want)
			}
			return r.Token
		}

		put := func(value string, token []byte) {
			t.Helper()
			if _, err := c.Put(t.Context(), key, value, token, harness.WriteOptions{}); err != nil {
				t.Fatal(err)
			}
		}

		get()
		put("a", nil)
		first := get("a")
		put("b", nil)
		put("b", nil) // equal values are shown once
		both := get("a", "b")
		if _, err := c.Delete(t.Context(), key, first, harness.WriteOptions{}); err != nil {
			t.Fatal(err)
		}

		get("-", "b")
		put("", both)
		get("", "-")
		if _, err := c.Delete(t.Context(), key, nil, harness.WriteOptions{}); !harness.Definite(err) {
			t.Errorf("a delete without a context: %v", err)
		}
	}
}

func TestOnlyAListedRefusalIsADefiniteFailure(t *testing.T) {
	for _, c := range []struct {
		status int
		text   string
		failed bool // definitely
		says   string
	}{
		{503, `{"code":"ServiceUnavailable","message":"no quorum"}`, false, "no quorum"},
		{500, "oops", false, "oops"},
		{408, "the proxy has given up", false, "given up"},
		{409, `{"code":"Conflict","message":"one replica differs"}`, false, "Conflict"},
		{404, `{"code":"NoSuchBucket","message":"Bucket not found"}`, true, "NoSuchBucket"},
		{400, `{"code":"CausalityToken","message":"Invalid"}`, true, "CausalityToken"},
	} {
		client := clientOf(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.text)
		}))
		_, err := client.Put(t.Context(), "k", "v", nil, harness.WriteOptions{})
		if err == nil || harness.Definite(err) != c.failed || !strings.Contains(err.Error(), c.says) {
			t.Errorf("put: %d %s: got %v; want %q, definite %t", c.status, c.text, err, c.says, c.failed)
		}
		if _, err := client.Get(t.Context(), "k", harness.ReadOptions{}); err == nil {
			t.Errorf("get: %d %s: no error", c.status, c.text)
		}
	}

	_, err := clientOf(t, fakeServer("another")).Get(t.Context(), "k", harness.ReadOptions{})
	if err == nil || !strings.Contains(err.Error(), "Invalid signature") {
		t.Errorf("another secret: got %v; want an invalid signature", err)
	}
}
