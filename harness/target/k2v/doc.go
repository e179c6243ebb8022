// Package k2v is a client of one node of Garage with its API K2V, over HTTP.
//
// A read shows all siblings and one context, the causality token. A write with this token
// supersedes exactly them. Its answer shows nothing, so a client learns a context only by reading.
// Requests are signed with a key that is only for tests, and known to everybody.
//
// A write definitely had no effect if there was no connection, or if Garage refused it with a
// status from 400 to 499. After another error it may have been stored, and spread later.
package k2v
