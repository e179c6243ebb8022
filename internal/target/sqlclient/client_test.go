package sqlclient

import (
	"context"
	"database/sql/driver"
	"io"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"cartwheel/harness"
	"cartwheel/internal/workload/txn"
)

// A failing connection returns an error for the statements that begin with a word.
type failing struct {
	driver.Conn
	word     string
	err      error
	attempts int
}

func (f *failing) run(statement string) error {
	if !strings.HasPrefix(statement, f.word) {
		return nil
	}
	f.attempts++
	return f.err
}

func (f *failing) Connect(context.Context) (driver.Conn, error) { return f, nil }
func (f *failing) Driver() driver.Driver                        { return nil }
func (f *failing) Close() error                                 { return nil }
func (f *failing) Commit() error                                { return f.run("COMMIT") }
func (f *failing) Rollback() error                              { return nil }

func (f *failing) BeginTx(context.Context, driver.TxOptions) (driver.Tx, error) {
	return f, f.run("BEGIN")
}

func (f *failing) ExecContext(_ context.Context, statement string, _ []driver.NamedValue) (
	driver.Result, error,
) {
	return driver.RowsAffected(1), f.run(statement)
}

func TestWritesAreIndeterminateUnlessTheyCertainlyFailed(t *testing.T) {
	put := harness.Op{F: harness.Put, Key: "x", Value: "1"}
	transaction := harness.Op{F: txn.Txn, Args: []byte(`[["append","x",1]]`)}
	conflict, shutdown := &pgconn.PgError{Code: "40001"}, &pgconn.PgError{Code: "57P01"}
	for _, c := range []struct {
		op   harness.Op
		at   string
		err  error
		want harness.Kind
	}{
		{put, "INSERT", conflict, harness.Fail},
		{put, "INSERT", shutdown, harness.Info},
		{put, "INSERT", driver.ErrBadConn, harness.Info},
		{transaction, "BEGIN", io.EOF, harness.Fail},
		{transaction, "INSERT", io.EOF, harness.Fail},
		{transaction, "COMMIT", conflict, harness.Fail},
		{transaction, "COMMIT", shutdown, harness.Info},
		{transaction, "COMMIT", driver.ErrBadConn, harness.Info},
		{transaction, "COMMIT", nil, harness.OK},
	} {
		conn, d := &failing{word: c.at, err: c.err}, Postgres()
		d.connector = func(string, map[string]string) (driver.Connector, error) { return conn, nil }
		client, err := New(d, "", "register", nil)
		if err != nil {
			t.Fatal(err)
		}
		done := harness.Perform(t.Context(), client, c.op, harness.ReadOptions{},
			harness.WriteOptions{})
		if err = client.Close(); err != nil || done.Kind != c.want || conn.attempts != 1 {
			t.Errorf("%s, %v at %s: got %s after %d attempts, %v", c.op.F, c.err, c.at, done.Kind,
				conn.attempts, err)
		}
	}
}
