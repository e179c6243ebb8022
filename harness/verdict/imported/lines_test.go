package imported

import (
	"strings"
	"testing"
)

// In every format, an error names the line of the file on which the operation begins.
func TestErrorsNameTheLineOfTheFile(t *testing.T) {
	const (
		own    = `{"index":0,"time":1,"process":0,"kind":"invoke","f":"put","value":"1"}`
		again  = `{"index":1,"time":2,"process":0,"kind":"invoke","f":"put","value":"2"}`
		queue  = `{"index":2,"time":2,"process":1,"kind":"invoke","f":"enqueue","value":"2"}`
		jepsen = `{"process":0,"type":"invoke","f":"write","value":1}`
		write  = "{:process 0, :type :invoke, :f :write, :value 1}"
	)

	pretty := func(object string) string { return strings.ReplaceAll(object, ",", ",\n ") }
	const twice = "process 0 invokes again, but its operation of line "
	for _, c := range []struct{ name, text, want string }{
		{"blank lines", own + "\n\n\n" + again, "line 4: " + twice + "1 "},
		{"an array", "[\n" + own + ",\n" + again + "\n]", "line 3: " + twice + "2 "},
		{"several lines an object", pretty(own) + "\n" + pretty(again), "line 7: " + twice + "1 "},
		{"a function that the model lacks", "[\n\n" + own + ",\n" + queue + "]", "line 4: the model"},
		{"an unknown field", "[" + own + ",\n" + `{"indx":1}` + "]", "line 2: not an operation"},
		{"Jepsen's JSON", "[" + jepsen + ",\n\n" + jepsen + "]", "line 3: " + twice + "1 "},
		{
			"pretty-printed maps", "[" + pretty(write) + "\n; a comment\n" + pretty(write) + "]",
			"line 6: " + twice + "1 ",
		},
		{"several maps a line", "\n" + write + write + "\n", "line 2: " + twice + "2 "},
		{
			"a completion alone", write + "\n#_" + write + "\n#jepsen.history.Op" +
				pretty("{:process 3, :type :ok, :f :write, :value 1}"),
			"line 3: process 3 completes what it never invoked",
		},
		{
			"a completion of something else", write + "\n\n{:process 0 :type :ok :f :read :value 1}",
			`line 3: completion does not repeat its invocation of line 1: f was "put" and is "get"`,
		},
		{
			"an unknown function", write + "\n(" + pretty("{:process 1, :type :invoke, :f :enqueue}"),
			"line 2: function :enqueue",
		},
		{
			"a log", "starting\nINFO  jepsen.util - 0\t:invoke\t:write\t1\n\n" +
				"INFO  jepsen.util - 0\t:invoke\t:write\t2\n",
			"line 4: " + twice + "2 ",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, out := checkText(t, c.text, "register")
			if got == valid || got == invalid || !strings.Contains(out, c.want) {
				t.Errorf("got %s, want %q in\n%s", got, c.want, out)
			}
		})
	}
}
