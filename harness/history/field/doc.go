// Package field names the fields of rows as keys.
//
// The history of the workload "fields" has ordinary gets, puts and deletes of keys such as
// c-of-row3-12, so checkers, final reads and reports need not know of rows. Only the requests to
// the store do. The field comes first, so that the prefix a-of-row3- lists one key for each row.
package field
