package weaviate

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/google/uuid"

	"cartwheel/harness"
	"cartwheel/harness/target/client/httpjson"
	"cartwheel/harness/target/client/login"
)

const className = "Cartwheel"

// Abilities returns what clients can do.
func Abilities() harness.Abilities {
	return harness.Abilities{Can: []string{harness.Get, harness.Put, harness.Delete, harness.GetLocal}}
}

// Options configure a client. Address is required.
type Options struct {
	Address string
	Level   string         // of reads and writes: "one", "quorum" (default) or "all"
	Name    harness.NodeID // the node's CLUSTER_HOSTNAME, which local reads need
	Login   login.Login    // its token is an API key
	Listed  bool           // puts set the property "key", which scans need
}

// Open returns a client of a node. It connects with the first request.
func Open(o Options) harness.Client {
	level := strings.ToUpper(cmp.Or(o.Level, "quorum"))
	return &client{
		level:  level,
		node:   httpjson.New(o.Address, o.Login.HTTP(nil, login.Scheme{})),
		name:   o.Name,
		listed: o.Listed,
		query:  "?consistency_level=" + url.QueryEscape(level),
	}
}

type client struct {
	node        *httpjson.Node
	name        harness.NodeID
	level       string
	query       string
	listed      bool
	classExists bool // the class is known to exist
}

type object struct {
	Class      string     `json:"class"`
	ID         string     `json:"id"`
	Properties properties `json:"properties"`
}

// properties are "value", "key" and the fields of a row. Nil is null.
type properties = map[string]*string

func objectID(key string) string { return uuid.NewSHA1(uuid.Nil, []byte(key)).String() }

func objectPath(key string) string { return "/v1/objects/" + className + "/" + objectID(key) }

// call sends a request, after checking once that the node has the class. Without the class, a get
// would find nothing, and a put would create an unreplicated class.
func (c *client) call(ctx context.Context, r httpjson.Request, answer any) error {
	if !c.classExists {
		if err := c.node.Call(ctx, httpjson.Request{
			Method: http.MethodGet, Path: "/v1/schema/" + className,
			Header: http.Header{"Consistency": {"false"}}, // the node answers, not the Raft leader
		}, nil); err != nil {
			return harness.NotDone(fmt.Errorf("look for the class %s: %w", className, err))
		}
		c.classExists = true
	}
	return c.node.Call(ctx, r, answer)
}

// isNotFound reports whether an error says that there is no such object.
func (c *client) isNotFound(err error) bool {
	e, ok := errors.AsType[*httpjson.StatusError](err)
	return c.classExists && ok && e.Status == http.StatusNotFound
}

func (c *client) Get(ctx context.Context, key string, _ harness.ReadOptions) (harness.Reading, error) {
	return c.read(ctx, objectPath(key)+c.query)
}

func (c *client) Do(ctx context.Context, op harness.Op) (harness.Reading, error) {
	switch {
	case op.F == harness.GetLocal && c.name != "":
		// This asks one replica and repairs nothing (NodeObject in usecases/replica/finder.go).
		local := objectPath(op.Key) + "?node_name=" + url.QueryEscape(string(c.name))
		if op.Fields != nil {
			return c.getFields(ctx, local, op.Fields.Names)
		}
		return c.read(ctx, local)
	case op.F == harness.GetFields && op.Fields != nil:
		return c.getFields(ctx, objectPath(op.Key)+c.query, op.Fields.Names)
	case op.F == harness.PutFields && op.Fields != nil:
		return harness.Reading{}, c.putFields(ctx, op.Key, *op.Fields)
	case op.F == harness.Owners:
		return c.owners(ctx)
	case op.Page != nil:
		return c.scan(ctx, *op.Page)
	}
	return harness.Reading{}, harness.NotDone(fmt.Errorf("unsupported function %q", op.F))
}

// fetchObject returns an object, or nil if there is none.
func (c *client) fetchObject(ctx context.Context, path string) (*object, error) {
	var o object
	err := c.call(ctx, httpjson.Request{Method: http.MethodGet, Path: path}, &o)
	if c.isNotFound(err) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return &o, nil
}

// lostValueMarker is what an object shows if it has lost its value. It cannot be the empty string,
// because workloads write that, and the loss would look like that write.
const lostValueMarker = "(no value)"

func (c *client) read(ctx context.Context, path string) (r harness.Reading, err error) {
	o, err := c.fetchObject(ctx, path)
	if o != nil {
		r.Siblings = []harness.Sibling{{Value: *cmp.Or(o.Properties["value"], new(lostValueMarker))}}
	}
	return r, err
}

func (c *client) Put(
	ctx context.Context, key, value string, _ []byte, _ harness.WriteOptions,
) (r harness.Reading, err error) {
	return r, c.upsertObject(ctx, key, properties{"value": &value})
}

// upsertObject creates or replaces an object.
func (c *client) upsertObject(ctx context.Context, key string, p properties) (err error) {
	o := object{Class: className, ID: objectID(key), Properties: maps.Clone(p)}
	if c.listed {
		o.Properties["key"] = new(hex.EncodeToString([]byte(key)))
	}

	var answers []struct {
		Result struct {
			Status string
			Errors struct{ Error []struct{ Message string } }
		}
	}

	if err := c.call(ctx, httpjson.Request{
		Method: http.MethodPost, Path: "/v1/batch/objects" + c.query,
		Body: map[string][]object{"objects": {o}},
	}, &answers); err != nil {
		return err
	}
	if len(answers) != 1 {
		return fmt.Errorf("%d results for a batch of one object", len(answers))
	}

	result := answers[0].Result
	for _, e := range result.Errors.Error {
		err = errors.Join(err, errors.New(e.Message))
	}

	if err == nil && result.Status != "SUCCESS" {
		err = fmt.Errorf("the object has the status %q", result.Status)
	}
	return err
}

func (c *client) Delete(
	ctx context.Context, key string, _ []byte, _ harness.WriteOptions,
) (r harness.Reading, err error) {
	return r, c.call(ctx, httpjson.Request{Method: http.MethodDelete, Path: objectPath(key) + c.query}, nil)
}

func (c *client) Close() error { return c.node.Close() }
