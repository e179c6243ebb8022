package secret

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// commands maps a command to its concealed form, or to "" if it has no secret. "|" separates the
// words, and "#" stands for a reference.
var commands = map[string]string{
	"c|--password|a b&c|--port|1":                                  "c|--password|#|--port|1",
	"c|--db-password=a b|-token=t0k":                               "c|--db-password=#|-token=#",
	"env|PGPASSWORD=a&b|AWS_SECRET_ACCESS_KEY=k|c":                 "env|PGPASSWORD=#|AWS_SECRET_ACCESS_KEY=#|c",
	"c|postgres://me:p@s/s@db:5432/x":                              "c|postgres://me:#@db:5432/x",
	"c|redis://:one@a:1,redis://:two@b:1":                          "c|redis://:#@a:1,redis://:#@b:1",
	"c|https://t0k@host/?x=1&api_key=abc&y=2":                      "c|https://#@host/?x=1&api_key=#&y=2",
	"c|root:pw1@tcp(db:3306)/x":                                    "c|root:#@tcp(db:3306)/x",
	"sh|-c|c root:pw1@tcp(db:3306)/x":                              "sh|-c|c root:#@tcp(db:3306)/x",
	"c|password=abc host=db":                                       "c|password=# host=db",
	"c|Server=db;Pwd=abc;Uid=me":                                   "c|Server=db;Pwd=#;Uid=me",
	`c|{"user": "me", "password": "a b"}`:                          `c|{"user": "me", "password": "#"}`,
	"sh|-c|c --token 'a b' && redis-cli -h x -a pw up":             "sh|-c|c --token '#' && redis-cli -h x -a # up",
	"curl|-u|me:abc|-H|Authorization: Bearer xyz":                  "curl|-u|me:#|-H|Authorization: Bearer #",
	"curl|-H|X-Api-Key: xyz":                                       "curl|-H|X-Api-Key: #",
	"c|Server=db;Password=red&Zebra;Uid=app":                       "c|Server=db;Password=#;Uid=app",
	"c|Driver={x};Pwd={a;b}}c};Uid=app":                            "c|Driver={x};Pwd={#};Uid=app",
	"c|Password = a b;User Id=app":                                 "c|Password = #;User Id=app",
	`c|host=db password='a \'b' user=me`:                           "c|host=db password='#' user=me",
	"c|jdbc:oracle:thin:me/abc@db:1521/x":                          "c|jdbc:oracle:thin:me/#@db:1521/x",
	"c|jdbc:mysql://me:abc@db:3306/x":                              "c|jdbc:mysql://me:#@db:3306/x",
	"c|db:6379,password=a b,ssl=true":                              "c|db:6379,password=#,ssl=true",
	"true|mysqladmin|-uapp|-pZebra9|-P3306|ping":                   "true|mysqladmin|-uapp|-p#|-P3306|ping",
	"sshpass|-p|abc|ssh|-p|22|db|mysql -pdef x":                    "sshpass|-p|#|ssh|-p|22|db|mysql -p# x",
	"mysql|-BNpabc|-pmysecret|db":                                  "mysql|-BNp#|-p#|db",
	"redis-cli|-p|6379|AUTH|abc":                                   "redis-cli|-p|6379|AUTH|#",
	"sh|-c|PGPASSWORD=a\\ b psql -p 5432":                          "sh|-c|PGPASSWORD=# psql -p 5432",
	"c|pwd=a${CARTWHEEL_SECRET_B}":                                 "c|pwd=##",
	"psql|-p|5432|-p5433|--password|-h|db":                         "",
	"sh|-c|mysql -p db; mkdir -p /a; cp -pr a b":                   "",
	"docker|exec|-u|app:app|mongo|mkdir|-p|/data":                  "",
	"c|--partition-key|id|--no-password|db|auth:8080":              "",
	"c|jdbc:sqlserver://db:1433;user=me@example.org":               "",
	"garage|-s|abc|repair|--yes|tables":                            "garage|-s|#|repair|--yes|tables",
	"docker|exec|garage|/garage|-sabc|status":                      "docker|exec|garage|/garage|-s#|status",
	"garage|key|import|--yes|GK01|abc":                             "garage|key|import|--yes|GK01|#",
	"swift|-K|abc|stat":                                            "swift|-K|#|stat",
	"tt|connect|db:3301|-u|me|-p|abc":                              "tt|connect|db:3301|-u|me|-p|#",
	"sh|-c|mc alias set a http://db me abc; mc ls a":               "sh|-c|mc alias set a http://db me #; mc ls a",
	"mc|admin|user|add|a|me|abc":                                   "mc|admin|user|add|a|me|#",
	"aws|configure|set|aws_secret_access_key|abc":                  "aws|configure|set|aws_secret_access_key|#",
	"redis-cli|config|set|requirepass|abc":                         "redis-cli|config|set|requirepass|#",
	"curl|--oauth2-bearer|abc|-s|garage":                           "curl|--oauth2-bearer|#|-s|garage",
	"valkey-cli|CONFIG|SET|primaryauth|abc":                        "valkey-cli|CONFIG|SET|primaryauth|#",
	"c|config|set|tls-key-file-pass|abc|port|1":                    "c|config|set|tls-key-file-pass|#|port|1",
	"c|--primaryauth|abc|--authkey|Tr0ub4dor|--passcode=Tr0ub4dor": "c|--primaryauth|#|--authkey|#|--passcode=#",
	"redis-cli|ACL|SETUSER|copier|on|>abc|>def|~*":                 "redis-cli|ACL|SETUSER|copier|on|>#|>#|~*",
	"sh|-c|c acl setuser me '>abc' >/dev/null":                     "sh|-c|c acl setuser me '>#' >/dev/null",
	"redis-server|--user|me|on|>abc":                               "redis-server|--user|me|on|>#",
	"c|sentinel|auth-pass|main|abc":                                "c|sentinel|auth-pass|main|#",
	"redis-cli|SENTINEL|SET|main|auth-pass|abc":                    "redis-cli|SENTINEL|SET|main|auth-pass|#",
	"c|MIGRATE|db|1|k|0|9|AUTH2|me|abc":                            "c|MIGRATE|db|1|k|0|9|AUTH2|#|#",
	"influx|bucket|list|-t|abc":                                    "influx|bucket|list|-t|#",
	"cqlsh|-u|me|-p|abc":                                           "cqlsh|-u|me|-p|#",

	"c|--keyspace|ks|--keys=9|--monkey|m|-p|7000|-a|x":       "",
	"sh|-c|etcdctl auth enable; etcdctl user passwd root":    "",
	"we|do|not|pass|this|password|check":                     "",
	"./auth.sh|n1|--auth-provider|ldap|auth|curl|db":         "",
	"sh|-c|echo 'the auth service is up'; influx -type flux": "",
	"c|--password-file|/run/pw|--no-auth|--verbose":          "",
	"c|postgres://me@db:5432/x|http://db:80/a":               "",
	"docker|run|-u|1000:1000|img:1@sha256:0a1b":              "",
	`sh|-c|c --password "$PW" --auth={{.Settings.a}}`:        "",
}

