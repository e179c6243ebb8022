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
)

// DefaultType is the bucket type of buckets that have no other. Its buckets keep the last write
// only, unless somebody has changed that.
const DefaultType = "default"

// bucket is where all keys are. Runs have a prefix of their own, so one bucket is enough.
const bucket = "cartwheel"

// Options say how a client uses a node. Address is required.
type Options struct {
	Address string // host:port
	Type    string // the bucket type; default: [DefaultType]
	// Strict makes only the key's own nodes count towards a quorum, not those that stand in for
	// them (pr and pw).
	Strict    bool
	Transport http.RoundTripper // default: one connection of the client's own
}

// Abilities returns what clients can do, and what they may expect.
//
// A node that is no owner of a key lets one store a put. If this one says nothing for three
// seconds, it asks another, and then both may store it
// (https://github.com/basho/riak_kv/issues/1188). Clients do not wait that long, so they do not
// know the outcome of such a put.
func Abilities() harness.Abilities {
	return harness.Abilities{
		Can: []string{harness.Get, harness.Put, harness.Delete}, Contexts: true,
		Doubles: true, Collects: true,
	}
}

// New returns a client of a node. It connects with the first request.
func New(o Options) harness.Client {
	if o.Transport == nil {
		o.Transport = &http.Transport{MaxConnsPerHost: 1, DisableCompression: true}
	}
	path := "/buckets/" + bucket + "/keys/"
	if kind := cmp.Or(o.Type, DefaultType); kind != DefaultType {
		path = "/types/" + escaped(kind) + path
	}
	return &client{
		http: &http.Client{Transport: o.Transport}, keys: "http://" + o.Address + path,
		strict: o.Strict,
	}
}

type client struct {
	http   *http.Client
	keys   string // the address of all keys
	strict bool
}

// escaped escapes a part of a path. Riak takes a plus for a space, and Go would remove dots.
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
		// Something has replaced the value already: an empty one, or a delete. The answer to a put
		// does not tell them apart, so it shows nothing.
		return harness.Reading{}, nil
	}
	return a.reading()
}

// Delete needs a token. Without one Riak reads the key itself, and deletes also what the client has
// not seen.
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

// quorum returns the query of a request, with the quorums that the key's own nodes must reach.
func (c *client) quorum(names ...string) url.Values {
	query := make(url.Values)
	for _, name := range names {
		if c.strict {
			query.Set(name, "quorum")
		}
	}
	return query
}

// A request is what a call sends, apart from the key.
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

// call sends a request and returns the answer if it is a success. A missing key is one for a get.
func (c *client) call(ctx context.Context, method, key string, q request) (a answer, err error) {
	if key == "" {
		return a, harness.NotDone(errors.New("no key in Riak is empty"))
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
	if a.status >= 400 && a.status < 500 {
		err = harness.NotDone(err)
	}
	return a, err
}
