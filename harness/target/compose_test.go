package target

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
)

const minimal = "name: shop\nimage: shop:1\nport: 7700\nprotocol: redis\n"

var oneNode = map[harness.NodeID]string{"n1": "10.0.0.1:7700"}

func TestComposeSpellingsOfTheEnvironment(t *testing.T) {
	t.Setenv("SHOP_HOST", "a {{b}} ${SHOP_EMPTY}")
	t.Setenv("SHOP_EMPTY", "")
	const host = "a {{b}} ${SHOP_EMPTY}"
	for text, want := range map[string]string{
		"environment: [MODE=slow, OPTIONS=a=b, MODE=fast, NONE=]": "MODE=fast|NONE=|OPTIONS=a=b",
		"environment: [SHOP_HOST, SHOP_UNSET, 'ID={{.Node}}']":    "ID=n1|SHOP_HOST=" + host,
		"environment: {SHOP_HOST: , SHOP_UNSET: ~, SHOP_BLANK: }": "SHOP_BLANK=|SHOP_HOST=" + host,
		"environment: {A: true, B: 1.10, C: 0755, D: 'null'}":     "A=true|B=1.10|C=0755|D=null",
		"environment: []": "",
		"x-common: &common {MODE: fast, A: 1}\nenvironment: {<<: *common, A: 2}": "A=2|MODE=fast",
		"x-base: &base\n  environment: [A=b]\n<<: *base":                         "A=b",
		"x-list: &list [A=b]\nenvironment: *list\ndamage: {x-note: [1]}":         "A=b",
		"environment:\n- A=${SHOP_HOST}\n- B=${SHOP_EMPTY:-b}${SHOP_EMPTY-c}":    "A=" + host + "|B=b",
		"environment:\n- A=${SHOP_UNSET:-${SHOP_EMPTY+x}}${SHOP_EMPTY:+y}":       "A=x",
		"environment:\n- A=$${SHOP_HOST} pa$$word $SHOP_HOST ${SHOP_UNSET}": "A=${SHOP_HOST} " +
			"pa$$word $SHOP_HOST ${SHOP_UNSET}",
	} {
		s, err := parseTargetFile("f.yaml", "/", "", []byte(minimal+text))
		if err != nil {
			t.Errorf("%s: %v", text, err)
		} else if got := s.Pods.Options(engine.Session{}).Custom.Env("n1", oneNode); strings.Join(got, "|") != want {
			t.Errorf("%s: got %q, want %s", text, got, want)
		}
	}
}

func TestComposeSpellingsOfOtherFields(t *testing.T) {
	for _, empty := range []string{"[]", "''"} {
		s, err := parseTargetFile("f.yaml", "/", "", []byte(`name: shop
image: shop:${SHOP_UNSET:-2}
port: 7700/tcp
protocol: redis
user: ${SHOP_UNSET:-1000}:1000
ready: [CMD-SHELL, "ping || exit 1"]
startup: 1m30s
tombstones: 1w2.5d1h
command: `+empty+"\nentrypoint: "+empty))
		if err != nil {
			t.Fatal(err)
		}

		o := s.Pods.Options(engine.Session{})
		pace, _ := s.TimeLimits(nil)
		got := fmt.Sprintf("%d %s %q %#v", s.Port, o.Custom.User, s.Ready("n1", oneNode, nil),
			o.Custom.Entrypoint("n1", oneNode))
		if want := `7700 1000:1000 ["/bin/sh" "-c" "ping || exit 1"] []string{}`; got != want ||
			pace != (harness.TimeLimits{Startup: 90 * time.Second, Tombstones: 229 * time.Hour}) {
			t.Errorf("got %s and %+v, want %s", got, pace, want)
		}
	}
}

func TestComposeSpellingsWithoutACounterpartAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"environment:\n- A=b\n- C: d":          "line 7: environment[1]: write NAME=VALUE",
		"environment:\n- =b":                   "line 6: environment[0]",
		"environment: {A=b: }":                 "line 5: environment: a name is empty or contains =",
		"environment:\n- A=b\n- 'C={{'":        "line 7: environment.C: ",
		"environment:\n- A=${SHOP_UNSET:?why}": "line 6: environment.A: the variable SHOP_UNSET is",
		"environment: {A: [b]}":                "line 5: environment: want text",
		"ports: ['7700:7700']":                 `line 5: unknown field "ports": name the client port`,
		"services: {a: {image: b}}":            "use --compose",
		"settle: 30":                           `line 5: settle: "30"`,
	} {
		_, err := parseTargetFile("f.yaml", "/", "", []byte(minimal+text))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestSecretsOfAFileAreFoundAndResolved(t *testing.T) {
	const text = minimal + `about: "password: none of these"
command: redis-server --port 7700 --requirepass 'one 1'
environment: [DB_PASSWORD=two, "SEED=${CARTWHEEL_SECRET_SEED}", MODE=fast]
files: {/etc/my.cnf: "[client]\npassword = three\nport = 7700\n"}
ready: [mysqladmin, -pfour, ping]
once: ["mkdir -p /a", [redis-cli, -a, five], "cqlsh -p six"]
hooks: {a: {run: [c, --token, seven], prints: ok}}
settings: {api_key: [eight, ...], auth: [plain, digest], password: [nine, ten]}
attached: {auth: digest, api_key: eleven}
prepare: ["curl -u me:twelve db"]
`

	s, err := parseTargetFile("f.yaml", "/", "", []byte(text))
	if _, unset := s.SecretValues(); err != nil ||
		!strings.Contains(fmt.Sprint(unset), "export CARTWHEEL_SECRET_SEED=") {
		t.Fatalf("without the variable: %v, %v", err, unset)
	}

	t.Setenv("CARTWHEEL_SECRET_SEED", "{{seed}}")
	s, _ = parseTargetFile("f.yaml", "/", "", []byte(text))
	got, err := s.SecretValues()
	slices.Sort(got)
	const want = "eight|eleven|five|four|nine|one 1|seven|six|ten|three|twelve|two|{{seed}}"
	if strings.Join(got, "|") != want || err != nil || s.Prepare[0] != "curl -u me:*** db" {
		t.Errorf("got %q and %q, %v; want %q and a masked password", got, s.Prepare, err, want)
	}
	if env := s.Pods.Options(engine.Session{}).Custom.Env("n1", oneNode); env[2] != "SEED={{seed}}" {
		t.Errorf("got %q, want SEED={{seed}} third", env)
	}

	for _, wrong := range []string{
		"environment: DB_PASSWORD=Zebra9", "environment: {DB_PASSWORD: !Zebra9 }",
		"environment: {DB_PASSWORD: *Zebra9}", "command: mysql -pZebra9 'open",
		"environment: SOME_RATHER_LONG_NAME_OF_A_PASSWORD=Zebra9",
	} {
		_, err := parseTargetFile("f.yaml", "/", "", []byte(minimal+wrong))
		if err == nil || strings.Contains(err.Error(), "Zeb") {
			t.Errorf("%s: got %v, want an error without the secret", wrong, err)
		}
	}
}
