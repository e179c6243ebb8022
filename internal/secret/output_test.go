package secret

import (
	"strings"
	"testing"

	"cartwheel/internal/secret/secrettest"
)

func TestUnknownSecretsInOutputAreMasked(t *testing.T) {
	// "#" stands for the secret. Each text is exactly as it must be after masking.
	for _, text := range []string{
		"+ curl -sf -H Authorization: Bearer # http://db/repair",
		"+ curl -H 'Authorization: Bearer #' http://db/repair\ncurl: (22) error 500",
		"> GET /repair\r\n> authorization: Basic #\r\n> X-Auth-Token: #\r\n< 500",
		"+ ADMIN_TOKEN=#\n+ ./tool -x #\nfailed",
		"+ export DB_PASS=#",
		"+ garage -s # repair --yes tables",
		"+ mc alias set local http://db:9000 me #",
		"+ nodetool -u ops -pw # repair",
		"+ redis-cli -a # ping",
		"curl -u me:# db",
		"Command '['garage', '-s', '#', 'repair']' returned non-zero exit status 1.",
		"cannot connect to postgres://me:#@db:5432/x: refused",
		"GET /v1/repair?access_token=#&all=1",
		"12:00:01 INFO generated root password: # for n1",
		`{"level":"info","secret_key":"#","msg":"started"}`,
		`{"msg":"got {\"token\":\"#\"}"}`,
		`status 200 {"session_token": "#"} and {"token": #`,
		"rpc_secret = \"#\"\nport = 1",
		"Secret key: #",
		"Set-Cookie: #",
		"sentinel auth-pass main #",
		"primaryauth #\nport 1",
		"12:00:01 applying tls-key-file-pass # to n1",
		"ERR in CONFIG SET primaryauth #",
		"user copier on ># ~* +@all",
		"+ valkey-cli ACL SETUSER copier on >#",
		`got "AUTH" "copier" "#"`,
	} {
		for _, value := range []string{"Tr0ub4dor", "4f9a0c_e1-Z"} {
			got := Set{}.Mask(strings.ReplaceAll(text, "#", value))
			if want := strings.ReplaceAll(text, "#", stars); got != want {
				t.Errorf("got  %s\nwant %s", got, want)
			}
			again := Set{}.Mask(got + " and more")
			if !strings.HasPrefix(again, got) || !strings.HasSuffix(again, "more") {
				t.Errorf("masking again turns %s into %s", got, again)
			}
		}
	}
}

func TestOutputHasTheSyntaxesOfSettings(t *testing.T) {
	for _, syntax := range secrettest.ValueSyntaxes {
		text := "using\n" + syntax.Render("Zq123x")
		if got := (Set{}).Mask(text); got == text || strings.Contains(got, secrettest.Marker) ||
			strings.Count(got, "\n") != strings.Count(text, "\n") {
			t.Errorf("%q is masked as %q, want the same lines without the secret", text, got)
		}
	}
}

func TestOrdinaryOutputIsNotMasked(t *testing.T) {
	for _, text := range []string{
		"GET /kv?key=cw1-k12&r=2&pw=2: status 500",
		`{"key":"k12","value":"v3"} row_key=7 Key: k12`,
		"read failed: invalid token: signature has expired",
		"auth: user name is empty",
		"the bearer token is missing",
		`password authentication failed for user "me"`,
		"Access denied for user 'me'@'db' (using password: YES)",
		"compaction pass=3 ended with sig=11",
		"12:00:01.123 [info] joined riak@10.0.0.1:8087",
		"export CARTWHEEL_SECRET_PASSWORD=... CARTWHEEL_SECRET_TOKEN=...",
		"--set 'password=${CARTWHEEL_SECRET_PASSWORD}'",
		"+ mkdir -p /data",
		"NOAUTH Authentication required.",
		"WRONGPASS invalid username-password pair or user is disabled.",
		"ERR AUTH <password> called without any password configured",
		"authentication failed for n1, try --help",
		"to pass the check, use --settle; pass 3 of 5 passed in 1.5s",
		"authenticated 10.0.0.2:7000 with PasswordAuthenticator",
	} {
		if got := (Set{}).Mask(text); got != text {
			t.Errorf("got  %s\nwant %s", got, text)
		}
	}
}

func TestSecretsOfTheEnvironmentAreMasked(t *testing.T) {
	dir := t.TempDir()
	for name, value := range map[string]string{
		"ADMIN_TOKEN": "Tr0ub4dor", "DB_PASS": "hunter2", "DATABASE_URL": "postgres://me:s3cret@db/x",
		"POSTGRES_PASSWORD": "postgres", "GOOGLE_APPLICATION_CREDENTIALS": dir, "OLDPWD": "/gone/away",
		"MESSAGE": "fix auth: handle timeouts",
	} {
		t.Setenv(name, value)
	}

	harmless := " postgres /gone/away handle timeouts " + dir
	if got, want := FromEnvironment().Mask("Tr0ub4dor hunter2 s3cret"+harmless), "*** *** ***"+harmless; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func BenchmarkMaskLog(b *testing.B) {
	for name, line := range map[string]string{
		"plain":  "INFO 12:00:01,123 Gossiper.java:1234 - InetAddress /10.0.0.2:7000 is now UP\n",
		"secret": "12:00:01 GET /kv?key=cw1-k12&access_token=4f9a0ce1 200\n",
		"names":  `{"level":"warn","caller":"etcd@v3/auth/store.go:12","msg":"slow"}` + "\n",
	} {
		b.Run(name, func(b *testing.B) {
			log := strings.Repeat(line, 500)
			b.SetBytes(int64(len(log)))
			for b.Loop() {
				Set{}.Mask(log)
			}
		})
	}
}
