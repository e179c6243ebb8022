package target

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/unicode"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/internal/yamlfile"
)

const whole = `name: shop
about: carts
promises: lww
image: shop:1
nodes: 5
command: serve --id {{.Node}} --peers '{{list "ADDRESS:7000" " "}}'
environment: {MODE: "{{.Settings.mode}}"}
files:
  /etc/shop.conf: |
    first={{.First}} me={{.Number}} of={{.Others}} all={{.Nodes}} after={{.Previous}}
port: 8001
data: /var/lib/shop
ready: [shop, ping]
once: [[shop, init], "shop join {{.Address}}"]
notice: 5s
settle: "{{.Settings.lag}}"
settings: {mode: [safe, fast], lag: [5s, ...]}
client: ./client.py --verbose
`

func TestTargetFileIsReadInAnyEncoding(t *testing.T) {
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(whole)
	if err != nil {
		t.Fatal(err)
	}

	for name, text := range map[string]string{
		"as it was written": whole, "with a byte-order mark": "\ufeff" + whole, "in UTF-16": utf16,
		"from Windows":           strings.ReplaceAll(whole, "\n", "\r\n"),
		"without a last newline": strings.TrimSpace(whole),
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "shop.yaml")
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}

			s, err := Named(file)
			if err != nil {
				t.Fatal(err)
			}
			if s.Name != "shop" || s.Model != harness.LastWriteWins || s.Nodes != 5 || s.Port != 8001 {
				t.Errorf("got %+v, want shop with last-write-wins, 5 nodes and port 8001", s)
			}

			pace, err := s.TimeLimits(map[string]string{"lag": "1m30s"})
			if err != nil || pace != (harness.TimeLimits{Notice: 5 * time.Second, Settle: 90 * time.Second}) {
				t.Errorf("got %v, %v; want notice 5s and settle 90s", pace, err)
			}
			if _, err := s.TimeLimits(map[string]string{"lag": "soon"}); err == nil {
				t.Error("an invalid duration was accepted")
			}

			members := map[harness.NodeID]string{
				"n1":  "10.0.0.1:8001",
				"n2":  "10.0.0.2:8001",
				"n10": "10.0.0.10:8001",
			}

			o := s.Pods.Options(engine.Session{Terms: harness.Terms{Settings: map[string]string{"mode": "fast"}}})
			for _, c := range []struct{ what, got, want string }{
				{
					"command", strings.Join(o.Command("n2", members), "|"),
					"serve|--id|n2|--peers|10.0.0.1:7000 10.0.0.2:7000 10.0.0.10:7000",
				},
				{"environment", strings.Join(o.Custom.Env("n2", members), "|"), "MODE=fast"},
				{
					"file", o.Custom.Files("n10", members)["/etc/shop.conf"],
					"first=10.0.0.1 me=3 of=2 all=3 after=10.0.0.2\n",
				},
				{"ready", strings.Join(o.Custom.Ready("n1", members), "|"), "shop|ping"},
				{"once", strings.Join(o.Custom.Once[1]("n1", members), "|"), "shop|join|10.0.0.1"},
				{"data", o.Data, "/var/lib/shop"},
			} {
				if c.got != c.want {
					t.Errorf("%s: got %q, want %q", c.what, c.got, c.want)
				}
			}
		})
	}
}

