package s3client

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/target/client/login"
)

// A reply is what the fake server answers to one request. The status 0 closes the connection.
type reply struct {
	status     int
	body, etag string
}

func errorReply(status int, code string) reply {
	return reply{status: status, body: "<Error><Code>" + code + "</Code></Error>"}
}

// clientWithReplies returns a client of a server with TLS that gives the replies in order. requests
// returns the method and the condition of each request so far.
func clientWithReplies(t *testing.T, replies ...reply) (c *Client, requests func() []string) {
	var mu sync.Mutex
	var seen []string
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if !strings.Contains(r.Header.Get("Authorization"), "Credential=key-id/") ||
			!strings.HasPrefix(r.URL.Path, "/named") {
			t.Errorf("got a request for %s with %v, want the named bucket and the given key", r.URL, r.Header)
		}
		next := replies[min(len(seen), len(replies)-1)]
		seen = append(seen, r.Method+r.Header.Get("If-Match")+r.Header.Get("If-None-Match"))
		if next.status == 0 {
			panic(http.ErrAbortHandler)
		}
		w.Header().Set("ETag", next.etag)
		w.Header().Set("Location", "/elsewhere")
		w.WriteHeader(next.status)
		_, _ = io.WriteString(w, next.body)
	}))
	t.Cleanup(server.Close)

	l, err := login.Parse(map[string]string{"user": "key-id", "password": "x", "tls": "unverified"})
	if err != nil {
		t.Fatal(err)
	}

	c = New(Options{Address: server.Listener.Addr().String(), Bucket: "named", Login: l})
	return c, func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(seen)
	}
}

func perform(t *testing.T, c *Client, op harness.Op) harness.Op {
	op.Key = "k"
	return harness.Perform(t.Context(), c, op, harness.ReadOptions{}, harness.WriteOptions{})
}

func TestOutcomes(t *testing.T) {
	const md5OfA = `"0cc175b9c0f1b6a831c399e269772661"`
	const compared = "PUT" + md5OfA + " GET"
	get, put := harness.Op{F: harness.Get}, harness.Op{F: harness.Put, Value: "b"}
	cas := harness.Op{F: harness.CAS, Element: "a", Value: "b"}
	create := harness.Op{F: harness.CAS, Action: harness.PutIfAbsent, Value: "b"}
	ok, refused, busy := reply{status: 200}, errorReply(412, "PreconditionFailed"), errorReply(503, "SlowDown")
	for name, c := range map[string]struct {
		op             harness.Op
		replies        []reply
		want, requests string
	}{
		"missing key":    {get, []reply{errorReply(404, "NoSuchKey")}, "ok", "GET"},
		"missing bucket": {get, []reply{errorReply(404, "NoSuchBucket")}, "fail", "GET"},
		"404 of a proxy": {get, []reply{{status: 404}}, "fail", "GET"},
		"no quorum":      {put, []reply{busy}, "info", "PUT"},
		"lost answer":    {put, []reply{{}}, "info", "PUT"},
		"unknown code":   {put, []reply{errorReply(400, "RequestTimeout")}, "info", "PUT"},
		"too large":      {put, []reply{errorReply(400, "EntityTooLarge")}, "fail", "PUT"},
		"redirect":       {put, []reply{errorReply(307, "TemporaryRedirect")}, "fail", "PUT"},
		"failed delete":  {harness.Op{F: harness.Delete}, []reply{busy}, "info", "DELETE"},
		"created":        {create, []reply{ok}, "ok", "PUT*"},
		"exists":         {create, []reply{refused}, "mismatch", "PUT*"},
		"conflict":       {create, []reply{errorReply(409, "ConditionalRequestConflict")}, "fail", "PUT*"},
		"swapped":        {cas, []reply{ok}, "ok", "PUT" + md5OfA},
		"maybe swapped":  {cas, []reply{busy}, "info", "PUT" + md5OfA},
		"no object":      {cas, []reply{errorReply(404, "NoSuchKey")}, "mismatch", compared},
		"another value":  {cas, []reply{refused, {200, "c", `"7"`}}, "mismatch", compared},
		"wrong refusal":  {cas, []reply{refused, {200, "a", md5OfA}}, "mismatch", compared},
		"unknown ETag":   {cas, []reply{refused, busy}, "fail", compared},
		"opaque ETag":    {cas, []reply{refused, {200, "a", `"7"`}, ok}, "ok", compared + ` PUT"7"`},
	} {
		client, requests := clientWithReplies(t, c.replies...)
		done := perform(t, client, c.op)
		got := string(done.Kind)
		if done.Kind == harness.Fail && done.Error == "" {
			got = "mismatch"
		}
		if sent := strings.Join(requests(), " "); got != c.want || sent != c.requests {
			t.Errorf("%s: got %s (%s) after %s; want %s after %s", name, got, done.Error, sent, c.want, c.requests)
		}
	}
}

func TestWriteWithoutAConnectionFails(t *testing.T) {
	server := httptest.NewServer(nil)
	server.Close()
	c := New(Options{Address: server.Listener.Addr().String()})
	if done := perform(t, c, harness.Op{F: harness.Put}); done.Kind != harness.Fail {
		t.Errorf("got %s: %s, want a definite failure", done.Kind, done.Error)
	}
}

func TestCreateBucket(t *testing.T) {
	c, _ := clientWithReplies(t, errorReply(409, "BucketAlreadyOwnedByYou"), errorReply(403, "SignatureDoesNotMatch"))
	for _, want := range []error{nil, harness.ErrLogin} {
		if err := c.CreateBucket(t.Context()); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}

func TestListings(t *testing.T) {
	const page = "<ListBucketResult><Contents><Key>a+%%2B</Key></Contents>%s</ListBucketResult>"
	const truncated = "<IsTruncated>true</IsTruncated>"
	const token = "<NextContinuationToken>t</NextContinuationToken>"
	for fields, want := range map[string]*harness.Listing{
		"<EncodingType>url</EncodingType>": {Keys: []string{"a +"}},
		truncated + token:                  {Keys: []string{"a+%2B"}, Next: "t"},
		token:                              {Keys: []string{"a+%2B"}},
		truncated:                          nil,
	} {
		c, _ := clientWithReplies(t, reply{status: 200, body: fmt.Sprintf(page, fields)})
		done := perform(t, c, harness.Op{F: harness.Scan, Page: &harness.Page{Limit: 1}})
		if !reflect.DeepEqual(done.Listing, want) || (done.Kind == harness.OK) != (want != nil) {
			t.Errorf("with %s: got %v (%s), want %v", fields, done.Listing, done.Error, want)
		}
	}
}
