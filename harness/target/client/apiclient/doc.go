// Package apiclient is the client of stores whose API a target file describes: gRPC, HTTP, or
// commands in the wire format of Redis. See docs/reference/API.md.
//
// The protocols share the description, because all answers are handled in their JSON form. A
// template builds the request, conditions classify the answer, and paths select its parts.
//
// No description covers all that a store may answer under faults. So the client learns the forms of
// the healthy store's answers, and marks an outcome as a guess if its answer is neither described nor
// usual. It never changes the outcome because of that. The rule is usualAnswers.doubtAbout.
//
// A write is sent at most once. Its error is definite only if nothing was sent, if the login was
// refused, or if the description says so. An [API] is safe for concurrent use; its clients are not.
package apiclient
