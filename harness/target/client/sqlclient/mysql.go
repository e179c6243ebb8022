package sqlclient

import (
	"cmp"
	"database/sql/driver"
	"errors"
	"slices"

	"github.com/go-sql-driver/mysql"

	"cartwheel/harness/target/client/login"
)

// MySQL returns the dialect of MySQL and MariaDB. Its error numbers are in MariaDB's "Error Code
// Reference".
func MySQL() Dialect {
	const upsert = "INSERT INTO cartwheel VALUES (?, ?) ON DUPLICATE KEY UPDATE v = "
	return Dialect{
		connector: mysqlConnector,
		create: "CREATE TABLE IF NOT EXISTS cartwheel " +
			"(k varbinary(255) PRIMARY KEY, v mediumblob NOT NULL)",
		get:       "SELECT v FROM cartwheel WHERE k = ?",
		delete:    "DELETE FROM cartwheel WHERE k = ?",
		put:       upsert + "VALUES(v)",
		append:    upsert + "CONCAT(v, VALUES(v))",
		increment: upsert + "CAST(v AS SIGNED) + CAST(VALUES(v) AS SIGNED)",
		cas:       "UPDATE cartwheel SET v = ? WHERE k = ? AND v = ?",
		// A deadlock, which is also how Galera reports a conflict.
		isRolledBack: matchMySQLError(1213),
		// 1020: a row has changed since it was read. 1047: a Galera node outside of the primary
		// component rejects a statement before running it ("Galera Cluster: Known Limitations").
		// 1205: a lock wait has timed out, which rolls back only the statement ("InnoDB Error
		// Handling" in MySQL's manual). 1290: the server is read-only.
		isStatementRejected: matchMySQLError(1020, 1047, 1205, 1290),
		isMissingTable:      matchMySQLError(1146),
		// Access is denied to the database (1044), for the user (1045), from the host (1130) or to
		// the table (1142). The password is missing (1698) or has expired (1820, 1862). The account
		// is locked (3118 in MySQL, 4151 in MariaDB). The server requires TLS (3159).
		isAccessDenied: matchMySQLError(1044, 1045, 1130, 1142, 1698, 1820, 1862, 3118, 4151, 3159),
		multiPrimary:   true,
	}
}

func mysqlConnector(address string, settings map[string]string, l login.Login) (driver.Connector, error) {
	config := mysql.NewConfig()
	config.Net, config.Addr = "tcp", address
	config.User, config.Passwd = cmp.Or(l.User, "root"), l.Password
	config.TLS = l.Config(address)
	config.DBName = cmp.Or(settings["database"], "cartwheel")
	config.InterpolateParams, config.ClientFoundRows = true, true
	config.Logger = &mysql.NopLogger{} // errors are in the history
	return mysql.NewConnector(config)
}

func matchMySQLError(numbers ...uint16) func(error) bool {
	return func(err error) bool {
		e, ok := errors.AsType[*mysql.MySQLError](err)
		return ok && slices.Contains(numbers, e.Number)
	}
}
