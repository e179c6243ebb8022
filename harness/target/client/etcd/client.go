package etcd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"

	"cartwheel/harness"
	"cartwheel/harness/history/txn"
	"cartwheel/harness/optional"
	"cartwheel/harness/target/client/login"
)

var _ optional.LeaderAwareClient = (*client)(nil)

// Abilities returns what clients can do.
func Abilities() harness.Abilities {
	return harness.Abilities{Decrements: true, Can: slices.Concat(harness.Functions(),
		txn.Functions(), []string{harness.GetLocal, harness.Scan, harness.PutIfAbsent})}
}

// Options configure a client. Address is required.
type Options struct {
	Address      string
	Workload     string // says whether Add changes a "counter" or a set
	Serializable bool   // reads come from the member's own copy, which may be old
	Login        login.Login
}

// Open returns a client of a member.
func Open(o Options) harness.Client {
	return &client{
		http:         login.NoRedirectClient(authenticatingTransport(o.Login.Transport(), o.Address, o.Login)),
		url:          "http://" + o.Address + "/v3/",
		counts:       o.Workload == "counter",
		serializable: o.Serializable,
	}
}

type client struct {
	http         *http.Client
	url          string
	counts       bool
	serializable bool
}

// The field names are those of etcd's API. Keys and values are base64 in JSON, which is how Go
// encodes []byte.
type (
	keyValue struct {
		Key      []byte `json:"key"`
		Value    []byte `json:"value,omitempty"`
		Revision string `json:"mod_revision,omitempty"`
		Lease    string `json:"lease,omitempty"`
	}
	rangeRequest struct {
		Key          []byte `json:"key"`
		Serializable bool   `json:"serializable,omitempty"`
		Revision     string `json:"revision,omitempty"` // to read; empty: the latest
		End          []byte `json:"range_end,omitempty"`
		Limit        int    `json:"limit,omitempty"`
		KeysOnly     bool   `json:"keys_only,omitempty"`
	}
	comparison struct {
		Key      []byte `json:"key"`
		Target   string `json:"target"`
		Result   string `json:"result"`
		Value    []byte `json:"value,omitempty"`
		Revision string `json:"mod_revision,omitempty"`
	}
	operation struct {
		Put *keyValue `json:"requestPut"`
	}
	transaction struct {
		Compare []comparison `json:"compare"`
		Success []operation  `json:"success"`
	}
	response struct {
		Pairs     []keyValue `json:"kvs"`
		Succeeded bool       `json:"succeeded"`
		More      bool       `json:"more"`
		Lease     string     `json:"ID"`

		Leader string `json:"leader"` // only in the status of a member
		Header struct {
			Member   string `json:"member_id"`
			Revision string `json:"revision"`
		} `json:"header"`
	}
)

func (c *client) Get(ctx context.Context, key string, _ harness.ReadOptions) (harness.Reading, error) {
	v, err := c.read(ctx, key, c.serializable)
	if err != nil || v == nil {
		return harness.Reading{}, err
	}
	return harness.Reading{Siblings: []harness.Sibling{{Value: string(v.Value)}}}, nil
}

// read returns a key's value and revision, or nil if the key does not exist.
func (c *client) read(ctx context.Context, key string, serializable bool) (*keyValue, error) {
	r, err := c.call(ctx, "kv/range", rangeRequest{Key: []byte(key), Serializable: serializable})
	if err != nil || len(r.Pairs) == 0 {
		return nil, err
	}
	return &r.Pairs[0], nil
}

func (c *client) Put(
	ctx context.Context, key, value string, _ []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	_, err := c.call(ctx, "kv/put", keyValue{Key: []byte(key), Value: []byte(value)})
	return harness.Reading{}, err
}

func (c *client) Delete(ctx context.Context, key string, _ []byte, _ harness.WriteOptions) (harness.Reading, error) {
	_, err := c.call(ctx, "kv/deleterange", rangeRequest{Key: []byte(key)})
	return harness.Reading{}, err
}

