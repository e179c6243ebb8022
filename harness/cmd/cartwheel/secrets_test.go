package main

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"cartwheel/internal/secret"
	"cartwheel/internal/secret/secrettest"
)

// leakyClient prints its arguments, its greeting and the file "encoded". It acknowledges puts and
// stores nothing, so its runs are invalid. With the setting "quit" it exits before the handshake.
// It only appends to the file "received", because a run may kill its last client at any point.
const leakyClient = `#!/bin/sh
read -r hello
printf '%s\n' "$hello" "$@" >>received
cat encoded >&2
printf '%s\n' "$hello" "$@" >&2
case $hello in *'"quit"'*) printf '%s\n' "$hello" >&2; exit 1 ;; esac
echo '{"protocol":1,"can":["get","put"]}'
while read -r line; do echo '{"kind":"ok"}'; done
`

// Each syntax gets its own secret, so that one run tries them all.
func TestNoCommandShowsAPartOfASecret(t *testing.T) {
	t.Chdir(t.TempDir())
	r := rand.New(rand.NewPCG(3, 4))
	var encoded, settings, client, inFile []string
	with := func(s secrettest.Syntax, except string) string {
		value := secrettest.New(r, s.UnsupportedChars+except)
		for _, encode := range secrettest.Encodings {
			encoded = append(encoded, encode(value))
		}
		return s.Render(value)
	}

	for i, s := range secrettest.ValueSyntaxes {
		// Commas separate settings, so only secrets in arguments and files have them.
		if !strings.Contains(s.Format, ",") {
			settings = append(settings, "--set", fmt.Sprintf("s%d=%s", i, with(s, ",")))
		}
		inFile = append(inFile, fmt.Sprintf("V%d=%s", i, with(s, "{")))
	}

	var once [][]string
	for _, s := range secrettest.CommandSyntaxes {
		once = append(once, strings.Split(with(s, "{"), "¦"))
	}

	for _, s := range secrettest.CommandSyntaxes[:4] {
		for word := range strings.SplitSeq(with(s, ""), "¦") {
			client = append(client, secrettest.ShellQuote(word))
		}
	}

	file, _ := json.Marshal(map[string]any{
		"name": "shop", "image": "shop:1", "port": 1, "protocol": "redis", "promises": "linearizable",
		"environment": inFile, "once": once, "prepare": []string{"mysql -pZq001"},
		"settings": map[string][]string{"token": {"Zq002", "..."}},
		"attached": map[string]string{"token": "Zq003"},
		"ssh":      map[string]string{"logs": "logs --password Zq004"},
	})

	writeFile(t, "shop.yaml", string(file))
	writeFile(t, "encoded", strings.Join(encoded, "\n")+"\n")
	if err := os.WriteFile("client", []byte(leakyClient), 0o700); err != nil {
		t.Fatal(err)
	}

	command := "./client " + strings.Join(client, " ")
	flags := slices.Concat(settings, []string{
		"--target", "./shop.yaml", "--nodes-at", "n1=127.0.0.1:1", "--client", command,
		"--ready", "true mysqladmin -uapp -pZq005 ping", "--concurrency", "2",
		"--time", "1s", "--settle", "10ms", "--timeout", "1m",
	})

	leak := func(where, text string) {
		t.Helper()
		if i := strings.Index(text, secrettest.Marker); i >= 0 {
			t.Errorf("%s shows a secret: %s", where, text[max(0, i-60):min(len(text), i+60)])
		}
	}

	try := func(code int, args ...string) string {
		t.Helper()
		out := expectOutput(t, args, code)
		leak(args[0], out)
		return out
	}
	try(exitInvalid, append([]string{
		"test", "--junit", "results/junit.xml", "--summary",
		"results/summary.md",
	}, flags...)...)

	received, _ := os.ReadFile("received")
	if !strings.Contains(string(received), "Zq002") || strings.Contains(string(received), secret.EnvPrefix) {
		t.Errorf("the client got %s, want the secret itself, not its reference", received)
	}

	try(exitInvalid, "check", "results/latest")
	try(exitValid, "export", "--issue", "results/latest")
	try(exitUsage, "replay", "results/latest") // the variables are not set
	try(exitUsage, "shrink", "results/latest")
	try(exitInvalid, append([]string{"hunt", "--seeds", "1", "--workload", "register"}, flags...)...)
	try(exitValid, "targets", "./shop.yaml")
	try(exitUsage, append([]string{"test", "--set", "quit=now"}, flags...)...)
	writeFile(t, "encoded", "") // "client check" reads no target file
	try(exitInvalid, slices.Concat([]string{
		"client", "check", command, "--at", "n1=127.0.0.1:1", "--set", "quit=now",
	}, settings)...)

	for _, args := range [][]string{
		{"password=Zq006"},
		{"test", "--target", "etcd", "--nodes-at", "n1=postgres://app:Zq007@127.0.0.1:1"},
		{"test", "--target", "postgres", "--set", "user=postgres://app:Zq008,Zq009@db"},
		{"test", "--client", "c", "--set", "dsn=Server=db;Password=Zq010,Zq011;Uid=app"},
		{"client", "check", "c --password Zq012 'open", "--at", "n1=127.0.0.1:1"},
		{"test", "--set", "password=Zq013", "--client", "mysql -pZq014 'open"},
		{"doctor", "--target", "./shop.yaml", "--ssh", "n1=app:Zq015@127.0.0.1:1:"},
	} {
		try(exitUsage, args...)
	}

	if err := filepath.WalkDir("results", func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			text, _ := os.ReadFile(path)
			leak(path, string(text))
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
}

func TestClientCheckResolvesReferences(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, "client", "read -r hello; echo \"$hello $1\" | tee -a received >&2")
	args := []string{
		"client", "check", "sh client '${CARTWHEEL_SECRET_A}'", "--at", "n1=127.0.0.1:1",
		"--set", "login=${CARTWHEEL_SECRET_A}",
	}
	expectOutput(t, args, exitUsage, "export CARTWHEEL_SECRET_A=")
	_, out, stderr := cartwheel(map[string]string{"CARTWHEEL_SECRET_A": "Zebra9"}, args...)
	received, _ := os.ReadFile("received")
	if !strings.Contains(string(received), `"login":"Zebra9"}} Zebra9`) ||
		!strings.Contains(out, `"login":"***"}} ***`) || strings.Contains(out+stderr, "Zebra9") {
		t.Errorf("the client got %s, and the output is:\n%s%s", received, out, stderr)
	}
}

func TestModelOfOneNodeIsNotAppliedToSeveral(t *testing.T) {
	expectOutput(t, []string{"test", "--target", "postgres", "--nodes-at", "n1=127.0.0.1:1,n2=127.0.0.1:2"}, exitUsage,
		"described as one node", "--promises", "repeatable-read")
}
