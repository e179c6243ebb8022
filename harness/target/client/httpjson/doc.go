// Package httpjson sends JSON requests to one node of a store. Built-in clients share it.
//
// It follows no redirect, uses no proxy, and sends no write twice. An error is [harness.Definite]
// only if there was no connection. What a status proves depends on the store, so callers decide.
package httpjson
