package cql

import (
	"context"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"cartwheel/harness"
)

// largePage is the page size for a node that counts rows before it filters them.
const largePage = 5000

// A pageReader returns the keys of a node's page, and the paging state for the next one.
type pageReader func(state []byte, size int) (keys []string, next []byte, err error)

// scan lists a page of a range read, in token order.
func (c *client) scan(ctx context.Context, p harness.Page) (*harness.Listing, error) {
	_, level := c.transactionLevels() // range reads cannot be serial
	return listPage(p, func(state []byte, size int) (keys []string, next []byte, err error) {
		err = c.withSession(ctx, func(s *gocql.Session) error {
			rows := s.Query("SELECT k FROM cartwheel.cells WHERE k >= ? AND k < ? ALLOW FILTERING",
				p.Prefix, p.Prefix+"\U0010FFFF").
				Consistency(level).PageSize(size).PageState(state).IterContext(ctx)
			next = rows.PageState()
			for key := ""; rows.Scan(&key); {
				keys = append(keys, key)
			}
			return rows.Close()
		})
		return keys, next, err
	})
}

// listPage leaves the paging to a node that fills its pages, and the cursor is its paging state.
// ScyllaDB does not, as it counts rows before it filters them (scylladb/scylladb#12102). So after
// a short page the client reads large ones and cuts them. The cursor is then STATE/TOKEN, with the
// token of the last key that was listed.
func listPage(p harness.Page, read pageReader) (*harness.Listing, error) {
	encoded, after, cuts := strings.Cut(p.After, "/")
	state, err := hex.DecodeString(encoded)
	size := p.Limit
	last := int64(math.MinInt64)
	if err == nil && cuts {
		size = largePage
		last, err = strconv.ParseInt(after, 10, 64)
	}
	if err != nil {
		return nil, err
	}

	keys, next, err := read(state, size)
	if err != nil {
		return nil, err
	}

	keys = slices.DeleteFunc(keys, func(key string) bool { return murmur3Token(key) <= last })
	page := &harness.Listing{Keys: keys, Next: hex.EncodeToString(next)}
	switch {
	case cuts && len(keys) > p.Limit:
		page.Keys = keys[:p.Limit]
		page.Next = fmt.Sprintf("%x/%d", state, murmur3Token(keys[p.Limit-1]))
	case len(next) > 0 && (cuts || len(keys) < p.Limit):
		page.Next = fmt.Sprintf("%x/%d", next, last)
	}
	return page, nil
}
