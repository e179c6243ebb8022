package swift

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"cartwheel/harness"
	"cartwheel/harness/target/client/httpjson"
	"cartwheel/harness/target/client/login"
)

// Abilities returns what clients can do.
func Abilities() harness.Abilities {
	return harness.Abilities{
		Can: []string{
			harness.Get, harness.Put, harness.Delete, harness.GetLocal, harness.Owners,
			harness.Scan, harness.PutTTL,
		},
	}
}

// Options configure a client. Address is required.
type Options struct {
	Address string
	Account string // default AUTH_cartwheel
	Newest  bool   // a get asks all replicas
	Login   login.Login
}

// Open returns a client of a proxy server. It connects with the first request.
func Open(o Options) harness.Client {
	c := &client{
		node:      httpjson.New(o.Address, o.Login.HTTP(nil, o.loginScheme())),
		container: "/" + url.PathEscape(cmp.Or(o.Account, "AUTH_cartwheel")) + "/cartwheel",
	}
	if o.Newest {
		c.readHeaders = http.Header{"X-Newest": {"true"}}
	}
	return c
}

type client struct {
	node            *httpjson.Node
	container       string // its path
	readHeaders     http.Header
	containerExists bool // the container is known to exist
}

// call sends a request for an object, after checking once that the container exists. Without the
// container, every object would appear to be missing.
func (c *client) call(ctx context.Context, root, key string, r httpjson.Request, answer any) error {
	if !c.containerExists {
		head := httpjson.Request{Method: http.MethodHead, Path: "/v1" + c.container}
		if err := c.node.Call(ctx, head, nil); err != nil {
			return harness.NotDone(fmt.Errorf("look for the container %s: %w", c.container, err))
		}
		c.containerExists = true
	}
	r.Path = root + c.container + "/" + url.PathEscape(key)
	return c.node.Call(ctx, r, answer)
}

func (c *client) read(ctx context.Context, root, key string) (r harness.Reading, err error) {
	var value string
	err = c.call(ctx, root, key, httpjson.Request{Method: http.MethodGet, Header: c.readHeaders}, &value)
	e, isStatusError := errors.AsType[*httpjson.StatusError](err)
	switch {
	case err == nil:
		r.Siblings = []harness.Sibling{{Value: value}}
	case c.containerExists && isStatusError && e.Status == http.StatusNotFound:
		err = nil
	}
	return r, err
}

func (c *client) Get(ctx context.Context, key string, _ harness.ReadOptions) (harness.Reading, error) {
	return c.read(ctx, "/v1", key)
}

func (c *client) Put(
	ctx context.Context, key, value string, _ []byte, _ harness.WriteOptions,
) (r harness.Reading, err error) {
	return r, c.call(ctx, "/v1", key, httpjson.Request{Method: http.MethodPut, Body: value}, nil)
}

func (c *client) Delete(
	ctx context.Context, key string, _ []byte, _ harness.WriteOptions,
) (r harness.Reading, err error) {
	return r, c.call(ctx, "/v1", key, httpjson.Request{Method: http.MethodDelete}, nil)
}

func (c *client) Do(ctx context.Context, op harness.Op) (r harness.Reading, err error) {
	switch {
	case op.F == harness.GetLocal: // only the proxy of the built-in target has this route
		return c.read(ctx, "/local", op.Key)
	case op.F == harness.Owners:
		return c.owners(ctx, op.Key)
	case op.Page != nil:
		return c.scan(ctx, *op.Page)
	case op.TTL > 0:
		return r, c.call(ctx, "/v1", op.Key, httpjson.Request{
			Method: http.MethodPut, Body: op.Value,
			Header: http.Header{"X-Delete-After": {fmt.Sprint(int(op.TTL.Seconds()))}},
		}, nil)
	}
	return r, harness.NotDone(fmt.Errorf("unsupported function %q", op.F))
}

// owners needs the middleware list_endpoints, which answers with the URLs of an object's replicas.
func (c *client) owners(ctx context.Context, key string) (r harness.Reading, err error) {
	var replicas []string
	err = c.call(ctx, "/endpoints", key, httpjson.Request{Method: http.MethodGet}, &replicas)
	for _, replica := range replicas {
		at, err := url.Parse(replica)
		if err != nil {
			return harness.Reading{}, err
		}
		r.Owners = append(r.Owners, harness.NodeID(at.Hostname()))
	}
	return r, err
}

// scan lists a page of the container. A full page may have a successor.
func (c *client) scan(ctx context.Context, p harness.Page) (harness.Reading, error) {
	query := url.Values{
		"format": {"json"}, "prefix": {p.Prefix}, "marker": {p.After}, "limit": {fmt.Sprint(p.Limit)},
	}
	var objects []struct{ Name string }
	if err := c.node.Call(ctx, httpjson.Request{
		Method: http.MethodGet, Path: "/v1" + c.container + "?" + query.Encode(), Header: c.readHeaders,
	}, &objects); err != nil {
		return harness.Reading{}, err
	}

	page := &harness.Listing{}
	for _, o := range objects {
		page.Keys = append(page.Keys, o.Name)
		if len(objects) >= p.Limit {
			page.Next = o.Name
		}
	}
	return harness.Reading{Listing: page}, nil
}

func (c *client) Close() error { return c.node.Close() }
