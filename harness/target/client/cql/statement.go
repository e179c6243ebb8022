package cql

import (
	"context"
	"errors"
	"strings"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"cartwheel/harness"
)

// read scans a key's value. It selects an empty column first, at which ScyllaDB's digest of a row
// once ended (https://github.com/scylladb/scylladb/issues/4567).
func (c *client) read(ctx context.Context, key string, value any) error {
	if c.column == counterColumn { // their table can have no other kind of column
		return c.readColumns(ctx, counterColumn.table, key, []string{counterColumn.name}, []any{value})
	}
	return c.readColumns(ctx, c.column.table, key, []string{"unused", c.column.name}, []any{new(string), value})
}

// readColumns scans columns of a row. If there is none, it leaves the values alone.
func (c *client) readColumns(ctx context.Context, table, key string, names []string, values []any) error {
	statement := "SELECT " + strings.Join(names, ", ") + " FROM " + table + " WHERE k = ?"
	return c.withSession(ctx, func(s *gocql.Session) error {
		err := s.Query(statement, key).Consistency(c.level).ScanContext(ctx, values...)
		if errors.Is(err, gocql.ErrNotFound) {
			return nil
		}
		return err
	})
}

// transactionLevels returns the levels of the two phases of a lightweight transaction.
func (c *client) transactionLevels() (paxos, commit gocql.Consistency) {
	switch c.level {
	case gocql.Serial:
		return gocql.Serial, gocql.Quorum
	case gocql.LocalSerial:
		return gocql.LocalSerial, gocql.LocalQuorum
	}
	return gocql.Serial, c.level
}

// alwaysTrueCondition is a condition that holds for every row, also for one that does not exist.
// Plain writes bypass Paxos, so they must not be mixed with lightweight transactions.
const alwaysTrueCondition = " IF unused = null"

// write executes a statement that has no condition.
func (c *client) write(ctx context.Context, statement string, values ...any) error {
	if c.isSerial() {
		return c.writeConditionally(ctx, statement+alwaysTrueCondition, values...)
	}
	err := c.withSession(ctx, func(s *gocql.Session) error {
		return s.Query(statement, values...).Consistency(c.level).ExecContext(ctx)
	})

	// The coordinator counts the live replicas before it sends a plain write to any of them
	// (performWrite in service/StorageProxy.java of Cassandra).
	if _, ok := errors.AsType[*gocql.RequestErrUnavailable](err); ok && c.column != counterColumn {
		return harness.NotDone(err)
	}
	return err
}

// writeConditionally executes a statement that has a condition.
func (c *client) writeConditionally(ctx context.Context, statement string, values ...any) error {
	paxos, commit := c.transactionLevels()
	var applied bool
	err := c.withSession(ctx, func(s *gocql.Session) (err error) {
		// The result is scanned by column name, because ScyllaDB always adds the old values, and
		// Cassandra adds them only if the condition fails.
		applied, err = s.Query(statement, values...).Consistency(commit).SerialConsistency(paxos).
			MapScanCASContext(ctx, map[string]any{})
		return err
	})
	if err == nil && !applied {
		return harness.ErrOtherValue
	}
	return err
}

// withSession calls do once with an open session. It marks the errors that are definite for every
// kind of statement, and closes the session if the node did not answer.
func (c *client) withSession(ctx context.Context, do func(*gocql.Session) error) (err error) {
	if c.session == nil {
		if c.session, err = connect(ctx, c.o); err != nil {
			return harness.NotDone(err)
		}
	}
	if err = do(c.session.driver); err == nil {
		return nil
	}

	answer, ok := errors.AsType[gocql.RequestError](err)
	if !ok {
		if errors.Is(err, gocql.ErrNoConnections) {
			err = harness.NotDone(err)
		}
		return errors.Join(err, c.Close())
	}

	// These codes reject the statement itself (section 9 of doc/native_protocol_v4.spec of Cassandra).
	switch answer.Code() {
	case gocql.ErrCodeSyntax, gocql.ErrCodeUnauthorized, gocql.ErrCodeInvalid:
		return harness.NotDone(markAuthError(err))
	}
	return err
}
