package main

import (
	"strings"
	"testing"
)

func TestUnsupportedConditionsAreRefused(t *testing.T) {
	_, web := startHTTPNode(t)
	api, key := "http://"+web, "http://"+web+keysPath+"k"
	seen := sendRequest(t, "PUT", key, "kept").expect(t, 204, "").context()
	const message, json = `{"key":"aw==","value":"bG9zdA=="}`, "application/json"
	for name := range strings.FieldsSeq(`If-Match If-None-Match If-Unmodified-Since If-Modified-Since
		If-Range If Lock-Token Overwrite Content-Range ETag X-Riak-If-Not-Modified X-Riak-Vclock
		x_riak_vclock X-If-Match X-Goog-If-Generation-Match X-Amz-If-Match-Size X-Ms-Session-Token
		X-Vold-Vector-Clock X-Garage-Causality-Token X-Cartwheel-Context Cartwheel_Context`) {
		for _, value := range []string{seen, ""} {
			sendRequest(t, "PUT", key, "lost", name, value).expect(t, 400, "not supported").
				expect(t, 400, `"definite":"true"`)
		}
		sendRequest(t, "DELETE", key, "", name, seen).expect(t, 400, "not supported")
		for _, route := range []string{"/v1/put", "/cartwheel.store.v1.KV/Put"} {
			sendRequest(t, "POST", api+route, message, name, seen, "Content-Type", json).
				expect(t, 400, "not supported")
		}
	}

	sendRequest(t, "POST", api+"/v1/put", message, contextHeader, seen, "Content-Type", json).
		expect(t, 400, "into the message")
	for _, name := range []string{"If-Match", "If-None-Match", "If-Unmodified-Since", "X-Riak-Vclock"} {
		sendRequest(t, "GET", key, "", name, "*").expect(t, 400, "not supported")
	}

	// Caches, proxies and tracing add these.
	for name := range strings.FieldsSeq(`If-None-Match If-Modified-Since If-Range X-Forwarded-For
		X-Cloud-Trace-Context X-Amz-Security-Token X-Verified-Client Notification Cache-Control`) {
		sendRequest(t, "GET", key, "", name, `"x"`).expect(t, 200, "kept")
	}
}
