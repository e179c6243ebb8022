package scaffold

import (
	"strings"
	"testing"

	stores "cartwheel/harness/target"
)

func TestTargetFileDescribesTheAPI(t *testing.T) {
	const services = `syntax = "proto3";
service Replica { rpc Get(Key) returns (Answer); rpc Put(Write) returns (Ack); }
service Store { rpc Read(Key) returns (Answer); rpc Set(Write) returns (Ack); }
message Key { string key = 1; }
enum Status { STATUS_OK = 0; STATUS_NOT_FOUND = 1; }
message Ack { Status status = 1; }
`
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
			files{"api/kv.proto": readFileOrEmpty("../../store/storepb/kv.proto")},
			[]string{"proto: api/kv.proto", "context: context", "{key: $key, context: $context, write_id: $id}"},
		},
		"routes in the README": {
			files{"kv.proto": "broken", "README.md": "| `POST` | `/v1/{key}` |\nGET /get?k=<key>\n"},
			[]string{"protocol: http", "call: GET /get?k=$key", "call: POST /v1/$key"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			c.has["compose.yaml"] = "services: {db: {image: kv, scale: 3, expose: [80]}}"
			r, _ := writeScaffoldWith(t, Options{}, newRepository(t, c.has), "")
			for _, want := range c.want {
				if text := readFileOrEmpty(r.Target); !strings.Contains(text, want) {
					t.Errorf("want %s in:\n%s", want, text)
				}
			}
			if _, err := stores.Read(r.Target); err != nil || r.Client != "" {
				t.Errorf("got the client %q and %v, want a valid file without a client program", r.Client, err)
			}
		})
	}
}
