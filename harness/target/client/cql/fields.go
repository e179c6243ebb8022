package cql

import (
	"context"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
)

// getFields reads columns of a row. Their names come from the harness, never from the store.
func (c *client) getFields(ctx context.Context, key string, names []string) (r harness.Reading, err error) {
	values := make([]*string, len(names))
	targets := make([]any, len(names))
	for i := range values {
		targets[i] = &values[i]
	}
	if err := c.readColumns(ctx, textColumn.table, key, names, targets); err != nil {
		return r, err
	}

	r.Fields = make(map[string]string)
	for i, value := range values {
		if value != nil {
			r.Fields[names[i]] = *value
		}
	}
	return r, nil
}

// putFields sets columns of a row. An update creates a missing row, and null is a tombstone.
func (c *client) putFields(ctx context.Context, key string, fields map[string]*string) error {
	var assignments []string
	var values []any
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		assignments = append(assignments, name+" = ?")
		values = append(values, fields[name])
	}
	return c.write(ctx,
		"UPDATE "+textColumn.table+" SET "+strings.Join(assignments, ", ")+" WHERE k = ?", append(values, key)...)
}
