package scaffold

import (
	"fmt"
	"os"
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
	peers = pflag.StringSliceP("peers", "p", nil, "other nodes, such as localhost:7101")
	r     = flag.Int("read-quorum", 2, "replies")
)

func init() { flag.StringVar(&c.Dir, "data-dir", "./data", "where to store") }
`
	arguments = `'--node-id={{.Node}}', '--listen={{.Address}}:7100', ` +
		`'--peers={{peers "ADDRESS:7100"}}', --data-dir=/data]?`
)

var nodeField = regexp.MustCompile(
	`(?m)^((?:compose|build|module|binary|rebuild|entrypoint|command|port|data|roles): .*?) +# (guess)?`)

// readFilledIn fills in a new target file and reads it. Before, the file must be refused with the
// number of each unfilled line.
func readFilledIn(t *testing.T, r Result) (stores.Store, error) {
	t.Helper()
	_, refusalErr := stores.Named(r.Target)
	for _, line := range r.Unfilled {
		if want := fmt.Sprintf("line %d: ", line.Number); !strings.Contains(fmt.Sprint(refusalErr), want) {
			t.Errorf("got %v, want a refusal of %q", refusalErr, want+line.Field)
		}
	}

	text := strings.NewReplacer(
		"promises: FILL_IN", "promises: quorum", "port: FILL_IN", "port: 1", "data: FILL_IN", "data: none",
		"environment: FILL_IN", "environment: {ID: a}", "call: FILL_IN", "call: POST /$key",
	).Replace(readFileOrEmpty(r.Target))
	if err := os.WriteFile(r.Target, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return stores.Named(r.Target)
}

func TestInitListsTheLinesThatAreLeft(t *testing.T) {
	root := newRepository(t, files{"Dockerfile": "FROM scratch\nEXPOSE 80"})
	r, _ := writeScaffoldWith(t, Options{}, root, "")

	var got []string
	lines := strings.Split(readFileOrEmpty(r.Target), "\n")
	for _, line := range r.Unfilled {
		got = append(got, strings.TrimSuffix(line.Field, ": FILL_IN"))
		if !strings.Contains(lines[line.Number-1], line.Field) || line.Comment == "" {
			t.Errorf("got %+v for the line %q", line, lines[line.Number-1])
		}
	}
	if want := []string{"promises", "call", "call", "data", "environment"}; !slices.Equal(got, want) {
		t.Errorf("got the unfilled fields %q, want %q", got, want)
	}

	if s, err := readFilledIn(t, r); err != nil || !s.Diskless {
		t.Errorf("got %v, and diskless: %t; want a store without a disk", err, s.Diskless)
	}
	if again, _ := writeScaffoldWith(t, Options{}, root, ""); again.Unfilled != nil {
		t.Errorf("a second call lists %+v, want nothing", again.Unfilled)
	}
}

func TestTargetFileHasWhatTheProjectStates(t *testing.T) {
	needsImage := []string{"build: .?", "port: FILL_IN", "data: FILL_IN"}
	for name, c := range map[string]struct {
		has  files
		dir  string
		want []string // a guess ends with ?
	}{
		"nothing": {want: []string{"binary: ./kv?", "command: [kv]?", "port: FILL_IN", "data: FILL_IN"}},
		"cgo, and a port in a configuration file": {
			has: files{
				"go.mod": "module kv", "main.go": program, "mem/c.go": "package mem\n\nimport \"C\"\n",
				"conf/kv.yaml": "server:\n  webport: 7003\n  port: 7900 # for clients\n",
			},
			want: []string{"binary: ./kv?", "command: [kv]?", "port: 7900?", "data: FILL_IN"},
		},
		"ports for peers and for clients": {
			has: files{
				"Dockerfile":  "FROM scratch\nEXPOSE 8101 8102",
				"conf/kv.yml": "kv:\n  dyn_listen: 0.0.0.0:8101\n  listen: 0.0.0.0:8102\n",
			},
			want: []string{"build: .", "port: 8102?", "data: FILL_IN"},
		},
		"a port in a command of the README": {
			has:  files{"README.md": "redis-cli -p 7481 GET a"},
			want: []string{"binary: ./kv?", "command: [kv]?", "port: 7481?", "data: FILL_IN"},
		},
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
		"a gateway": {
			has: files{"compose.yaml": "services: {gw: {image: g, ports: [80], command: 'db:9'}, " +
				"db: {image: kv, scale: 3, ports: [9]}}"},
			want: []string{"compose: .", "port: 80", "roles: {gw: {services: [gw], clients: true}, db: {services: [db]}}?"},
		},
		"named peers and a data file": {
			has: files{"go.mod": "module kv", "main.go": program +
				`var p = flag.String("peers", "a=localhost:8001,b=localhost:8002,c=localhost:8003", "")
				var d = flag.String("data", "./data.db", "")`},
			want: []string{
				"module: .", `command: [kv, '--peers={{list "NODE=ADDRESS:8001"}}', --data=/data/data.db]?`,
				"port: 8001", "data: /data",
			},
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
			want: []string{"build: .", "command: [/kv, " + arguments, "port: 7100", "data: /data"},
		},
		"one main package": {
			has: files{
				"go.mod": "module kv", "cmd/kvd/main.go": withFlags,
				"vendor/x/main.go": program, "make.go": "//go:build ignore\n\n" + program,
			},
			want: []string{"module: ./cmd/kvd", "command: [kv, " + arguments, "port: 7100", "data: /data"},
		},
		"several main packages": {
			has: files{
				"go.mod": "module kv", "cmd/cli/main.go": program, "cmd/storage/main.go": program,
				"README.md": "localhost:16686, then 127.0.0.1:5000 and localhost:5000",
			},
			want: []string{"module: ./cmd/storage?", "command: [kv]?", "port: 5000?", "data: FILL_IN"},
		},
		"Java": {
			has:  files{"pom.xml": "", "src/main/java/Ring.java": "", "tools/gen/main.go": program},
			want: needsImage,
		},
		"Python": {has: files{"ring/node.py": ""}, want: needsImage},
		"Elixir, and the Dockerfile of a benchmark": {
			has:  files{"mix.exs": "", "bench/web/Dockerfile": "FROM debian\nEXPOSE 80\nCMD [\"/web\"]"},
			want: needsImage,
		},
		"C with scripts": {
			has:  files{"kv.c": "", "tests/a.py": "", "tests/b.py": ""},
			want: []string{"binary: ./kv?", "command: [kv]?", "port: FILL_IN", "data: FILL_IN"},
		},
		"a Dockerfile in an unusual place": {
			has:  files{"site/Dockerfile": "FROM debian"},
			want: []string{"build: {context: ., dockerfile: site/Dockerfile}?", "port: FILL_IN", "data: FILL_IN"},
		},
		"ports of the host": {
			has:  files{"Dockerfile": "FROM debian\nEXPOSE 80:6666 127.0.0.1:81:6666/TCP 53:53/UDP"},
			want: []string{"build: .", "port: 6666", "data: FILL_IN"},
		},
		"a new entry point drops an inherited command": {
			has: files{"Dockerfile": `FROM debian AS base
SHELL ["bash", "-ec"]
CMD ["test"]
FROM base
ENTRYPOINT kv`},
			want: []string{"build: .", "entrypoint: [bash, '-ec', kv]", "port: FILL_IN", "data: FILL_IN"},
		},
		"Rust": {
			has: files{
				"Cargo.toml":  "[package]\nversion = \"1\"\nname = \"ring\"\n",
				"src/main.rs": "", "src/bin/cli.rs": "",
			},
			want: []string{
				"build: {dockerfile: cartwheel.Dockerfile}?", "command: [ring]?", "port: FILL_IN", "data: FILL_IN",
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			r, _ := writeScaffold(t, newRepository(t, c.has), c.dir)
			var got []string
			for _, m := range nodeField.FindAllStringSubmatch(readFileOrEmpty(r.Target), -1) {
				got = append(got, m[1]+strings.Replace(m[2], "guess", "?", 1))
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("got  %q\nwant %q", got, c.want)
			}
			if want := strings.Count(strings.Join(c.want, ""), "?"); len(r.Guesses) != want {
				t.Errorf("got the guesses %v, want %d", r.Guesses, want)
			}
			connected := regexp.MustCompile("--peers|compose:").MatchString(strings.Join(got, " "))
			if strings.Contains(fmt.Sprint(r.Unfilled), "environment") == connected {
				t.Errorf("got the unfilled lines %v, want the peers only if nothing connects the nodes", r.Unfilled)
			}
			if s, err := readFilledIn(t, r); err != nil || s.Pods == nil {
				t.Errorf("the store cannot be started: %v", err)
			}
		})
	}
}

func TestComposeFileThatLacksAVariableIsAGuess(t *testing.T) {
	r, _ := writeScaffold(t, newRepository(t, files{
		"compose.yaml": "services: {db: {image: '${KV_TEST_IMAGE:?}', scale: 3}}",
		"Dockerfile":   "FROM scratch",
	}), ".")
	if len(r.Guesses) != 1 || !strings.HasPrefix(r.Guesses[0].Field, "compose: .") {
		t.Errorf("got the guesses %v, want the compose file", r.Guesses)
	}
}

func TestInitNamesTheRuntimeThatAnImageNeeds(t *testing.T) {
	for file, want := range map[string]string{
		"build.gradle.kts": "Java", "pyproject.toml": "Python", "mix.exs": "Elixir",
	} {
		r, _ := writeScaffold(t, newRepository(t, files{file: ""}), ".")
		if !strings.Contains(r.Guesses[0].Comment, "an image with "+want+": write a Dockerfile") {
			t.Errorf("%s: got %v, want advice to write a Dockerfile with %s", file, r.Guesses, want)
		}
	}
}

func TestCargoProgramsAreDeclaredOrDiscovered(t *testing.T) {
	const crate = "[package]\nname = 'ring'\nedition = '2021'\n"
	const client = "[[bin]]\nname = \"cli\"\npath = \"src/cli.rs\"\n"
	for manifest, want := range map[string]string{
		crate + client:                        "ring repair cli",
		crate + "autobins = false\n" + client: "cli",
		crate + "[[bin]]\npath = './src/main.rs'\nname = 'ringd'\n": "ringd repair",
	} {
		p, err := readProject(newRepository(t, files{
			"Cargo.toml": "[workspace]", "crates/a/Cargo.toml": manifest, "crates/a/src/main.rs": "",
			"crates/a/src/bin/repair/main.rs": "", "crates/a/src/bin/repair/tree.rs": "",
		}))
		if err != nil {
			t.Fatal(err)
		}
		got := strings.Join(p.cargoPrograms(), " ")
		if strings.ReplaceAll(got, "./target/release/", "") != want {
			t.Errorf("%s: got %s, want %s", manifest, got, want)
		}
	}
}

func TestCargoDockerfileBuildsTheLikeliestProgram(t *testing.T) {
	root := newRepository(t, files{
		"db/Cargo.toml": "[package]\nname = 'ring'", "db/src/main.rs": "", "db/src/bin/cli.rs": "",
	})
	writeScaffold(t, root, "")

	for file, want := range map[string]string{
		cargoDockerfileName: "--manifest-path db/Cargo.toml --bin ring ", ".dockerignore": "db/target\n",
	} {
		if got := readFileOrEmpty(root + "/" + file); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q in it", file, got, want)
		}
	}
}

func TestWorkflowBuildsOnlyABinary(t *testing.T) {
	for want, has := range map[string]files{
		"cargo build --release --workspace --manifest-path db/Cargo.toml": {
			"db/cartwheel.yaml": "binary: ./target/release/ring",
		},
		"make -C db": {"db/kv.c": ""},
		"":           {"db/Dockerfile": "FROM scratch"},
	} {
		root := newRepository(t, has)
		writeScaffold(t, root, "db")
		text := readFileOrEmpty(root + "/.github/workflows/cartwheel.yml")
		_, got, _ := strings.Cut(text, "build the store\n        run: '")
		if got, _, _ = strings.Cut(got, "'"); got != want {
			t.Errorf("want the command %q in\n%s", want, text)
		}
	}
}
