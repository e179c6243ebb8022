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
//
// # Details of descriptions
//
// The imports of a .proto file are looked up in the folders of the files in "proto", above them,
// and then anywhere in the project.
//
// The field "collects" is implied unless "get" has the field "tombstone".
//
// In a command of Redis, a variable stays within its word, whatever its value. A word whose
// variable is not set is left out, so one that follows a keyword needs "empty-context" or "start".
// There is no "body" and no "headers". "$body" is the reply as text, or the whole error, and
// "siblings: ." takes each item of a list as a sibling. A reply that has an error within a list
// counts as that error.
//
// The "COUNT" of "SCAN" is only a hint, and a listing may repeat keys. So "SCAN", "HSCAN", "SSCAN"
// and "ZSCAN" imply "listings: {exceeds-limit: true, repeats: true}", unless the file states
// otherwise. "HSCAN" and "ZSCAN" list a value after each key. To drop those values, leave out
// "MATCH $prefix*".
//
// The client speaks RESP2, and sends "user" and "password" with "AUTH". It follows no "MOVED". A
// context must be text.
//
// In a URL or a header, a context with fields is sent as JSON.
//
// A "clock" may have these forms, also inside another object: {"a": 2}, [2, 1], [["a", 2]] and
// [{"node": "a", "counter": 2}].
//
// By default a listing ends with a token that is missing, empty or 0, or with $last at a page
// without keys. With "inclusive", the client asks for one more key and drops $last; "listings:
// {repeats: true}" makes that the default. The condition "not-found" never hides keys that an
// answer lists, and the listing goes on if the answer has a new token. If the healthy store lists
// no key as it was written, lists other items after each key, or begins every page with $last, that
// may be its design or a bug, so the run asks.
//
// The default signs of a missing key still count beside "not-found", but a status in that field
// replaces 404 and NOT_FOUND. In "failed", a condition with an exact value also applies to statuses
// such as 404. The default signs of an error still apply to the fields that "failed" does not name,
// but not to a write with a sign of success.
//
// A condition that has only empty values, such as "{found: false}", never holds for a failed
// answer. So a read that lacks a quorum is not mistaken for a missing key. With gRPC, an unset
// field has its default, an enum's zero is empty, and a message is empty only if it is unset. No
// condition applies to a status that the server has not sent, such as "UNAVAILABLE" for a broken
// connection.
//
// The answer to a write may have both an error and a sign of success, as in {"status": "stored",
// "error": "one replica is unreachable"}. Such a sign is a true "ok" or "success", a value that
// "failed" requires, or the codes and flags of a usual acknowledgement. The write then counts as
// acknowledged, so the run asks about the answer if that write is lost.
//
// An "ambiguous" answer never counts as a stale read during the load. Of the headers, a form has
// only those that are named like an error, a warning or a status. Answers may be compressed with
// gzip or deflate.
package apiclient