func TestScalarsReachTheContainerAsTheyWereWritten(t *testing.T) {
	s, err := parseTargetFile("f.yaml", ".", "", []byte(`name: shop
image: shop:1
port: 8001
client: x
command: [1.10, 0755, 007, 1e3, 0x1F, True, null, ~, -, :7000, "{{.Settings.version}}"]
ready: true
environment: {UMASK: 0022}
files: {/etc/version: 1.10}
settings: {version: [1.20, 1.10]}
`))
	if err != nil {
		t.Fatal(err)
	}

	members := map[harness.NodeID]string{"n1": "10.0.0.1:8001"}
	o := s.Pods.Options(engine.Session{Terms: harness.Terms{Settings: map[string]string{"version": "1.10"}}})
	got := fmt.Sprint(o.Command("n1", members), o.Custom.Ready("n1", members),
		o.Custom.Env("n1", members), o.Custom.Files("n1", members))
	const want = "[1.10 0755 007 1e3 0x1F True null ~ - :7000 1.10] [true] [UMASK=0022] map[/etc/version:1.10]"
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestErrorsNameTheLineAndField(t *testing.T) {
	const least = "name: a\nport: 1\nclient: x\n"
	for _, c := range []struct{ text, want string }{
		{"", "empty"},
		{"name: a\nprot: 1\n", `line 2: unknown field "prot"`},
		{"name: a\nport: one\n", `line 2: port: want a whole number, not "one"`},
		{"name: a\n\tport: 1\n", "indent with spaces"},
		{"name: a b\nport: 1\nclient: x\n", "line 1: name"},
		{"name: a\nport: 70000\nclient: x\n", "line 2: port: 70000"},
		{"name: a\nclient: x\n", "port: 0"},
		{"name: a\nport: 1\n", "client: no client for the store"},
		{least + "value-limit: big\n", `line 4: value-limit: "big": want a size`},
		{least + "vary: {nodes: [0]}\n", `line 4: vary.nodes: "0": want 1 to`},
		{least + "vary: {mode: [a]}\n", `line 4: vary.mode: it is neither "nodes" nor one of`},
		{least + "settings: {mode: [a]}\nvary: {mode: [b]}\n", `"b" is not a value of this setting`},
		{least + "protocol: etcd\n", "line 4: protocol: set either client or protocol"},
		{
			"name: a\nport: 1\nprotocol: ftp\n",
			`line 3: protocol: unknown protocol "ftp": choose one of grpc, http, alternator, cql,`,
		},
		{least + "promises: everything\n", `line 4: promises: unknown consistency model "everything"`},
		{least + "image: a\npackages: [b]\n", "line 5: packages: set either"},
		{least + "packages: [b]\n", "line 4: packages: a command"},
		{least + "packages: ['$(b)']\ncommand: c\n", "line 4: packages[0]"},
		{least + "command: b\n", "line 4: command: it needs an image"},
		{least + "image: a\ncommand: '{{.Nod}}'\n", "line 5: command: "},
		{least + "image: a\ncommand: '{{.Settings.x}}'\n", "line 5: command: "},
		{least + "image: a\nenvironment: {A: '{{'}\n", "line 5: environment.A: "},
		{least + "image: a\nfiles: {relative: x}\n", `"relative": want the absolute path of a file`},
		{least + "module: a.example/b\ncommand: c\n", "line 4: module: the version is missing"},
		{least + "module: a.example/b@v1\n", "line 4: module: a command"},
		{least + "module: -x@v1\ncommand: c\n", "line 4: module: malformed import path"},
		{least + "module: a.example/b@v1\nimage: a\n", "line 4: module: set either"},
		{least + "module: a.example/b@v1\nprogram: ../c\n", "line 5: program: "},
		{least + "program: c\n", "line 4: program: "},
		{least + "least: 4\n", "line 4: least: 4: want 1 to the number of nodes, 3"},
		{least + "data: relative\n", "line 4: data"},
		{least + "pauses: some\n", "line 4: pauses"},
		{least + "settings: {a: []}\n", "line 4: settings.a"},
		{least + "settings: {a: [...]}\n", "line 4: settings.a"},
		{least + "meanings: {a: b}\n", `line 4: meanings: there is no setting "a"`},
		{least + "weaker: {a: lww}\n", `line 4: weaker: "a": write NAME=VALUE`},
		{least + "settings: {a: [b]}\nweaker: {a=b: none}\n", `line 5: weaker: unknown consistency model`},
		{least + "settle: soon\n", `line 4: settle: "soon": want a duration`},
		{least + "settle: 2h\n", "line 4: settle: "},
		{least + "settle: '{{.Settings.x}}'\n", "line 4: settle: "},
		{"name: caf\xe9\n", "save the file as UTF-8"},
		{strings.Repeat("#", yamlfile.SizeBytesMax+1), "longer"},
	} {
		_, err := parseTargetFile("f.yaml", ".", "", []byte(c.text))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.60q: got %v, want %q", c.text, err, c.want)
		}
	}
}

func TestStoresAreFoundByName(t *testing.T) {
	all, err := Builtin()
	if err != nil {
		t.Fatal(err)
	}

	for _, s := range all {
		got, err := Named(s.Name)
		if err != nil || got.Name != s.Name || got.Doc == "" || got.Nodes < got.NodesMin {
			t.Errorf("%s: got %+v, %v; want that store with a description and enough nodes", s.Name, got, err)
		}
	}

	for name, want := range map[string]string{
		"voldemort":     "only cartwheel, alternator, cassandra, etcd, galera, garage, minio,",
		"./none.yaml":   "no such file",
		"./none.yaml:2": "none.yaml: no such file",
		"etcd:":         `there is no store "etcd:"`,
		"garage:2.0":    "cannot choose its version",
		"cartwheel:v1":  "use --image",
	} {
		if _, err := Named(name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", name, err, want)
		}
	}
}

func TestSettingAllowsOnlyListedValues(t *testing.T) {
	for _, c := range []struct {
		values, value string
		want          bool
	}{
		{"a b", "b", true},
		{"a b", "c", false},
		{"a b", thirdparty.AnyValue, false},
		{"a ...", "c", true},
		{"a ...", thirdparty.AnyValue, false},
		{"a ...", "", false},
	} {
		s := thirdparty.Setting{Values: strings.Fields(c.values)}
		if got := s.Allows(c.value); got != c.want {
			t.Errorf("%s: %q: got %t, want %t", c.values, c.value, got, c.want)
		}
	}
}
