// Package k2v is a client of one node of Garage with its API K2V, over HTTP.
//
// A read returns all siblings and one context, the causality token. A write with this token
// supersedes exactly those siblings. Writes return no context, so a client must read to get one.
// Requests are signed with the login's access key, or with a public one that is only for tests.
//
// A write definitely had no effect if there was no connection, or after a listed refusal, such as
// that of a wrong signature. After another error it may have been stored, and spread later.
package k2v
