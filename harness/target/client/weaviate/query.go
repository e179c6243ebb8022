package weaviate

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"

	"cartwheel/harness"
	"cartwheel/harness/target/client/httpjson"
)

// owners needs REPLICA_MOVEMENT_ENABLED, and a class with one shard. The Raft leader answers.
func (c *client) owners(ctx context.Context) (r harness.Reading, err error) {
	var answer struct {
		ShardingState struct {
			Shards []struct{ Replicas []harness.NodeID }
		}
	}
	if err := c.call(ctx, httpjson.Request{
		Method: http.MethodGet, Path: "/v1/replication/sharding-state?collection=" + className,
	}, &answer); err != nil {
		return r, err
	}

	shards := answer.ShardingState.Shards
	if len(shards) != 1 {
		return r, fmt.Errorf("the class %s has %d shards; owners needs one", className, len(shards))
	}
	return harness.Reading{Owners: shards[0].Replicas}, nil
}

// scanQuery selects a range of keys. They are in hexadecimal, because the index trims spaces and
// sorting ignores case. So "g" follows every digit. One replica chooses the objects, but above the
// level ONE it compares them with the others and repairs them.
const scanQuery = `{Get {page: ` + className + `(limit: %d, sort: {path: "key", order: asc},
	consistencyLevel: %s, where: {operator: And, operands: [
		{path: "key", operator: GreaterThanEqual, valueText: %q},
		{path: "key", operator: LessThan, valueText: "%xg"}]}) {key}}}`

// scan lists a page from the inverted index of one replica. A full page may have a successor.
func (c *client) scan(ctx context.Context, p harness.Page) (r harness.Reading, err error) {
	var answer struct {
		Data struct {
			Get struct{ Page []struct{ Key string } }
		}
		Errors []struct{ Message string }
	}

	from := max("0", hex.EncodeToString([]byte(p.Prefix)), p.After)
	if err := c.call(ctx, httpjson.Request{
		Method: http.MethodPost, Path: "/v1/graphql",
		Body: map[string]string{"query": fmt.Sprintf(scanQuery, p.Limit, c.level, from, p.Prefix)},
	}, &answer); err != nil {
		return r, err
	}
	if len(answer.Errors) > 0 {
		return r, errors.New(answer.Errors[0].Message)
	}

	page := &harness.Listing{}
	for _, o := range answer.Data.Get.Page {
		key, err := hex.DecodeString(o.Key)
		if err != nil {
			return r, fmt.Errorf("decode the key %q: %w", o.Key, err)
		}
		if page.Keys = append(page.Keys, string(key)); len(page.Keys) >= p.Limit {
			page.Next = o.Key + "0"
		}
	}
	return harness.Reading{Listing: page}, nil
}
