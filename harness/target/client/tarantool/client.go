package tarantool

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/tarantool/go-iproto"
	"github.com/tarantool/go-tarantool/v3"

	"cartwheel/harness"
	"cartwheel/harness/target/client/login"
)

// The spaces that the target file creates. The first field of each is the key.
const (
	valuesSpace   = "values"
	countsSpace   = "counts"
	elementsSpace = "elements"
)

// Abilities returns what clients can do.
func Abilities() harness.Abilities {
	return harness.Abilities{Can: []string{harness.Get, harness.Put, harness.Delete, harness.Add}}
}

// Options configure a client. Address is required.
type Options struct {
	Address  string
	Workload string      // decides the space of all keys: "set" and "counter" have their own
	Login    login.Login // default: the user guest
}

// Open returns a client of a node. It connects with the first request.
func Open(o Options) harness.Client {
	c := &client{o: o, space: valuesSpace}
	switch o.Workload {
	case "counter":
		c.space = countsSpace
	case "set":
		c.space = elementsSpace
	}
	return c
}

type client struct {
	o     Options
	space string
	conn  *tarantool.Connection // nil until the first request
}

func (c *client) Get(ctx context.Context, key string, _ harness.ReadOptions) (harness.Reading, error) {
	rows, err := c.do(ctx, tarantool.NewSelectRequest(c.space).Iterator(tarantool.IterEq).
		Key([]any{key}).Context(ctx))
	if err != nil || len(rows) == 0 {
		return harness.Reading{}, err
	}

	items := make([]string, len(rows))
	for i, row := range rows {
		if len(row) < 2 {
			return harness.Reading{}, fmt.Errorf("a row of %s has %d fields", c.space, len(row))
		}
		items[i] = fmt.Sprint(row[1])
	}

	value := items[0]
	if c.space == elementsSpace {
		text, err := json.Marshal(map[string][]string{"items": items})
		if err != nil {
			return harness.Reading{}, err
		}
		value = string(text)
	}
	return harness.Reading{Siblings: []harness.Sibling{{Value: value}}}, nil
}

func (c *client) Put(
	ctx context.Context, key, value string, _ []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	_, err := c.do(ctx, tarantool.NewReplaceRequest(valuesSpace).Tuple([]any{key, value}).Context(ctx))
	return harness.Reading{}, err
}

func (c *client) Delete(ctx context.Context, key string, _ []byte, _ harness.WriteOptions) (harness.Reading, error) {
	rows, err := c.do(ctx, tarantool.NewDeleteRequest(valuesSpace).Key([]any{key}).Context(ctx))
	if err == nil && len(rows) == 0 {
		err = errors.New("the node has no such row")
	}
	return harness.Reading{}, err
}

func (c *client) Do(ctx context.Context, op harness.Op) (harness.Reading, error) {
	var err error
	switch {
	case op.F == harness.Add && c.space == countsSpace:
		amount, parseErr := strconv.ParseInt(op.Element, 10, 64)
		if parseErr != nil {
			return harness.Reading{}, harness.NotDone(parseErr)
		}
		_, err = c.do(ctx, tarantool.NewUpsertRequest(countsSpace).Tuple([]any{op.Key, amount}).
			Operations(tarantool.NewOperations().Add(1, amount)).Context(ctx))
	case op.F == harness.Add:
		_, err = c.do(ctx, tarantool.NewReplaceRequest(elementsSpace).Tuple([]any{op.Key, op.Element}).
			Context(ctx))
	default:
		err = harness.NotDone(fmt.Errorf("unsupported function %q", op.F))
	}
	return harness.Reading{}, err
}

// do sends a request and returns the rows of the response. It reconnects if the last connection
// broke.
func (c *client) do(ctx context.Context, r tarantool.Request) (rows [][]any, err error) {
	if c.conn == nil || c.conn.ClosedNow() {
		conn, err := tarantool.Connect(ctx, c.o.dialer(), tarantool.Opts{})
		if err != nil {
			return nil, harness.NotDone(fmt.Errorf("connect: %w", markAuthError(err)))
		}
		c.conn = conn
	}
	err = c.conn.Do(r).GetTyped(&rows)
	if answer, ok := errors.AsType[tarantool.ServerError](err); ok && slices.Contains(refusalCodes, answer.Code) {
		err = harness.NotDone(err)
	}
	return rows, markAuthError(err)
}

// refusalCodes are the errors with which a node declines to execute a request (src/box/errcode.h of
// Tarantool). Others, such as ER_SYNC_QUORUM_TIMEOUT, can follow a write that replicas have received.
var refusalCodes = []iproto.Error{
	iproto.ER_READONLY, iproto.ER_LOADING, iproto.ER_NO_SUCH_SPACE, iproto.ER_ACCESS_DENIED,
}

func (c *client) Close() error {
	if c.conn == nil || c.conn.ClosedNow() {
		return nil
	}
	return c.conn.Close()
}
