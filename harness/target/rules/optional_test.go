package rules

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/bridge/bridgetest"
	"cartwheel/internal/testmark"
)

// exampleWith returns an example client that also lists these functions. edits are pairs of a text
// and its replacement.
func exampleWith(t *testing.T, name string, functions []string, edits ...string) bridge.Options {
	text, err := os.ReadFile("../../../docs/examples/" + name)
	if err != nil {
		t.Fatal(err)
	}

	source := regexp.MustCompile(`"put", ?"delete"([]}])`).ReplaceAllString(string(text),
		`"put","delete","`+strings.Join(functions, `","`)+`"$1`)
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(strings.NewReplacer(edits...).Replace(source)), 0o600); err != nil {
		t.Fatal(err)
	}

	switch filepath.Ext(name) {
	case ".go":
		return bridge.Options{Command: []string{bridgetest.Build(t, path)}}
	case ".sh":
		bridgetest.Need(t, "curl", "jq")
		return bridge.Options{Command: []string{"sh", path}}
	}
	return bridge.Options{Command: []string{"env", "python3", path}, Env: []string{bridgetest.Python(t)}}
}

var immediate = timeLimits{answer: time.Minute} // the store shows each write at once

func TestExampleClientsHaveAllOptionalFunctions(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"client.py", "client.go", "client.sh"} {
		t.Run(name, func(t *testing.T) {
			if name != "client.py" { // it is compiled, or starts processes for each operation
				testmark.Slow(t)
			}
			t.Parallel()
			functions := slices.DeleteFunc(harness.Optional.Functions(), func(f string) bool {
				return f == harness.PutIfAbsent // the examples have no conditional writes
			})
			all, left := results(t, immediate, nil, exampleWith(t, name, functions))
			for _, r := range all {
				if !r.OK {
					t.Errorf("got %+v, want a rule that passed", r)
				}
			}
			if len(all) != 4+len(optionalRules())-1 || left != 0 {
				t.Errorf("got %d rules, and %d keys left; want %d, and none", len(all), left, 4+len(optionalRules())-1)
			}
		})
	}
}

func TestMistakesInOptionalFunctions(t *testing.T) {
	t.Parallel()
	const fields, custom = "**json.loads(content)", "is a custom function"
	const rows = `get-fields","put-fields`
	for _, c := range []struct{ f, old, new, says string }{
		{harness.GetLocal, "/kv/{key}?local=true", "/owners/{key}", "of a missing key showed"},
		{harness.Owners, fields, "", "the owners were []"},
		{harness.Owners, fields, `"result": 1`, custom},
		{harness.Scan, fields, `"result": 1`, custom},
		{harness.Scan, fields, `"keys": "a"`, "a list of texts"},
		{harness.Scan, "&limit={limit}", "", "its limit was 2"},
		{harness.Scan, "&after={after}", "", "do not end"},
		{harness.Scan, "prefix={key}", "", `-z", want`},
		{harness.PutTTL, "{ttl}", "{ttl}000", "was not gone"},
		{harness.PutTTL, "{ttl}", "{ttl}m", "was gone"},
		{rows, `"fields": json.loads(content)`, `"fields": {}`, `want map["a":"1"]`},
		{rows, `json.dumps(op["fields"])`, `json.dumps({n: v or "" for n, v in op["fields"].items()})`, `"c":""`},
		{
			rows + `","get-local`, `"fields": json.loads(content)}`,
			`"fields": json.loads(content)} if "local" not in path ` +
				`else {"kind": "ok", "siblings": [{"value": "1"}]}`,
			`with "siblings"`,
		},
	} {
		t.Run(c.f+" "+c.says, func(t *testing.T) {
			t.Parallel()
			all, _ := results(t, immediate, nil, exampleWith(t, "client.py", []string{c.f}, c.old, c.new))
			r := all[len(all)-1]
			if r.OK || r.Skipped != (c.says == custom) || !strings.Contains(r.Problem, c.says) {
				t.Errorf("got %+v, want the problem %q", r, c.says)
			}
		})
	}
}

