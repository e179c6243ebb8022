package riak_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/target/client/dynamotest"
	"cartwheel/harness/target/client/riak"
)

var nodes = []harness.NodeID{"n1", "n2", "n3", "n4", "n5"}

// clientOf serves a handler on a loopback port, and returns a client of it.
func clientOf(t *testing.T, h http.Handler, kind string) harness.Client {
	t.Helper()
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return riak.New(riak.Options{Address: server.Listener.Addr().String(), Type: kind})
}

// values returns the sorted values of a reading, with "-" for a tombstone.
func values(r harness.Reading) (all []string) {
	for _, s := range r.Siblings {
		if s.Tombstone {
			s.Value = "-"
		}
		all = append(all, s.Value)
	}
	slices.Sort(all)
	return all
}

func TestSiblingsAndContexts(t *testing.T) {
	c := clientOf(t, dynamotest.New(dynamotest.Options{Nodes: nodes}).Riak("n1"), "siblings")
	var last harness.Reading
	tokens := map[string][]byte{}
	for _, step := range []struct {
		do, value string
		token     string // saved under this name by an earlier step
		want      []string
		save      string
	}{
		{do: "get", want: nil},
		{do: "put", value: "a", want: []string{"a"}, save: "a"},
		{do: "put", value: "b", token: "a", want: []string{"b"}, save: "b"},
		{do: "put", value: "c", token: "a", want: []string{"b", "c"}, save: "bc"},
		{do: "get", want: []string{"b", "c"}},
		{do: "delete", token: "b"},
		{do: "get", want: []string{"-", "c"}, save: "-c"},
		{do: "put", value: "", token: "-c", want: []string{""}, save: "empty"},
		{do: "get", want: []string{""}},
		{do: "put", value: "\r\n--d\x00ü", want: []string{"", "\r\n--d\x00ü"}, save: "all"},
		{do: "delete", token: "all"},
		{do: "get", want: []string{"-"}},
	} {
		var err error
		token := tokens[step.token]
		switch step.do {
		case "get":
			last, err = c.Get(t.Context(), "k", harness.ReadOptions{})
		case "put":
			last, err = c.Put(t.Context(), "k", step.value, token, harness.WriteOptions{})
		case "delete":
			last, err = c.Delete(t.Context(), "k", token, harness.WriteOptions{})
		}

		if got := values(last); err != nil || !reflect.DeepEqual(got, step.want) {
			t.Fatalf("%+v: got %q, %v; want %q", step, got, err, step.want)
		}
		if len(last.Siblings) > 0 && len(last.Token) == 0 {
			t.Errorf("%+v: there is no context", step)
		}
		if step.save != "" {
			tokens[step.save] = last.Token
		}
	}

	if _, err := c.Delete(t.Context(), "k", nil, harness.WriteOptions{}); !harness.Definite(err) {
		t.Errorf("a delete without a context: %v", err)
	}
}

func TestImmediatelyOverwrittenPutReturnsNoSiblings(t *testing.T) {
	c := clientOf(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(clockHeader, "clock")
		w.WriteHeader(http.StatusNoContent)
	}), "")
	r, err := c.Put(t.Context(), "k", "v", nil, harness.WriteOptions{})
	if err != nil || len(r.Siblings) > 0 || len(r.Token) > 0 {
		t.Errorf("got %+v, %v; want no siblings and no token", r, err)
	}
	r, err = c.Put(t.Context(), "k", "", nil, harness.WriteOptions{})
	if err != nil || len(r.Siblings) != 1 || string(r.Token) != "clock" {
		t.Errorf("an empty value: got %+v, %v; want one sibling and the token clock", r, err)
	}
}

