package cql

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"strconv"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"cartwheel/harness"
	"cartwheel/harness/target/client/login"
)

// Options configure a client. Address is required.
type Options struct {
	Address  string // host:port
	Workload string // "set", "counter" and "list-append" use native types; others use text
	// Level is the consistency level of reads and writes, such as "one" or "quorum". With "serial",
	// the default, every write is a lightweight transaction.
	Level string
	// Rewrite stores a set, list or counter in one text cell, which the client reads, changes and
	// writes back. At the level "serial" counters always work this way, because a counter column
	// does not support conditions.
	Rewrite bool
	// Dial opens a connection; default: over TCP.
	Dial  func(ctx context.Context, network, address string) (net.Conn, error)
	Login login.Login
}

// A column holds the values of a workload.
type column struct{ table, name string }

var (
	textColumn    = column{"cartwheel.cells", "v"}
	setColumn     = column{"cartwheel.cells", "s"}
	listColumn    = column{"cartwheel.cells", "l"}
	counterColumn = column{"cartwheel.counts", "n"}
)

// New returns a client of a node. It connects with the first request.
func New(o Options) (harness.Client, error) {
	level, err := gocql.ParseConsistencyWrapper(cmp.Or(o.Level, "serial"))
	if err != nil {
		return nil, fmt.Errorf("level: %w", err)
	}
	if o.Dial == nil {
		o.Dial = new(net.Dialer).DialContext
	}

	c := &client{o: o, level: level, column: textColumn}
	switch {
	case o.Rewrite:
	case o.Workload == "set":
		c.column = setColumn
	case o.Workload == "list-append":
		c.column = listColumn
	case o.Workload == "counter" && !c.isSerial():
		c.column = counterColumn
	}
	return c, nil
}

type client struct {
	o       Options
	level   gocql.Consistency
	column  column
	session *session // nil: not connected
}

func (c *client) isSerial() bool { return c.level == gocql.Serial || c.level == gocql.LocalSerial }

// collection is a set or a list in the form that histories use.
type collection struct {
	Items []string `json:"items"`
}

func (c *client) Get(ctx context.Context, key string, _ harness.ReadOptions) (r harness.Reading, err error) {
	var value *string
	switch c.column {
	case textColumn:
		err = c.read(ctx, key, &value)
	case counterColumn:
		var n *int64
		if err = c.read(ctx, key, &n); n != nil {
			value = new(strconv.FormatInt(*n, 10))
		}
	default:
		var all collection
		if err = c.read(ctx, key, &all.Items); err == nil && len(all.Items) > 0 {
			var text []byte
			text, err = json.Marshal(all)
			value = new(string(text))
		}
	}

	if err == nil && value != nil {
		r.Siblings = []harness.Sibling{{Value: *value}}
	}
	return r, err
}

func (c *client) Put(
	ctx context.Context, key, value string, _ []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	return harness.Reading{}, c.write(ctx, setText, value, key)
}

func (c *client) Delete(ctx context.Context, key string, _ []byte, _ harness.WriteOptions) (harness.Reading, error) {
	return harness.Reading{}, c.write(ctx, "DELETE FROM "+c.column.table+" WHERE k = ?", key)
}

const (
	setText     = "UPDATE cartwheel.cells SET v = ? WHERE k = ?"
	swapText    = setText + " IF v = ?"
	setExpiring = "UPDATE cartwheel.cells USING TTL ? SET v = ? WHERE k = ?"
)

// nodeLocal is Cassandra's level NODE_LOCAL, which reads only the coordinator's copy. It needs the
// property cassandra.enable_nodelocal_queries (QueryProcessor.java). At ONE any replica may answer.
const nodeLocal gocql.Consistency = 11

func (c *client) Do(ctx context.Context, op harness.Op) (r harness.Reading, err error) {
	if op.F == harness.GetLocal {
		defer func(usual gocql.Consistency) { c.level = usual }(c.level)
		c.level = nodeLocal
	}

	switch {
	case op.Fields != nil && op.F == harness.PutFields:
		return r, c.putFields(ctx, op.Key, op.Fields.Values)
	case op.Fields != nil:
		return c.getFields(ctx, op.Key, op.Fields.Names)
	case op.F == harness.GetLocal:
		return c.Get(ctx, op.Key, harness.ReadOptions{})
	case op.F == harness.Owners:
		r.Owners, err = c.owners(ctx, op.Key)
		return r, err
	case op.Page != nil:
		r.Listing, err = c.scan(ctx, *op.Page)
		return r, err
	case op.TTL > 0:
		return r, c.write(ctx, setExpiring, int(op.TTL.Seconds()), op.Value, op.Key)
	case op.F == harness.CAS:
		return r, c.writeConditionally(ctx, swapText, op.Value, op.Key, op.Element)
	case op.F == harness.PutIfAbsent:
		return r, c.writeConditionally(ctx, swapText, op.Value, op.Key, (*string)(nil))
	case op.F != harness.Add && op.F != harness.Append:
		return r, harness.NotDone(fmt.Errorf("unsupported function %q", op.F))
	case c.column == textColumn:
		return r, c.readModifyWrite(ctx, op)
	}

	var more any = []string{op.Element}
	if c.column == counterColumn {
		if more, err = strconv.ParseInt(op.Element, 10, 64); err != nil {
			return r, harness.NotDone(err)
		}
	}
	return r, c.write(ctx,
		fmt.Sprintf("UPDATE %s SET %s = %[2]s + ? WHERE k = ?", c.column.table, c.column.name), more, op.Key)
}

// readModifyWrite adds to a value by reading it and writing all of it back. Only a lightweight
// transaction notices that another client wrote in between.
func (c *client) readModifyWrite(ctx context.Context, op harness.Op) error {
	var old *string
	if err := c.read(ctx, op.Key, &old); err != nil {
		return harness.NotDone(err)
	}

	add := withElement
	if c.o.Workload == "counter" {
		add = addToCounter
	}

	value, err := add(old, op.Element)
	if err != nil {
		return harness.NotDone(err)
	}
	if !c.isSerial() {
		return c.write(ctx, setText, value, op.Key)
	}
	if err = c.writeConditionally(ctx, swapText, value, op.Key, old); errors.Is(err, harness.ErrOtherValue) {
		return harness.NotDone(errors.New("another client wrote first"))
	}
	return err
}

func withElement(old *string, element string) (string, error) {
	var all collection
	if old != nil {
		if err := json.Unmarshal([]byte(*old), &all); err != nil {
			return "", err
		}
	}
	text, err := json.Marshal(collection{append(all.Items, element)})
	return string(text), err
}

func addToCounter(old *string, amount string) (string, error) {
	more, err := strconv.Atoi(amount)
	if err != nil || old == nil {
		return amount, err
	}
	n, err := strconv.Atoi(*old)
	return strconv.Itoa(n + more), err
}

func (c *client) Close() error {
	if c.session != nil {
		c.session.close()
		c.session = nil
	}
	return nil
}