func TestSecretsOfCommandsAreReplaced(t *testing.T) {
	for line, want := range commands {
		if want == "" {
			want = line
		}
		words := Set{}.Command("client", strings.Split(line, "|"))
		if got := referencePattern.ReplaceAllString(strings.Join(words, "|"), "#"); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestSecretsOfSettingsAreReplaced(t *testing.T) {
	s := Set{}
	for _, c := range [][3]string{
		{"password", "a b", "${CARTWHEEL_SECRET_PASSWORD}"},
		{"api-key", "a b", "${CARTWHEEL_SECRET_PASSWORD}"},
		{"Password", "other", "${CARTWHEEL_SECRET_PASSWORD_2}"},
		{"authToken", "t", "${CARTWHEEL_SECRET_AUTHTOKEN}"},
		{"url", "nats://me:pw@a", "nats://me:${CARTWHEEL_SECRET_URL_PASSWORD}@a"},
		{"authkey", "Tr0ub4dor", "${CARTWHEEL_SECRET_AUTHKEY}"},
		{"authenticator", "PasswordAuthenticator", "PasswordAuthenticator"},
		{"keyspace", "shop", "shop"},
		{"num_tokens", "16", "16"},
		{"auth", "false", "false"},
	} {
		if got := s.ExtractFromSetting(c[0], c[1]); got != c[2] {
			t.Errorf("%s: got %s, want %s", c[0], got, c[2])
		}
	}
}

func TestFreeTextIsMasked(t *testing.T) {
	s := Set{"A": `p"w d`, "B": "s%40fe", "C": "s%40fe-too", "D": "1"}
	err := Error(fmt.Errorf(`1: p"w d, %q, p%%22w+d, s@fe, s%%40fe-too: %w`, `p"w d`, io.EOF), s.Mask)
	if want := `1: ***, "***", ***, ***, ***: EOF`; err.Error() != want || !errors.Is(err, io.EOF) {
		t.Errorf("got %v, want %s", err, want)
	}
}

// roundTrip checks that concealing a command and resolving its references restores it.
func roundTrip(words []string) error {
	if strings.Contains(strings.Join(words, ""), EnvPrefix) {
		return nil
	}

	first, again := Set{}, Set{}
	stored := first.Command("client", words)
	if err := again.Load(func(name string) (string, bool) {
		value, ok := first[name]
		return value, ok
	}, stored...); err != nil {
		return err
	}

	got := slices.Clone(stored)
	for i := range got {
		got[i] = again.ExpandReferences(got[i])
	}

	if !slices.Equal(got, words) {
		return fmt.Errorf("%q was stored as %q, and came back as %q", words, stored, got)
	}
	return nil
}

func TestConcealedCommandsRoundTrip(t *testing.T) {
	parts := rapid.SampledFrom([]string{
		"--password", "token", "=", " ", "|", "'", `"`, "abc", "://", ":", "@", "&", "$", "{", "}", "-u",
	})
	rapid.Check(t, func(t *rapid.T) {
		line := strings.Join(rapid.SliceOfN(parts, 1, 30).Draw(t, "parts"), "")
		if err := roundTrip(strings.Split(line, "|")); err != nil {
			t.Fatal(err)
		}
	})
}

func FuzzConcealedCommandsRoundTrip(f *testing.F) {
	for line := range commands {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, line string) {
		if err := roundTrip(strings.Split(line, "|")); err != nil {
			t.Fatal(err)
		}
	})
}

func TestPathOfAKeyFileIsNoSecret(t *testing.T) {
	for value, want := range map[string]string{
		"/app/certs/node/node-1.key": "/app/certs/node/node-1.key",
		"./certs/server.pem":         "./certs/server.pem",
		"/9j4AAQSkZ/JRgABAQ":         "***",
		"hunter2.key":                "***",
	} {
		if got := RedactSetting("TLS_NODE_KEY", value); got != want {
			t.Errorf("%s became %s, want %s", value, got, want)
		}
	}
}

func TestListOfPeersIsNoLogin(t *testing.T) {
	for text, want := range map[string][]string{
		"a@db1:7000,b@db2:7000":                        nil,
		"seeds=a@db1:7000 b@db2:7000 c@10.0.0.3:7000":  nil,
		`{"peers":["a@db1:7000","b@db2:7000"]}`:        nil,
		"--id a@db1:7000 --join b@db2:7000":            nil,
		"a@db1:7000,b@db2:7000 root:hunter2@db:3306":   {"hunter2"},
		"root:7000,b@db2:7000":                         {"7000,b"},
		"admin@server:1234,abc@tcp(server:3306)/store": {"1234,abc"},
	} {
		var got []string
		for _, s := range findInText(text) {
			got = append(got, text[s.from:s.to])
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got the secrets %q, want %q", text, got, want)
		}
	}
}