func TestLastWriteWinsInPlainBuckets(t *testing.T) {
	c := clientOf(t, dynamotest.New(dynamotest.Options{Nodes: nodes}).Riak("n1"), "")
	for _, value := range []string{"a", "b"} {
		if _, err := c.Put(t.Context(), "k", value, nil, harness.WriteOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	r, err := c.Get(t.Context(), "k", harness.ReadOptions{})
	if got := values(r); err != nil || !slices.Equal(got, []string{"b"}) {
		t.Errorf("got %q, %v; want b", got, err)
	}
}

// Riak decodes path segments like form values, and Go removes "." and "..".
func TestKeysAreEscaped(t *testing.T) {
	var paths []string
	c := clientOf(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path, _, _ := strings.Cut(r.RequestURI, "?")
		paths = append(paths, path)
		w.WriteHeader(http.StatusNotFound)
		_, _ = io.WriteString(w, "not found\n")
	}), "my type")

	const prefix = "/types/my%20type/buckets/cartwheel/keys/"
	for key, want := range map[string]string{
		"schön /1": "sch%C3%B6n%20%2F1", "a+b%": "a%2Bb%25", "..": "%2E%2E", "a.b": "a.b", "?": "%3F",
	} {
		paths = nil
		_, err := c.Get(t.Context(), key, harness.ReadOptions{})
		if err != nil || !slices.Equal(paths, []string{prefix + want}) {
			t.Errorf("%q: got %q, %v; want %q", key, paths, err, prefix+want)
		}
	}
}

func TestOnlyAListedRefusalIsADefiniteFailure(t *testing.T) {
	for _, c := range []struct {
		status int
		text   string
		failed bool // definitely
	}{
		{http.StatusServiceUnavailable, "request timed out\n", false},
		{http.StatusServiceUnavailable, "PW-value unsatisfied: 1/2\n", false},
		{http.StatusInternalServerError, "Error:\nx\n", false},
		{http.StatusBadRequest, "Specified w/dw/pw/node_confirms values invalid", true},
		{http.StatusNotFound, "Unknown bucket type: siblings", true},
		{http.StatusUnauthorized, "", true},
		{http.StatusForbidden, "one replica is read-only", false},
		{http.StatusBadRequest, "only 1 of 3 replicas answered", false},
		{http.StatusRequestTimeout, "", false},
	} {
		client := clientOf(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.text)
		}), "siblings")
		_, err := client.Put(t.Context(), "k", "v", nil, harness.WriteOptions{})
		if err == nil || harness.Definite(err) != c.failed ||
			!strings.Contains(err.Error(), strings.TrimSpace(c.text)) {
			t.Errorf("put: %d %s: got %v; want that text, definite %t", c.status, c.text, err, c.failed)
		}
		_, err = client.Get(t.Context(), "k", harness.ReadOptions{})
		if err == nil {
			t.Errorf("get: %d %s: no error", c.status, c.text)
		}
	}
}

func TestWriteWithoutAConnectionDefinitelyFails(t *testing.T) {
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := closed.Addr().String()
	if err := closed.Close(); err != nil {
		t.Fatal(err)
	}
	c := riak.New(riak.Options{Address: address})
	_, err = c.Put(t.Context(), "k", "v", nil, harness.WriteOptions{})
	if !harness.Definite(err) {
		t.Errorf("nobody listens: %v; want a definite failure", err)
	}

	breaks := clientOf(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		panic(http.ErrAbortHandler)
	}), "")
	_, err = breaks.Put(t.Context(), "k", "v", nil, harness.WriteOptions{})
	if err == nil || harness.Definite(err) {
		t.Errorf("the connection breaks after the request: %v; want an indefinite error", err)
	}

	over, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = breaks.Put(over, "k", "v", nil, harness.WriteOptions{})
	if !harness.Definite(err) {
		t.Errorf("the time is over before the request: %v", err)
	}
}

func TestRequestCarriesTheCallersTimeout(t *testing.T) {
	var query string
	c := clientOf(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		query = r.URL.Query().Get("timeout")
		w.WriteHeader(http.StatusServiceUnavailable)
	}), "")
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	_, _ = c.Get(ctx, "k", harness.ReadOptions{}) // the answer is an error
	if ms, err := time.ParseDuration(query + "ms"); err != nil || ms > 54*time.Minute || ms < 53*time.Minute {
		t.Errorf("got timeout=%s: %v; want 53 to 54 minutes", query, err)
	}
}
