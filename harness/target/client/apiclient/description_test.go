package apiclient

import (
	"strings"
	"testing"

	"cartwheel/harness"
)

const optionalFunctions = `put-ttl: {call: 'PUT /$key?ttl=$ttl', body: $value}
scan: {call: 'GET /?p=$prefix&n=$limit&c=$next', keys: keys, next: cursor}
owners: {call: GET /ring/$key, nodes: replicas}
`

func TestParseNamesTheMistake(t *testing.T) {
	valid := map[string]string{HTTP: plainGet + plainPut + optionalFunctions, GRPC: grpcDescription + grpcScan}
	for _, c := range []struct{ protocol, right, wrong, want string }{
		{HTTP, plainPut, "", "put is missing"},
		{HTTP, "body: $value", "bdoy: $value", `line 2: api: unknown field "bdoy": choose from call, body`},
		{HTTP, "GET /", "GET http://localhost/", "a path without a host"},
		{HTTP, "GET /$key", "GET /KEY", "get must send $key"},
		{HTTP, "$value", "$val", "there is no $val here: choose from $id, $key"},
		{HTTP, "$value", `'{"v": "$value"}'`, "without quotes"},
		{HTTP, "$value", "[$value, $context]", "only if get has the field context or clock"},
		{HTTP, "$body", "v, context: c", "put must send $context"},
		{HTTP, "$body", "$.v", "is no path"},
		{HTTP, "$body", "v, failed: error", "is no status of HTTP"},
		{HTTP, "?ttl=$ttl", "", "put-ttl must send $ttl or $ttl_millis"},
		{HTTP, "GET /$key", "GET /$key/$ttl", "there is no $ttl here"},
		{HTTP, ", nodes: replicas", "", "as in nodes: FIELD"},
		{HTTP, ", keys: keys", "", "as in keys: FIELD"},
		{HTTP, ", next: cursor", "", "as in next: FIELD"},
		{HTTP, "&c=$next", "", "so it must send $next"},
		{HTTP, "&c=$next', keys: keys, next: cursor", "', keys: keys", "one page at a time"},
		{HTTP, "$next", "$next$last", "not both"},
		{HTTP, "&n=$limit", "", "exceeds-limit: true"},
		{HTTP, "next: cursor", "next: cursor, start: $key", "there is no $key here"},
		{GRPC, "items.*.key", "items", "items has the message Item {key}: name one of its fields"},
		{GRPC, "next: token", "next: cursor", `no field "cursor" in the message ListReply`},
		{GRPC, "kv/kv", "kv", "no such file"},
		{GRPC, "KV/Get", "KV/Read", `line 3: api: there is no method "test.KV/Read": choose one of test.KV/Get, `},
		{GRPC, "KV/Get", "KV/Watch", "streaming"},
		{GRPC, "KV/Get", "KV/Dump", "needs the type Undefined"},
		{GRPC, "readQuorum", "r", `no field "r" in the message GetRequest {key, read_quorum}`},
		{GRPC, "readQuorum: 2", "readQuorum: $key", "$key is text"},
		{GRPC, "value: value", "value: data", `line 7: api: there is no field "data" in the message Version`},
		{GRPC, "  value: value\n", "", "value is the message Version"},
		{GRPC, "clock: clock", "context: result", "cannot fill a map"},
		{GRPC, "DONE", "OK", "choose from DONE, NO_QUORUM"},
		{GRPC, "{result: {not: DONE}}", "404", "is no status of gRPC"},
	} {
		_, err := parseAPI(c.protocol, strings.Replace(valid[c.protocol], c.right, c.wrong, 1))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s in place of %s: got %v, want %s", c.wrong, c.right, err, c.want)
		}
	}
}

func FuzzDescriptionAndAnswer(f *testing.F) {
	f.Add("get: {call: GET /$key, siblings: [a.*, .], value: base64(v), clock: c, not-found: {e: {not: '*x'}}}\n"+
		"put: {call: 'PUT /$key?c=$context', body: {v: [$value]}}", `{"e":"x","a":[{"v":"YQ==","c":[["x",1]]}]}`)
	f.Add(plainGet+plainPut+optionalFunctions, `{"keys":["a"],"cursor":7}`)

	f.Fuzz(func(t *testing.T, description, body string) {
		api, err := parseAPI(HTTP, description)
		if err != nil {
			return
		}

		a := &answer{status: "200", meaning: statusSuccess, body: body}
		a.message, a.hasMessage = decodeJSON([]byte(body))
		e := &exchange{function: api.description.functions["get"], answer: a}
		e.interpret(usualAnswers{})
		if got := api.describeAnswer(e); (got.Doubt == "") != (got.Advice == nil) {
			t.Errorf("got %+v, want advice for exactly the doubtful answers", got)
		}

		if scan := api.description.functions["scan"]; scan != nil {
			page := &exchange{function: scan, answer: a}
			page.interpret(usualAnswers{})
			page.interpretListing(&harness.Page{Prefix: "a", Limit: 1})
			if api.describeAnswer(page); (page.reading.Listing == nil) == (page.err == nil) {
				t.Errorf("got the page %v and the error %v, want one of them", page.reading.Listing, page.err)
			}
		}

		r := e.reading
		if _, valid := decodeJSON(r.Token); r.Token != nil && !valid {
			t.Errorf("got the token %q, want JSON", r.Token)
		}
	})
}
