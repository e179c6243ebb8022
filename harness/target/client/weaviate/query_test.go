package weaviate

import (
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	"cartwheel/harness"
)

func TestOwnersAndListings(t *testing.T) {
	owners := harness.Op{F: harness.Owners, Key: "k"}
	scan := func(after string) harness.Op {
		return harness.Op{F: harness.Scan, Page: &harness.Page{Prefix: "k", Limit: 2, After: after}}
	}
	page := func(next string, keys ...string) harness.Reading {
		return harness.Reading{Listing: &harness.Listing{Keys: keys, Next: next}}
	}
	var failure harness.Reading
	for name, c := range map[string]struct {
		op           harness.Op
		asks, answer string
		want         harness.Reading
	}{
		"one shard": {
			owners, "", `{"shardingState":{"shards":[{"replicas":["n3","n1"]}]}}`,
			harness.Reading{Owners: []harness.NodeID{"n3", "n1"}},
		},
		"two shards": {owners, "", `{"shardingState":{"shards":[{},{}]}}`, failure},
		"full page": {
			scan(""), `\"6b\"`, `{"data":{"Get":{"page":[{"key":"6b"},{"key":"6b20"}]}}}`,
			page("6b200", "k", "k "),
		},
		"last page":             {scan("6b200"), `\"6b200\"`, `{"data":{"Get":{"page":[{"key":"6b41"}]}}}`, page("", "kA")},
		"level":                 {scan(""), "consistencyLevel: QUORUM", `{}`, page("")},
		"error with status 200": {scan(""), `\"6bg\"`, `{"errors":[{"message":"down"}]}`, failure},
	} {
		t.Run(name, func(t *testing.T) {
			node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				body, _ := io.ReadAll(r.Body)
				if r.Method == http.MethodPost && !strings.Contains(string(body), c.asks) {
					t.Errorf("the query lacks %s: %s", c.asks, body)
				}
				_, _ = io.WriteString(w, c.answer)
			}))
			defer node.Close()
			got, err := Open(Options{Address: node.Listener.Addr().String()}).(harness.Doer).Do(t.Context(), c.op)
			if !reflect.DeepEqual(got, c.want) || (err != nil) != reflect.DeepEqual(c.want, failure) {
				t.Errorf("got %+v, %v; want %+v", got, err, c.want)
			}
		})
	}
}
