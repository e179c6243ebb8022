package swift

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"cartwheel/harness"
	"cartwheel/harness/target/httpjson"
	"cartwheel/internal/target/login"
)

// Abilities returns what clients can do.
func Abilities() harness.Abilities {
	return harness.Abilities{
		Can: []string{harness.Get, harness.Put, harness.Delete, harness.GetLocal},
	}
}

// New returns a client of the proxy server at host:port. With newest set, a get asks all replicas.
// It connects with the first request.
func New(address string, newest bool) harness.Client {
	return Open(Options{Address: address, Newest: newest})
}

// Options configure a client, see [New]. Address is required.
type Options struct {
	Address string
	Account string // default AUTH_cartwheel
	Newest  bool
	Login   login.Login
}

// Open is [New] with a login.
func Open(o Options) harness.Client {
	c := &client{
		node:      httpjson.New(o.Address, o.Login.HTTP(nil, o.scheme())),
		container: "/" + url.PathEscape(cmp.Or(o.Account, "AUTH_cartwheel")) + "/cartwheel",
	}
	if o.Newest {
		c.reads = http.Header{"X-Newest": {"true"}}
	}
	return c
}

type client struct {
	node      *httpjson.Node
	container string // its path
	reads     http.Header
	checked   bool // the container is known to exist
}

// call sends a request for an object, after checking once that the container exists. Without the
// container, every object would appear to be missing.
func (c *client) call(ctx context.Context, root, key string, r httpjson.Request, answer any) error {
	if !c.checked {
		head := httpjson.Request{Method: http.MethodHead, Path: "/v1" + c.container}
		if err := c.node.Call(ctx, head, nil); err != nil {
			return harness.NotDone(fmt.Errorf("look for the container %s: %w", c.container, err))
		}
		c.checked = true
	}
	r.Path = root + c.container + "/" + url.PathEscape(key)
	return c.node.Call(ctx, r, answer)
}

func (c *client) read(ctx context.Context, root, key string) (r harness.Reading, err error) {
	var value string
	err = c.call(ctx, root, key, httpjson.Request{Method: http.MethodGet, Header: c.reads}, &value)
	var e *httpjson.StatusError
	switch {
	case err == nil:
		r.Siblings = []harness.Sibling{{Value: value}}
	case c.checked && errors.As(err, &e) && e.Status == http.StatusNotFound:
		err = nil
	}
	return r, err
}

func (c *client) Get(ctx context.Context, key string, _ harness.ReadOptions) (harness.Reading,
	error,
) {
	return c.read(ctx, "/v1", key)
}

func (c *client) Put(ctx context.Context, key, value string, _ []byte, _ harness.WriteOptions) (
	r harness.Reading, err error,
) {
	return r, c.call(ctx, "/v1", key, httpjson.Request{Method: http.MethodPut, Body: value}, nil)
}

func (c *client) Delete(ctx context.Context, key string, _ []byte, _ harness.WriteOptions) (
	r harness.Reading, err error,
) {
	return r, c.call(ctx, "/v1", key, httpjson.Request{Method: http.MethodDelete}, nil)
}

// Do reads the node's local replica. Only the proxy of the built-in target has the route for this.
func (c *client) Do(ctx context.Context, op harness.Op) (harness.Reading, error) {
	if op.F != harness.GetLocal {
		return harness.Reading{}, harness.NotDone(fmt.Errorf("unsupported function %q", op.F))
	}
	return c.read(ctx, "/local", op.Key)
}

func (c *client) Close() error { return c.node.Close() }
