// Package sqlclient has clients for databases that speak the protocol of PostgreSQL or MySQL.
//
// All keys are rows of the table "cartwheel", which the first read creates. An operation on one key
// is a single statement. The functions of package txn run in a transaction at the isolation level
// of the setting "isolation".
//
// A client has one connection and never retries. A write has definitely failed if its statement or
// its COMMIT was never sent, or if the server reports that it refused the statement or rolled the
// transaction back. With MySQL, a delete that matches no row counts as indeterminate: a Galera node
// may not have applied an earlier put yet, and that put would survive the delete.
package sqlclient
