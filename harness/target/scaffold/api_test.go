package scaffold

import (
	"strings"
	"testing"
)

func TestTargetFileDescribesTheAPI(t *testing.T) {
	const services = `syntax = "proto3";
service Replica { rpc Get(Key) returns (Answer); rpc Put(Write) returns (Ack); }
service Store { rpc Read(Key) returns (Answer); rpc Set(Write) returns (Ack); }
message Key { string key = 1; }
enum Status { STATUS_OK = 0; STATUS_NOT_FOUND = 1; }
message Ack { Status status = 1; }
`
	const plain = `service KV { rpc Get(Item) returns (Item); rpc Put(Item) returns (Ack); }
message Item { string key = 1; string value = 2; }`
	withAck := func(header, fields string) string { return header + plain + "message Ack { " + fields + " }" }
	const proto3, imports = `syntax = "proto3";`, `syntax = "proto3"; import "common/v.proto";`

	for name, c := range map[string]struct {
		has  files
		want []string
	}{
		"one value": {
			files{"kv.proto": services + `message Write { string key = 1; string value = 2; int32 w = 3; }
				message Answer { string value = 1; bool found = 2; }`},
			[]string{"call: Store/Read", "not-found: {found: false}", "{status: {not: STATUS_OK}}", "not set: w"},
		},
		"a clock on each sibling": {
			files{"kv.proto": services + `message Write { Item item = 1; }
				message Answer { repeated Item items = 1; Status status = 2; }
				message Item { string key = 1; bytes data = 2; Meta ctx = 3; }
				message Meta { bool deleted = 1; map<string, int64> counters = 2; }`},
			[]string{
				"promises: siblings", "siblings: items", "tombstone: ctx.deleted", "clock: ctx.counters",
				"not-found: {status: STATUS_NOT_FOUND}", "{item: {key: $key, data: $value, ctx: {counters: $context}}}",
			},
		},
		"the reference store": {
			files{"api/kv.proto": readFileOrEmpty("../../../store/storepb/kv.proto")},
			[]string{"proto: api/kv.proto", "context: context", "{key: $key, context: $context, write_id: $id}"},
		},
		"unknown fields of an answer": {
			files{"kv.proto": withAck(proto3, "message H { Item error = 1; } H header = 1; bool moved = 2; string error = 3;")},
			[]string{"not understood in the answer: header.error, moved;"},
		},
		"an import in another module": {
			files{"api/kv.proto": withAck(imports, "V v = 1;"), "shared/common/v.proto": proto3 + "message V {}"},
			[]string{"proto: api/kv.proto"},
		},
		"a missing import": {files{"kv.proto": withAck(imports, "V v = 1;")}, []string{"not found: common/v.proto"}},
		"google.rpc.Status": {
			files{"kv.proto": withAck(proto3+`import "google/rpc/status.proto";`, "google.rpc.Status status = 1;")},
			[]string{"failed: {status.code: {not: 0}}"},
		},
		"edition 2024": {
			files{"kv.proto": withAck(`edition = "2024"; import option "o.proto"; local message L {}`, "")},
			[]string{"call: KV/Put"},
		},
		"a delete without a context": {
			files{"kv.proto": proto3 + `message Key { string key = 1; }
				service KV { rpc Get(Key) returns (Item); rpc Put(Item) returns (Key); rpc Delete(Key) returns (Key); }
				service Peer { rpc LocalGet(Key) returns (Item); }
				message Item { string key = 1; bytes value = 2; map<string, uint64> clock = 3; }`},
			[]string{"clock: $context", "call: KV/Delete", "call: Peer/LocalGet"},
		},
		"an enum of operations": {
			files{"kv.proto": proto3 + `service KV { rpc RawGet(R) returns (R); rpc RawPut(R) returns (R); }
				enum Op { GET = 0; SET = 1; } message R { Op op = 1; string key = 2; string data = 3; }`},
			[]string{"call: KV/RawPut", "{key: $key, data: $value, op: SET}"},
		},
		"an example with curl": {
			files{"README.md": "PUT /keys/:key \ncurl -X PUT localhost/keys/a -d '{\"value\": \"red\"}'"},
			[]string{"  # delete: {call: DELETE /keys/$key}", "body: {value: $value}", "without: [grafana]"},
		},
		"a delete in the README": {
			files{"README.md": "GET /keys/:key \nDELETE /drop/:key \n"},
			[]string{"\n  delete:\n    call: DELETE /drop/$key", "# siblings: versions"},
		},
		"routes in the README": {
			files{"kv.proto": "broken", "README.md": "| `POST` | `/v1/{key}` |\nGET /get?k=<key>\n"},
			[]string{"protocol: http", "call: GET /get?k=$key", "call: POST /v1/$key", "skipped: kv.proto:1:"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			c.has["compose.yaml"] = "services: {db: {image: kv, scale: 3, expose: [80]}, grafana: {image: grafana/grafana}}"
			r, _ := writeScaffoldWith(t, Options{}, newRepository(t, c.has), "")
			for _, want := range c.want {
				if text := readFileOrEmpty(r.Target); !strings.Contains(text, want) {
					t.Errorf("want %s in:\n%s", want, text)
				}
			}
			if _, err := readFilledIn(t, r); err != nil || r.Client != "" {
				t.Errorf("got the client %q and %v, want a valid file without a client program", r.Client, err)
			}
		})
	}
}
