package weaviate

import (
	"context"
	"net/http"

	"cartwheel/harness"
	"cartwheel/harness/target/client/httpjson"
)

// putFields creates an object, or patches it. In a patch, null removes a property (MergeObject in
// usecases/objects/merge.go). Its 404 is indeterminate, because it may come after the merge.
func (c *client) putFields(ctx context.Context, key string, f harness.Fields) error {
	if f.Create {
		return c.upsertObject(ctx, key, f.Values)
	}
	return c.call(ctx, httpjson.Request{
		Method: http.MethodPatch, Path: objectPath(key) + c.query,
		Body: object{Class: className, ID: objectID(key), Properties: f.Values},
	}, nil)
}

// getFields reads the whole object, because only searches can select properties, and they ask one
// replica.
func (c *client) getFields(ctx context.Context, path string, names []string) (r harness.Reading, err error) {
	o, err := c.fetchObject(ctx, path)
	if o == nil {
		return r, err
	}
	r.Fields = make(map[string]string)
	for _, name := range names {
		if value := o.Properties[name]; value != nil {
			r.Fields[name] = *value
		}
	}
	return r, nil
}
