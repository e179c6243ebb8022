// Package alternator is a client of one node of ScyllaDB, over DynamoDB's API.
//
// A key is an item of the table cartwheel. Its attribute v is a string, a set of strings, a number
// or a list, which the node changes by an update expression. Requests are signed if the login has
// an access key.
//
// A write definitely had no effect if there was no connection, or after a listed refusal, such as
// that of a missing table. After all other errors the write may have been stored.
package alternator
