package riak

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/target/httpjson"
	"cartwheel/internal/target/login"
)

// DefaultType is Riak's default bucket type. Unless reconfigured, it keeps only the last write.
const DefaultType = "default"

// bucket holds all keys. Each run prefixes its keys, so one bucket is enough.
const bucket = "cartwheel"

// Options configure a client. Address is required.
type Options struct {
	Address string // host:port
	Type    string // the bucket type; default: [DefaultType]
	// Strict counts only a key's primary replicas toward a quorum, and no fallback nodes (pr and
	// pw).
	Strict    bool
	Transport http.RoundTripper // default: one dedicated connection
	Login     login.Login
}

// Abilities returns the functions that clients support, and declares that puts may be duplicated.
//
// A node that does not own a key forwards a put to an owner. If that owner does not answer within
// three seconds, the node tries another, and both may store the put
// (https://github.com/basho/riak_kv/issues/1188). Clients time out earlier, so such a put is
// indeterminate.
func Abilities() harness.Abilities {
	return harness.Abilities{
		Can: []string{harness.Get, harness.Put, harness.Delete}, Contexts: true,
		Doubles: true, Collects: true,
	}
}

// New returns a client of a node. It connects with the first request.
func New(o Options) harness.Client {
	o.Transport = o.Login.HTTP(o.Transport, login.Scheme{})
	path := "/buckets/" + bucket + "/keys/"
	kind := cmp.Or(o.Type, DefaultType)
	if kind != DefaultType {
		path = "/types/" + escaped(kind) + path
	}
	return &client{
		http: login.Client(o.Transport), keys: "http://" + o.Address + path,
		strict: o.Strict, node: httpjson.New(o.Address, o.Transport), kind: kind,
	}
}

type client struct {
	http   *http.Client
	keys   string // the URL prefix of keys
	strict bool
	node   *httpjson.Node // shares the connection of http
	kind   string         // the bucket type
}

// escaped escapes a path segment. Riak decodes "+" as a space, and Go would remove "." and "..".
func escaped(part string) string {
	if strings.Trim(part, ".") == "" {
		return strings.ReplaceAll(part, ".", "%2E")
	}
	return strings.ReplaceAll(url.PathEscape(part), "+", "%2B")
}

func (c *client) Get(ctx context.Context, key string, _ harness.ReadOptions) (harness.Reading,
	error,
) {
	a, err := c.call(ctx, http.MethodGet, key, request{query: c.quorum("pr")})
	if err != nil {
		return harness.Reading{}, err
	}
	return a.reading()
}

func (c *client) Put(
	ctx context.Context,
	key, value string,
	token []byte,
	_ harness.WriteOptions,
) (harness.Reading, error) {
	query := c.quorum("pw")
	query.Set("returnbody", "true") // without it the answer has no context
	a, err := c.call(ctx, http.MethodPut, key, request{query, token, value})
	if err != nil {
		return harness.Reading{}, err
	}
	if len(a.body) == 0 && value != "" {
		// An empty value or a delete has already replaced the value. The response does not say
		// which, so the result has no siblings.
		return harness.Reading{}, nil
	}
	return a.reading()
}

// Delete requires a token. Without one, Riak would also delete siblings that the client has not
// seen.
func (c *client) Delete(
	ctx context.Context,
	key string,
	token []byte,
	_ harness.WriteOptions,
) (harness.Reading, error) {
	if len(token) == 0 {
		return harness.Reading{}, harness.NotDone(errors.New("a delete needs a context"))
	}
	_, err := c.call(ctx, http.MethodDelete, key, request{query: c.quorum("pr", "pw"), token: token})
	return harness.Reading{}, err
}

func (c *client) Close() error {
	c.http.CloseIdleConnections()
	return nil
}

// quorum returns the query of a request. For a strict client it sets the named parameters to
// "quorum".
func (c *client) quorum(names ...string) url.Values {
	query := make(url.Values)
	for _, name := range names {
		if c.strict {
			query.Set(name, "quorum")
		}
	}
	return query
}

// A request holds the query, context and body of a call.
type request struct {
	query url.Values
	token []byte
	value string // of a put
}

// defaultTimeout is how long a node may take if the caller has no deadline.
const defaultTimeout = 10 * time.Second

// timeout returns how long the node may take, in milliseconds: a little less than the caller
// waits, so that the node's own answer arrives in time.
func timeout(ctx context.Context) string {
	left := defaultTimeout
	if end, ok := ctx.Deadline(); ok {
		left = time.Until(end)
	}
	return strconv.FormatInt(max(1, (left-left/10).Milliseconds()), 10)
}

// call sends a request, and returns an error unless it succeeded. For a get, a missing key counts
// as success.
func (c *client) call(ctx context.Context, method, key string, q request) (a answer, err error) {
	if key == "" {
		return a, harness.NotDone(errors.New("a key in Riak must not be empty"))
	}
	q.query.Set("timeout", timeout(ctx))
	connected := false
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected = true },
	})
	r, err := http.NewRequestWithContext(ctx, method, c.keys+escaped(key)+"?"+q.query.Encode(),
		strings.NewReader(q.value))
	if err != nil {
		return a, harness.NotDone(err)
	}
	if method != http.MethodPut {
		r.Body, r.ContentLength = http.NoBody, 0
	} else {
		r.Header.Set("Content-Type", "application/octet-stream")
	}
	// With multipart/mixed alone Riak refuses to show a single value.
	r.Header.Set("Accept", "multipart/mixed, */*;q=0.9")
	if len(q.token) > 0 {
		r.Header.Set(clockHeader, string(q.token))
	}
	response, err := c.http.Do(r)
	if err != nil && !connected {
		return a, harness.NotDone(err)
	} else if err != nil {
		return a, err
	}
	if a, err = read(response); err != nil {
		return a, err
	}
	if a.ok() || method == http.MethodGet && a.missing() {
		return a, nil
	}
	err = fmt.Errorf("status %d: %s", a.status, a.reason())
	if a.status == http.StatusUpgradeRequired { // security is on, and the port is not for HTTPS
		err = login.Refused(err)
	}
	if a.status >= 400 && a.status < 500 {
		err = harness.NotDone(err)
	}
	return a, err
}
