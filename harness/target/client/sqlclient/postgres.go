package sqlclient

import (
	"cmp"
	"database/sql/driver"
	"errors"
	"net/url"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"

	"cartwheel/harness/target/client/login"
)

// Postgres returns the dialect of PostgreSQL. Its error codes are in appendix A of the manual.
func Postgres() Dialect {
	const upsert = "INSERT INTO cartwheel VALUES ($1, $2) ON CONFLICT (k) DO UPDATE SET v = "
	return Dialect{
		connector:    postgresConnector,
		create:       "CREATE TABLE IF NOT EXISTS cartwheel (k text PRIMARY KEY, v text NOT NULL)",
		get:          "SELECT v FROM cartwheel WHERE k = $1",
		delete:       "DELETE FROM cartwheel WHERE k = $1",
		put:          upsert + "excluded.v",
		append:       upsert + "cartwheel.v || excluded.v",
		increment:    upsert + "(cartwheel.v::bigint + excluded.v::bigint)::text",
		cas:          "UPDATE cartwheel SET v = $1 WHERE k = $2 AND v = $3",
		isRolledBack: matchPostgresError("40001", "40P01"), // a conflict, a deadlock
		// A standby refuses writes (25006) and serializable isolation (0A000).
		isStatementRejected: matchPostgresError("25006", "0A000"),
		isMissingTable:      matchPostgresError("42P01"),
		isAccessDenied:      matchPostgresError("28000", "28P01", "42501"), // pg_hba.conf, a password, a privilege
	}
}

func postgresConnector(address string, settings map[string]string, l login.Login) (driver.Connector, error) {
	at := url.URL{
		Scheme: "postgres", Host: address, Path: "/" + cmp.Or(settings["database"], "postgres"),
		User: url.UserPassword(cmp.Or(l.User, "postgres"), l.Password),
	}
	if mode := settings["sslmode"]; mode != "" {
		at.RawQuery = url.Values{"sslmode": {mode}}.Encode()
	}

	config, err := pgx.ParseConfig(at.String())
	if err != nil {
		return nil, err
	}
	if secure := l.Config(address); secure != nil || l.Plain {
		// The login's TLS settings take precedence over sslmode.
		config.TLSConfig, config.Fallbacks = secure, nil
	}
	return stdlib.GetConnector(*config), nil
}

func matchPostgresError(codes ...string) func(error) bool {
	return func(err error) bool {
		e, ok := errors.AsType[*pgconn.PgError](err)
		return ok && slices.Contains(codes, e.Code)
	}
}
