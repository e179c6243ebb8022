package edn

import (
	"strings"
	"testing"

	"cartwheel/harness"
)

func TestCustomOperationsKeepTheirPayloads(t *testing.T) {
	for want, op := range map[string]harness.Op{
		`:f :dequeue, :value nil,`: {F: "dequeue"},
		`:f :send, :value {:to ["a" -1.5 nil] "1 x" {} :ok true}, :key "k",`: {
			F: "send", Key: "k", Args: []byte(`{"to": ["a", -1.5, null], "1 x": {}, "ok": true}`),
		},
		`:f :read, :value [1 "a\"b"], :keys ["a" "b"],`: {
			F: "read", Kind: harness.OK, Keys: []string{"a", "b"},
			Args: []byte(`7`), Result: []byte(`[1,"a\"b"]`),
		},
	} {
		var out strings.Builder
		if err := Write(&out, []harness.Op{op}); err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("got %s, %v; want %s", out.String(), err, want)
		}
	}
}
