package scaffold

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	stores "cartwheel/harness/target"
)

const (
	program   = "package main\n\nfunc main() {}\n"
	withFlags = program + `
var (
	id    = flag.String("node-id", "", "this node")
	addr  = flag.String("listen", "localhost:7100", "where to listen")
	peers = pflag.StringSliceP("peers", "p", nil, "other nodes")
	r     = flag.Int("read-quorum", 2, "replies")
)

func init() { flag.StringVar(&c.Dir, "data-dir", "./data", "where to store") }
`
	arguments = `'--node-id={{.Node}}', '--listen={{.Address}}:7100', ` +
		`'--peers={{peers "ADDRESS:7100"}}', --data-dir=/data]?`
)

var nodeField = regexp.MustCompile(
	`(?m)^((?:compose|build|module|binary|entrypoint|command|port|data): .*?) +# (guess)?`)

func TestTargetFileHasWhatTheProjectStates(t *testing.T) {
	for name, c := range map[string]struct {
		has  files
		dir  string
		want []string // a guess ends with ?
	}{
		"nothing": {want: []string{"binary: ./kv?", "command: [kv]?", "port: 8001?", "data: /data?"}},
		"a cluster below tools": {
			has: files{
				"compose.yaml":              "services: {tracer: {image: tracer}}",
				"bench/compose.yaml":        "services: {db: {image: rival, scale: 3}}",
				"deploy/compose.3nodes.yml": "services: {db: {image: kv, scale: 3, expose: [7000, 8080]}}",
				"Dockerfile":                "FROM scratch",
			},
			want: []string{"compose: deploy/compose.3nodes.yml", "port: 8080?"},
		},
		"two clusters": {
			has: files{
				"docker/compose.yaml": "services: {db: {image: kv, scale: 3, expose: [7000]}}",
				"test/compose.yaml":   "services: {db: {image: kv, scale: 5}}",
			},
			want: []string{"compose: docker?"},
		},
		"only one node": {
			has:  files{"compose.yaml": "services: {db: {image: kv}}"},
			want: []string{"compose: .?"},
		},
		"stages and variables": {
			has: files{
				"compose.yaml":  "services: {db: {build: .}}",
				"dockerfile.py": "from os import path",
				"Dockerfile": `ARG PORT=6660
FROM golang AS build
EXPOSE 1
FROM scratch AS base
VOLUME ["/var/lib/kv"]
from base
ARG PORT
# EXPOSE 2
RUN <<END
expose 3
END
expose 7946/udp \
  ${PORT}/tcp
ENTRYPOINT ["/kv", "--log={{x}}"]
CMD ["serve", "a, b"]`,
			},
			want: []string{
				"build: .", `entrypoint: [/kv, '--log={{"{{"}}x}}']`, "command: [serve, 'a, b']",
				"port: 6660", "data: /var/lib/kv",
			},
		},
		"a Dockerfile that copies from above": {
			has: files{
				"kv.py": "",
				"docker/Dockerfile": "FROM python\nCOPY kv.py /\nENV DATA_DIR /srv\nEXPOSE 1 2\n" +
					"CMD kv.py $ID",
				"docker/README.md": "curl localhost:2/kv",
			},
			dir: "docker",
			want: []string{
				"build: {context: .., dockerfile: docker/Dockerfile}",
				"command: [/bin/sh, '-c', 'kv.py $ID']", "port: 2?", "data: /srv?",
			},
		},
		"a program with flags in an image": {
			has:  files{"Dockerfile": "FROM scratch\nCMD [\"/kv\"]", "main.go": withFlags},
			want: []string{"build: .", "command: [/kv, " + arguments, "port: 7100", "data: /data?"},
		},
		"one main package": {
			has: files{
				"go.mod": "module kv", "cmd/kvd/main.go": withFlags,
				"vendor/x/main.go": program, "make.go": "//go:build ignore\n\n" + program,
			},
			want: []string{"module: ./cmd/kvd", "command: [kv, " + arguments, "port: 7100", "data: /data?"},
		},
		"several main packages": {
			has: files{
				"go.mod": "module kv", "cmd/cli/main.go": program, "cmd/storage/main.go": program,
				"README.md": "localhost:16686, then 127.0.0.1:5000 and localhost:5000",
			},
			want: []string{"module: ./cmd/storage?", "command: [kv]?", "port: 5000?", "data: /data?"},
		},
		"Rust": {
			has: files{
				"Cargo.toml":  "[package]\nversion = \"1\"\nname = \"ring\"\n",
				"src/main.rs": "", "src/bin/cli.rs": "",
			},
			want: []string{
				"binary: ./target/release/ring?", "command: [kv]?", "port: 8001?", "data: /data?",
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			r, _ := write(t, repository(t, c.has), c.dir)
			var got []string
			for _, m := range nodeField.FindAllStringSubmatch(contents(r.Target), -1) {
				got = append(got, m[1]+strings.Replace(m[2], "guess", "?", 1))
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("got  %q\nwant %q", got, c.want)
			}
			if want := strings.Count(strings.Join(c.want, ""), "?"); len(r.Guesses) != want {
				t.Errorf("got the guesses %q, want %d", r.Guesses, want)
			}
			if s, err := stores.Read(r.Target); err != nil || s.Pods == nil {
				t.Errorf("the store cannot be started: %v", err)
			}
		})
	}
}

func TestComposeFileThatLacksAVariableIsAGuess(t *testing.T) {
	r, _ := write(t, repository(t, files{
		"compose.yaml": "services: {db: {image: '${KV_TEST_IMAGE:?}', scale: 3}}",
		"Dockerfile":   "FROM scratch",
	}), ".")
	if len(r.Guesses) != 1 || !strings.HasPrefix(r.Guesses[0], "compose: . ") {
		t.Errorf("got the guesses %q, want the compose file", r.Guesses)
	}
}
