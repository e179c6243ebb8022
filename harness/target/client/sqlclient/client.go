package sqlclient

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/history/txn"
	"cartwheel/harness/target/client/login"
)

// A Dialect holds the connector, statements and error codes of one kind of database.
type Dialect struct {
	connector func(address string, settings map[string]string, l login.Login) (driver.Connector, error)
	// The parameters of the statements: create has none; get and delete have the key; put, append
	// and increment have the key and the value; cas has the new value, the key and the old value.
	create, get, delete, put, append, increment, cas string
	// isRolledBack reports whether an error proves that the transaction has no effect.
	isRolledBack func(error) bool
	// isStatementRejected reports whether an error proves that a statement has no effect. Its
	// transaction may still be open.
	isStatementRejected func(error) bool
	isMissingTable      func(error) bool
	// isAccessDenied reports whether an error refuses a login, or a statement for lack of
	// privileges.
	isAccessDenied func(error) bool
	// multiPrimary is set if a node may accept writes before it has received the writes of other
	// nodes.
	multiPrimary bool
}

// Abilities returns what clients can do.
func Abilities() harness.Abilities {
	return harness.Abilities{Can: append(harness.Functions(), txn.Functions()...)}
}

var isolationLevels = map[string]sql.IsolationLevel{
	"serializable": sql.LevelSerializable, "repeatable-read": sql.LevelRepeatableRead,
	"read-committed": sql.LevelReadCommitted, "read-uncommitted": sql.LevelReadUncommitted,
}

// New returns a client of the server at an address. It connects with the first operation. The
// settings are "isolation", "database" and, for PostgreSQL, "sslmode". All are optional.
func New(d Dialect, address, workload string, settings map[string]string, l login.Login) (harness.Client, error) {
	level, known := isolationLevels[cmp.Or(settings["isolation"], "serializable")]
	if !known {
		return nil, fmt.Errorf("setting isolation: %q is none of serializable, repeatable-read, "+
			"read-committed, read-uncommitted", settings["isolation"])
	}
	connector, err := d.connector(address, settings, l)
	if err != nil {
		return nil, err
	}
	return &client{dialect: d, db: sql.OpenDB(connector), level: level, workload: workload}, nil
}

type client struct {
	dialect  Dialect
	db       *sql.DB
	level    sql.IsolationLevel
	workload string
}

// withConn calls f with a connection, and marks definite errors. Unlike sql.DB, a sql.Conn never
// retries a statement.
func (c *client) withConn(ctx context.Context, f func(*sql.Conn) error) error {
	conn, err := c.db.Conn(ctx)
	if err == nil {
		defer func() { _ = conn.Close() }() // it fails only if the connection is already closed
		err = f(conn)
	}
	if c.dialect.isAccessDenied(err) {
		return harness.NotDone(login.MarkRefused(err))
	}
	if d := c.dialect; conn == nil || d.isRolledBack(err) || d.isStatementRejected(err) || d.isMissingTable(err) {
		return harness.NotDone(err)
	}
	return err
}

func (c *client) Get(ctx context.Context, key string, _ harness.ReadOptions) (r harness.Reading, err error) {
	var value string
	err = c.withConn(ctx, func(conn *sql.Conn) error {
		err := conn.QueryRowContext(ctx, c.dialect.get, key).Scan(&value)
		if c.dialect.isMissingTable(err) {
			if _, err = conn.ExecContext(ctx, c.dialect.create); err == nil {
				err = conn.QueryRowContext(ctx, c.dialect.get, key).Scan(&value)
			}
		}
		return err
	})
	if errors.Is(err, sql.ErrNoRows) {
		return r, nil
	} else if err != nil {
		return r, err
	}
	if c.workload == "set" || c.workload == "list-append" {
		value = `{"items":[` + strings.TrimPrefix(value, ",") + "]}"
	}
	return harness.Reading{Siblings: []harness.Sibling{{Value: value}}}, nil
}

// exec runs one statement, and returns the number of rows that it matched.
func (c *client) exec(ctx context.Context, statement string, args ...any) (rows int64, err error) {
	err = c.withConn(ctx, func(conn *sql.Conn) error {
		result, err := conn.ExecContext(ctx, statement, args...)
		if err == nil {
			rows, err = result.RowsAffected()
		}
		return err
	})
	return rows, err
}

func (c *client) Put(
	ctx context.Context, key, value string, _ []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	_, err := c.exec(ctx, c.dialect.put, key, value)
	return harness.Reading{}, err
}

func (c *client) Delete(ctx context.Context, key string, _ []byte, _ harness.WriteOptions) (harness.Reading, error) {
	rows, err := c.exec(ctx, c.dialect.delete, key)
	if err == nil && rows == 0 && c.dialect.multiPrimary {
		// The node replicates nothing for this delete, so a put that the node has not received yet
		// would survive. The delete must therefore not count as acknowledged.
		err = errors.New("the node has no such row")
	}
	return harness.Reading{}, err
}

func (c *client) Do(ctx context.Context, op harness.Op) (r harness.Reading, err error) {
	switch {
	case op.F == harness.CAS:
		var rows int64
		rows, err = c.exec(ctx, c.dialect.cas, op.Value, op.Key, op.Element)
		if err == nil && rows == 0 {
			err = harness.ErrOtherValue
		}
	case op.F == harness.Add && c.workload == "counter":
		_, err = c.exec(ctx, c.dialect.increment, op.Key, op.Element)
	case op.F == harness.Add || op.F == harness.Append:
		element, _ := json.Marshal(op.Element) // a string always has an encoding
		_, err = c.exec(ctx, c.dialect.append, op.Key, ","+string(element))
	default:
		err = c.withConn(ctx, func(conn *sql.Conn) (err error) {
			r.Result, err = c.transact(ctx, conn, op)
			return err
		})
	}
	return r, err
}

func (c *client) transact(ctx context.Context, conn *sql.Conn, op harness.Op) (json.RawMessage, error) {
	tx, err := conn.BeginTx(ctx, &sql.TxOptions{Isolation: c.level})
	if err != nil {
		return nil, harness.NotDone(err)
	}

	result, err := txn.Execute(ctx, txKeyAccessor{tx, c.dialect}, op)
	if err != nil {
		if tx.Rollback() != nil {
			discardConn(conn)
		}
		return nil, harness.NotDone(err)
	}

	if err := tx.Commit(); err != nil {
		if !c.dialect.isRolledBack(err) {
			discardConn(conn)
		}
		return nil, fmt.Errorf("commit: %w", err)
	}
	return result, nil
}

// discardConn closes a connection whose transaction may still be open. If the connection were
// reused, MySQL would commit that transaction at the next BEGIN.
func discardConn(conn *sql.Conn) {
	_ = conn.Raw(func(any) error { return driver.ErrBadConn })
}

func (c *client) Close() error { return c.db.Close() }

// txKeyAccessor implements [txn.KeyAccessor].
type txKeyAccessor struct {
	tx      *sql.Tx
	dialect Dialect
}

func (c txKeyAccessor) Get(ctx context.Context, key string) (value string, err error) {
	err = c.tx.QueryRowContext(ctx, c.dialect.get, key).Scan(&value)
	if errors.Is(err, sql.ErrNoRows) {
		return "", nil
	}
	return value, err
}

func (c txKeyAccessor) Put(ctx context.Context, key, value string) error {
	_, err := c.tx.ExecContext(ctx, c.dialect.put, key, value)
	return err
}

func (c txKeyAccessor) Append(ctx context.Context, key, text string) error {
	_, err := c.tx.ExecContext(ctx, c.dialect.append, key, text)
	return err
}