func (c *client) Do(ctx context.Context, op harness.Op) (harness.Reading, error) {
	key := []byte(op.Key)
	switch {
	case op.F == harness.GetLocal:
		local := *c
		local.serializable = true
		return local.Get(ctx, op.Key, harness.ReadOptions{})
	case op.Page != nil:
		return c.scan(ctx, *op.Page)
	case op.TTL > 0:
		granted, err := c.call(ctx, "lease/grant", map[string]int{"TTL": int(op.TTL.Seconds())})
		if err != nil {
			return harness.Reading{}, harness.NotDone(err)
		}
		_, err = c.call(ctx, "kv/put", keyValue{Key: key, Value: []byte(op.Value), Lease: granted.Lease})
		return harness.Reading{}, err
	case op.F == harness.CAS, op.F == harness.PutIfAbsent:
		condition := comparison{Key: key, Target: "VALUE", Result: "EQUAL", Value: []byte(op.Element)}
		if op.F == harness.PutIfAbsent {
			condition = comparison{Key: key, Target: "MOD", Result: "EQUAL", Revision: "0"}
		}
		done, err := c.putIf(ctx, key, condition, op.Value)
		if err == nil && !done {
			err = harness.ErrOtherValue
		}
		return harness.Reading{}, err
	case op.F == harness.Add && c.counts:
		return harness.Reading{}, c.readModifyWrite(
			ctx,
			op.Key,
			func(old string) (string, error) { return addToCounter(old, op.Element) },
		)
	case op.F == harness.Add || op.F == harness.Append:
		return harness.Reading{}, c.readModifyWrite(
			ctx,
			op.Key,
			func(old string) (string, error) { return appendToList(old, op.Element) },
		)
	}
	return c.runTransaction(ctx, op)
}

// scan lists a page. Its token is its last key.
func (c *client) scan(ctx context.Context, p harness.Page) (harness.Reading, error) {
	r, err := c.call(ctx, "kv/range", rangeRequest{
		Key:          []byte(max(p.Prefix, p.After+"\x00")),
		End:          []byte(p.Prefix + "\xff"), // no text has this byte
		Limit:        p.Limit,
		KeysOnly:     true,
		Serializable: c.serializable,
	})
	if err != nil {
		return harness.Reading{}, err
	}

	page := &harness.Listing{}
	for _, found := range r.Pairs {
		page.Keys = append(page.Keys, string(found.Key))
		if r.More {
			page.Next = string(found.Key)
		}
	}
	return harness.Reading{Listing: page}, nil
}

// readModifyWrite replaces a key's value by next(value). It retries if the key has changed
// meanwhile.
func (c *client) readModifyWrite(ctx context.Context, key string, next func(string) (string, error)) error {
	for {
		v, err := c.read(ctx, key, false)
		if err != nil {
			return harness.NotDone(err)
		}
		old, condition := "", comparison{Key: []byte(key), Target: "MOD", Result: "EQUAL", Revision: "0"}
		if v != nil {
			old, condition.Revision = string(v.Value), v.Revision
		}
		value, err := next(old)
		if err != nil {
			return harness.NotDone(err)
		}
		if done, err := c.putIf(ctx, []byte(key), condition, value); done || err != nil {
			return err
		}
	}
}

func (c *client) putIf(ctx context.Context, key []byte, condition comparison, value string) (bool, error) {
	r, err := c.call(
		ctx,
		"kv/txn",
		transaction{[]comparison{condition}, []operation{{&keyValue{Key: key, Value: []byte(value)}}}},
	)
	return r.Succeeded, err
}

func addToCounter(old, amount string) (string, error) {
	n, err := strconv.Atoi(amount)
	if err != nil {
		return "", err
	}
	if old != "" {
		was, err := strconv.Atoi(old)
		if err != nil {
			return "", err
		}
		n += was
	}
	return strconv.Itoa(n), nil
}

func appendToList(old, element string) (string, error) {
	var value struct {
		Items []string `json:"items"`
	}
	if old != "" {
		if err := json.Unmarshal([]byte(old), &value); err != nil {
			return "", err
		}
	}
	value.Items = append(slices.Clip(value.Items), element)
	text, err := json.Marshal(value)
	return string(text), err
}

// responseBytesMax limits the size of an answer. No workload has values of this size.
const responseBytesMax = 64 << 20

func (c *client) call(ctx context.Context, what string, request any) (a response, err error) {
	body, err := json.Marshal(request)
	if err != nil {
		return a, harness.NotDone(err)
	}

	r, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url+what, bytes.NewReader(body))
	if err != nil {
		return a, harness.NotDone(err)
	}

	response, err := c.http.Do(r)
	if dial, ok := errors.AsType[*net.OpError](err); ok && dial.Op == "dial" {
		return a, harness.NotDone(err)
	} else if err != nil {
		return a, err
	}

	text, err := io.ReadAll(io.LimitReader(response.Body, responseBytesMax))
	if err = errors.Join(err, response.Body.Close()); err != nil {
		return a, err
	}
	if response.StatusCode != http.StatusOK {
		return a, responseError(response, text)
	}
	if err := json.Unmarshal(text, &a); err != nil {
		return a, fmt.Errorf("status %s: %w", response.Status, err)
	}
	return a, nil
}

func (c *client) Leads(ctx context.Context) (bool, error) {
	r, err := c.call(ctx, "maintenance/status", struct{}{})
	return err == nil && r.Leader != "" && r.Leader == r.Header.Member, err
}

func (c *client) Close() error {
	c.http.CloseIdleConnections()
	return nil
}
