package main

import (
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
)

// conditionHeaderPattern matches the lowercase names of headers that make a request conditional or
// carry causality, in HTTP and in other stores. Examples: If-Match, WebDAV's If and Lock-Token,
// X-Riak-If-Not-Modified, X-Goog-If-Generation-Match, X-Riak-Vclock, X-Vold-Vector-Clock,
// X-Garage-Causality-Token, X-Ms-Session-Token, and misspellings of Cartwheel-Context.
var conditionHeaderPattern = regexp.MustCompile(`(^|-)(if|unless|etag|vtag|cas|overwrite|content-range|` +
	`v-?clock|vector-?clock|version-?vector|causal(ity)?|(pre)?condition(al)?|expected-version|` +
	`(lock|ms-session)-token|lease-id|(cartwheel|riak)-?context)(-|$)`)

// rejectConditionHeaders refuses a request with a condition or causal context that the store would
// otherwise ignore: the client would believe in a guarantee that it does not get.
func rejectConditionHeaders(r *http.Request) error {
	keyRoute := strings.HasPrefix(r.URL.Path, keysPath)
	read := r.Method == http.MethodGet || r.Method == http.MethodHead
	for _, name := range slices.Sorted(maps.Keys(r.Header)) {
		switch {
		case !conditionHeaderPattern.MatchString(strings.ToLower(strings.ReplaceAll(name, "_", "-"))):
		case name == contextHeader && keyRoute:
		case name == contextHeader:
			return httpErrorf(http.StatusBadRequest,
				"%s is not supported on this route: put the context into the message", name)
		case read && isCacheRevalidation(name, r.Header.Values(name)):
		default:
			return httpErrorf(http.StatusBadRequest, "%.80s is not supported: there are no conditional "+
				"requests, and a write replaces what its %s covers", name, contextHeader)
		}
	}
	return nil
}

// isCacheRevalidation reports whether a header of a read only asks whether a cached copy is still
// valid. Values have no entity tags or dates, so the full response is the right answer (RFC 9110,
// sections 13.1.2, 13.1.3 and 13.1.5).
func isCacheRevalidation(name string, values []string) bool {
	return name == "If-Modified-Since" || name == "If-Range" || name == "If-None-Match" && !slices.Contains(values, "*")
}
