package sqlclient

import (
	"context"
	"database/sql/driver"
	"io"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	"cartwheel/harness"
	"cartwheel/harness/history/txn"
	"cartwheel/harness/target/client/login"
)

// A failingConn returns an error for statements that begin with a given keyword.
type failingConn struct {
	driver.Conn
	word     string
	err      error
	attempts int
	closed   bool
}

func (f *failingConn) run(statement string) error {
	if !strings.HasPrefix(statement, f.word) {
		return nil
	}
	f.attempts++
	return f.err
}

func (f *failingConn) Connect(context.Context) (driver.Conn, error) { return f, nil }
func (f *failingConn) Driver() driver.Driver                        { return nil }
func (f *failingConn) Close() error                                 { f.closed = true; return nil }
func (f *failingConn) Commit() error                                { return f.run("COMMIT") }
func (f *failingConn) Rollback() error                              { return nil }

func (f *failingConn) BeginTx(context.Context, driver.TxOptions) (driver.Tx, error) {
	return f, f.run("BEGIN")
}

func (f *failingConn) ExecContext(_ context.Context, statement string, _ []driver.NamedValue) (driver.Result, error) {
	if strings.HasPrefix(statement, "DELETE") {
		return driver.RowsAffected(0), f.run(statement)
	}
	return driver.RowsAffected(1), f.run(statement)
}

func TestWritesAreIndeterminateUnlessTheyCertainlyFailed(t *testing.T) {
	put := harness.Op{F: harness.Put, Key: "x", Value: "1"}
	transaction := harness.Op{F: txn.Txn, Args: []byte(`[["append","x",1]]`)}
	conflict, shutdown := &pgconn.PgError{Code: "40001"}, &pgconn.PgError{Code: "57P01"}
	deadlock, notReady := &mysql.MySQLError{Number: 1213}, &mysql.MySQLError{Number: 1047}
	lockTimeout, duringCommit := &mysql.MySQLError{Number: 1205}, &mysql.MySQLError{Number: 1180}
	remove := harness.Op{F: harness.Delete, Key: "x"}
	for _, c := range []struct {
		dialect Dialect
		op      harness.Op
		at      string
		err     error
		want    harness.Kind
		closes  bool
	}{
		{Postgres(), put, "INSERT", conflict, harness.Fail, false},
		{Postgres(), put, "INSERT", shutdown, harness.Info, false},
		{Postgres(), put, "INSERT", driver.ErrBadConn, harness.Info, true},
		{Postgres(), remove, "DELETE", nil, harness.OK, false},
		{Postgres(), transaction, "BEGIN", io.EOF, harness.Fail, false},
		{Postgres(), transaction, "INSERT", io.EOF, harness.Fail, false},
		{Postgres(), transaction, "COMMIT", conflict, harness.Fail, false},
		{Postgres(), transaction, "COMMIT", shutdown, harness.Info, true},
		{Postgres(), transaction, "COMMIT", driver.ErrBadConn, harness.Info, true},
		{Postgres(), transaction, "COMMIT", nil, harness.OK, false},
		{MySQL(), put, "INSERT", notReady, harness.Fail, false},
		{MySQL(), put, "INSERT", lockTimeout, harness.Fail, false},
		{MySQL(), put, "INSERT", duringCommit, harness.Info, false},
		{MySQL(), remove, "DELETE", nil, harness.Info, false},
		{MySQL(), transaction, "COMMIT", deadlock, harness.Fail, false},
		{MySQL(), transaction, "COMMIT", notReady, harness.Fail, true},
		{MySQL(), transaction, "COMMIT", lockTimeout, harness.Fail, true},
	} {
		conn, d := &failingConn{word: c.at, err: c.err}, c.dialect
		d.connector = func(string, map[string]string, login.Login) (driver.Connector, error) { return conn, nil }
		client, err := New(d, "", "register", nil, login.Login{})
		if err != nil {
			t.Fatal(err)
		}
		done := harness.Perform(t.Context(), client, c.op, harness.ReadOptions{}, harness.WriteOptions{})
		closed := conn.closed
		if err = client.Close(); err != nil || done.Kind != c.want || conn.attempts != 1 || closed != c.closes {
			t.Errorf("%s, %v at %s: got %s after %d attempts, closed: %t, %v",
				c.op.F, c.err, c.at, done.Kind, conn.attempts, closed, err)
		}
	}
}
