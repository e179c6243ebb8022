package main

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartwheel/harness/bridge/bridgetest"
	"cartwheel/harness/target"
)

// The commands that read stored runs also work for a store reached through a client program, even
// from another working directory.
func TestThirdPartyRunWorksWithAllCommands(t *testing.T) {
	t.Setenv("PATH", strings.TrimPrefix(bridgetest.Python(t), "PATH="))
	client, err := filepath.Abs("../../../docs/examples/client.py")
	t.Chdir(t.TempDir())
	if err := errors.Join(err, os.Symlink(client, "client.py")); err != nil {
		t.Fatal(err)
	}

	_, address := bridgetest.Serve(t)
	results := t.TempDir()
	latest := filepath.Join(results, "latest")
	code, out, stderr := cartwheel(nil, "test", "--nodes-at", "n1="+address+",n2="+address,
		"--client", "python3 client.py", "--promises", "linearizable",
		"--time", "1s", "--rate", "100", "--seed", "7", "--results", results)
	if code != exitValid {
		t.Fatalf("got exit code %d, want %d:\n%s\n%s", code, exitValid, out, stderr)
	}

	t.Chdir(t.TempDir())
	for _, c := range []struct {
		args []string
		code int
		says string
	}{
		{[]string{"check", latest}, exitValid, verdictLine(out)},
		{[]string{"check", "--workload", "cart", latest}, exitUsage, "the run is of register"},
		{[]string{"export", "--edn", latest}, exitValid, ":f :write"},
		{[]string{"shrink", latest}, exitUsage, "no anomaly to keep"},
		{[]string{"shrink", "--mutant", "M48", latest}, exitUsage, "only in the reference store"},
		{[]string{"replay", "--mutant", "M48", latest}, exitUsage, "only in the reference store"},
		{[]string{"replay", "--cluster", "sim", latest}, exitUsage, "not simulated"},
		{[]string{"replay", "--results", t.TempDir(), latest}, exitValid, "not compared: on real machines"},
	} {
		t.Run(strings.Join(c.args[:len(c.args)-1], " "), func(t *testing.T) {
			code, out, stderr := cartwheel(nil, c.args...)
			if code != c.code || !strings.Contains(out+stderr, c.says) {
				t.Errorf("got exit code %d, want %d and %q:\n%s\n%s", code, c.code, c.says, out, stderr)
			}
		})
	}
}

func TestTargetsDescribesAStore(t *testing.T) {
	for _, c := range []struct {
		args string
		code int
		says []string
	}{
		{"targets", exitValid, []string{"etcd: ", "riak: ", "not yet tried against a real server"}},
		{"targets riak", exitValid, []string{
			"with --set type=default only lww", "https://aphyr.com/posts/285",
			"cartwheel test --target riak --set type=default --workload set",
		}},
		{"targets cartwheel", exitValid, []string{"docs/store/GUARANTEES.md"}},
		{"targets none", exitUsage, []string{`there is no store "none"`}},
	} {
		code, out, stderr := cartwheel(nil, strings.Fields(c.args)...)
		for _, says := range c.says {
			if code != c.code || !strings.Contains(out+stderr, says) {
				t.Errorf("%s: got exit code %d, want %q:\n%s%s", c.args, code, says, out, stderr)
			}
		}
	}
}

// The command of each published finding is a valid test.
func TestPublishedFindingsHaveARun(t *testing.T) {
	stores, err := target.Builtin()
	if err != nil {
		t.Fatal(err)
	}

	for _, s := range stores {
		for _, p := range s.Published {
			args := append(strings.Fields(p.Test), "--target", s.Name, "--cluster", "none")
			code, _, stderr := cartwheel(nil, append([]string{"test"}, args...)...)
			if code != exitUsage || !strings.Contains(stderr, `there is no cluster "none"`) ||
				strings.Count(stderr, "\n") > 2 {
				t.Errorf("%s %s: got exit code %d; want %d and only the unknown cluster reported:\n%s",
					s.Name, p.Test, code, exitUsage, stderr)
			}
		}
	}
}

func TestStoreThatNeverServesIsUnknown(t *testing.T) {
	refusing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusUnauthorized)
	}))
	defer refusing.Close()
	closed := httptest.NewServer(nil)
	closed.Close()

	enterSubfolder(t, map[string]string{"cartwheel.yaml": `name: s
port: 1
protocol: http
api:
  get: {call: GET /$key, value: $body}
  put: {call: PUT /$key, body: $value}
`})
	for node, commands := range map[*httptest.Server][]string{
		refusing: {"test", "hunt --seeds 1"}, closed: {"test", "hunt --seeds 1", "client check"},
	} {
		for _, command := range commands {
			args := strings.Fields(command + " --startup 200ms --nodes-at n1=" + node.Listener.Addr().String())
			if code, _, stderr := cartwheel(nil, args...); code != exitUnknown {
				t.Errorf("%s: got exit code %d, want %d\n%s", command, code, exitUnknown, stderr)
			}
		}
	}
}