// testdata/odd.py is a client with its own store, whose argument names an oddity.
func TestOddStores(t *testing.T) {
	t.Parallel()
	const scans, special, ttl = "in pages", "lists keys with special", "expires"
	repeats := Claims{Listings: harness.Listings{Repeats: true}}
	exceeds := Claims{Listings: harness.Listings{ExceedsLimit: true}}
	for _, c := range []struct {
		oddity        string
		claims        Claims
		outcome, rule string // of the first rule that is not kept
		says          string
	}{
		{oddity: "cursor"},
		{oddity: "examines-others"},
		{"caps-limit", Claims{}, "skipped", scans, "still advancing"},
		{"endless", Claims{}, "broken", scans, "do not end"},
		{"repeats", Claims{}, "broken", scans, "--listings repeats"},
		{oddity: "repeats", claims: repeats},
		{"exceeds", repeats, "broken", scans, "--listings exceeds-limit"},
		{oddity: "exceeds", claims: exceeds},
		{"plus-is-space", Claims{}, "broken", special, "keys with spaces and +"},
		{"lowers-prefix", Claims{}, "broken", special, "keys that differ in case"},
		{"late", Claims{}, "broken", ttl, "--ttl-granularity"},
		{oddity: "late", claims: Claims{TTLGranularity: time.Minute}},
		{"late", Claims{TTLGranularity: time.Hour}, "skipped", ttl, "may need 1h"},
		{"minimum-ttl", Claims{}, "skipped", ttl, "the TTL must be 10 s"},
		{"other-names", Claims{}, "skipped", "owners", "7f3a"},
		{oddity: "obsolete-fail"},
		{"obsolete-info", Claims{}, "skipped", unseenValueRule, `"value":"b"}` + "\n" + `< {"kind": "info"`},
		{"obsolete-applied", Claims{}, "broken", unseenValueRule, "was answered fail"},
	} {
		t.Run(c.oddity+" "+c.outcome, func(t *testing.T) {
			t.Parallel()
			o := bridge.Options{Command: []string{"testdata/odd.py", c.oddity}, Env: []string{bridgetest.Python(t)}}
			overwrites := slices.DeleteFunc(allRules(),
				func(r rule) bool { return !strings.HasPrefix(r.name, "overwrites") })
			all, _ := resultsWith(t, c.claims, immediate, overwrites, o)
			var r Result
			outcome := ""
			if i := slices.IndexFunc(all, func(r Result) bool { return !r.OK }); i >= 0 {
				r, outcome = all[i], map[bool]string{true: "skipped", false: "broken"}[all[i].Skipped]
			}
			if outcome != c.outcome || !strings.Contains(r.Rule, c.rule) ||
				!strings.Contains(r.Problem+r.Remedy+r.Transcript, c.says) {
				t.Errorf("got %+v, want %v of the rule %q with %q", r, c.outcome, c.rule, c.says)
			}
		})
	}
}

func TestDecrementsAreTriedIfTheClientOffersThem(t *testing.T) {
	t.Parallel()
	for deviation, says := range map[string]string{
		"none": "", "refuses-decrements": "unsupported",
		"drops-decrements": `showed "5", want "2"`, "stops-at-zero": `showed "0", want "-2"`,
	} {
		all, _ := results(t, immediate, nil, bridge.Options{
			Command: []string{"testdata/deviating.py", deviation}, Env: []string{bridgetest.Python(t)},
		})
		r := all[len(all)-1]
		if r.Rule != decrementRule || r.OK != (says == "") || !strings.Contains(r.Problem, says) {
			t.Errorf("%s: got %+v, want the rule for decrements with the problem %q", deviation, r, says)
		}
	}
}

// A client that follows the redirect with a get would take its answer for an acknowledgement.
func TestExampleClientsDoNotAcknowledgeARedirectedWrite(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"client.py", "client.go", "client.sh"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			follower := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if status, err := strconv.Atoi(filepath.Base(r.URL.Path)); err == nil {
					http.Redirect(w, r, "/leader", status)
				}
			}))
			defer follower.Close()

			client, err := exampleWith(t, name, []string{harness.GetLocal}).Open(t.Context(),
				bridge.Hello{Node: "n1", Address: follower.Listener.Addr().String()})
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = client.Close() }()

			for _, status := range []string{"301", "302", "303", "307", "308"} {
				for _, f := range []string{harness.Put, harness.Delete} {
					_, err := client.Do(t.Context(), harness.Op{F: f, Key: status})
					if err == nil || harness.Definite(err) {
						t.Errorf("a %s that gets %s: got %v, want an indefinite error", f, status, err)
					}
				}
			}
		})
	}
}
