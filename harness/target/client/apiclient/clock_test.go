package apiclient

import "testing"

func TestMergeClocksTakesTheHighestCounterOfEachNode(t *testing.T) {
	for _, c := range [][3]string{
		{`{"a":10,"b":1}`, `{"a":9,"c":1}`, `{"a":10,"b":1,"c":1}`},
		{`{"v":{"a":"9007199254740993"}}`, `{"v":{"a":"9007199254740992"}}`, `{"v":{"a":"9007199254740993"}}`},
		{`[2,0]`, `[1,1,1]`, `[2,1,1]`},
		{`[[7,2]]`, `[[8,1],[7,1]]`, `[[7,2],[8,1]]`},
		{`[{"id":1,"n":2}]`, `[{"id":2,"n":1},{"id":1,"n":3}]`, `[{"id":1,"n":3},{"id":2,"n":1}]`},
		{
			`[{"at":"2020-01-02T00:00:00Z","by":"a","n":2}]`, `[{"at":"2020-01-01T00:00:00Z","by":"a","n":1}]`,
			`[{"at":"2020-01-02T00:00:00Z","by":"a","n":2}]`,
		},
		{`null`, `[{"x":1,"y":2}]`, `the entry {"x":1,"y":2} does not name one node`},
		{`null`, `{"a":1,"deleted":true}`, `true is not a counter`},
	} {
		first, _ := decodeJSON([]byte(c[0]))
		second, _ := decodeJSON([]byte(c[1]))
		merged, err := mergeClocks(first, second)
		if err != nil {
			merged = err.Error()
		}
		if got := textOf(merged); got != c[2] {
			t.Errorf("%s and %s: got %s, want %s", c[0], c[1], got, c[2])
		}
	}
}
