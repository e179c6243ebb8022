package riak

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/target/client/httpjson"
	"cartwheel/harness/target/client/login"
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
		MayApplyTwice: true, CollectsTombstones: true,
	}
}

// New returns a client of a node. It connects with the first request.
func New(o Options) harness.Client {
	o.Transport = o.Login.HTTP(o.Transport, login.Scheme{})
	path := "/buckets/" + bucket + "/keys/"
	kind := cmp.Or(o.Type, DefaultType)
	if kind != DefaultType {
		path = "/types/" + escapePathSegment(kind) + path
	}
	return &client{
		http: login.NoRedirectClient(o.Transport), keysURL: "http://" + o.Address + path,
		strict: o.Strict, node: httpjson.New(o.Address, o.Transport), bucketType: kind,
	}
}

type client struct {
	http       *http.Client
	keysURL    string // the URL prefix of keys
	strict     bool
	node       *httpjson.Node // shares the connection of http
	bucketType string
}

// escapePathSegment escapes a path segment. Riak decodes "+" as a space, and Go would remove "."
// and "..".
func escapePathSegment(part string) string {
	if strings.Trim(part, ".") == "" {
		return strings.ReplaceAll(part, ".", "%2E")
	}
	return strings.ReplaceAll(url.PathEscape(part), "+", "%2B")
}

func (c *client) Get(ctx context.Context, key string, _ harness.ReadOptions) (harness.Reading, error) {
	r, err := c.call(ctx, http.MethodGet, key, request{query: c.quorumQuery("pr")})
	if err != nil {
		return harness.Reading{}, err
	}
	return r.toReading()
}

func (c *client) Put(
	ctx context.Context, key, value string, token []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	query := c.quorumQuery("pw")
	query.Set("returnbody", "true") // without it the answer has no context
	r, err := c.call(ctx, http.MethodPut, key, request{query, token, value})
	if err != nil {
		return harness.Reading{}, err
	}
	if len(r.body) == 0 && value != "" {
		// An empty value or a delete has already replaced the value. The response does not say
		// which, so the result has no siblings.
		return harness.Reading{}, nil
	}
	return r.toReading()
}

// Delete requires a token. Without one, Riak would also delete siblings that the client has not
// seen.
func (c *client) Delete(
	ctx context.Context, key string, token []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	if len(token) == 0 {
		return harness.Reading{}, harness.NotDone(errors.New("a delete needs a context"))
	}
	_, err := c.call(ctx, http.MethodDelete, key, request{query: c.quorumQuery("pr", "pw"), token: token})
	return harness.Reading{}, err
}

func (c *client) Close() error {
	c.http.CloseIdleConnections()
	return nil
}

// quorumQuery returns the query of a request. For a strict client it sets the named parameters to
// "quorum".
func (c *client) quorumQuery(names ...string) url.Values {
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

// serverTimeoutMillis returns how long the node may take, in milliseconds: a little less than the
// caller waits, so that the node's own answer arrives in time.
func serverTimeoutMillis(ctx context.Context) string {
	left := defaultTimeout
	if end, ok := ctx.Deadline(); ok {
		left = time.Until(end)
	}
	return strconv.FormatInt(max(1, (left-left/10).Milliseconds()), 10)
}

// call sends a request, and returns an error unless it succeeded. For a get, a missing key counts
// as success.
func (c *client) call(ctx context.Context, method, key string, q request) (h httpResponse, err error) {
	if key == "" {
		return h, harness.NotDone(errors.New("a key in Riak must not be empty"))
	}

	q.query.Set("timeout", serverTimeoutMillis(ctx))
	connected := false
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected = true },
	})
	r, err := http.NewRequestWithContext(ctx, method,
		c.keysURL+escapePathSegment(key)+"?"+q.query.Encode(), strings.NewReader(q.value))
	if err != nil {
		return h, harness.NotDone(err)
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
		return h, harness.NotDone(err)
	} else if err != nil {
		return h, err
	}
	if h, err = readResponse(response); err != nil {
		return h, err
	}
	if h.isSuccess() || method == http.MethodGet && h.isNotFound() {
		return h, nil
	}

	err = fmt.Errorf("status %d: %s", h.status, h.errorText())
	switch {
	case h.status == http.StatusUpgradeRequired: // security is on, and the port is not for HTTPS
		err = harness.NotDone(login.MarkRefused(err))
	case refusalPattern.MatchString(err.Error()):
		err = harness.NotDone(err)
	}
	return h, err
}

// refusalPattern matches the errors with which Riak rejects a request before it asks any replica to
// write (src/riak_kv_wm_object.erl of riak_kv).
var refusalPattern = regexp.MustCompile(`^status (400: Specified \S+ values invalid|404: Unknown bucket type)`)
