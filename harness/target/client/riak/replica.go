package riak

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/target/client/httpjson"
)

// Do calls get-local and owners. Only nodes of the built-in target have the routes for them.
func (c *client) Do(ctx context.Context, op harness.Op) (r harness.Reading, err error) {
	ask := func(what string, answer any) error {
		path := strings.Join(
			[]string{"/replica", what, escapePathSegment(c.bucketType), bucket, escapePathSegment(op.Key)}, "/")
		return c.node.Call(ctx, httpjson.Request{Method: http.MethodGet, Path: path}, answer)
	}

	switch op.F {
	case harness.Owners:
		var nodes []string
		err = ask("owners", &nodes)
		for _, node := range nodes {
			_, host, _ := strings.Cut(node, "@")
			r.Owners = append(r.Owners, harness.NodeID(host))
		}
	case harness.GetLocal:
		var siblings []struct {
			Value   []byte
			Deleted bool
		}
		err = ask("copy", &siblings)
		for _, s := range siblings {
			r.Siblings = append(r.Siblings, harness.Sibling{Value: string(s.Value), Tombstone: s.Deleted})
		}
	default:
		err = harness.NotDone(fmt.Errorf("unsupported function %q", op.F))
	}
	return r, err
}
