// Package apiclient is the client of stores whose gRPC or HTTP API a target file describes, see
// docs/reference/API.md.
//
// Both protocols share the description, because messages of gRPC are handled in their JSON form. A
// template builds the request, conditions classify the answer, and paths select its parts.
//
// A write is sent at most once. Its error is definite only if nothing was sent, if the login was
// refused, or if the description says so. An [API] is safe for concurrent use; its clients are not.
package apiclient
