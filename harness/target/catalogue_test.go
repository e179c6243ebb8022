package target

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/target/thirdparty"
)

func TestBuiltinStoresStateVersionsAndTimes(t *testing.T) {
	all, err := Builtin()
	if err != nil {
		t.Fatal(err)
	}

	for _, s := range all {
		if s.Tried == "" || s.TimeLimits == nil {
			t.Fatalf("%s lacks the field tried, or its time limits", s.Name)
		}

		for _, settings := range [][]thirdparty.Setting{s.Settings, s.Attached().Settings} {
			if _, err := s.TimeLimits(thirdparty.DefaultSettings(settings)); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// runWithFakeProgram runs a command with a PATH in which a script replaces the given program.
func runWithFakeProgram(t *testing.T, program, script string, command ...string) (string, error) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, program), []byte("#!/bin/sh\n"+script), 0o755); err != nil {
		t.Fatal(err)
	}
	c := exec.CommandContext(t.Context(), command[0], command[1:]...)
	c.Env = append(c.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
	out, err := c.CombinedOutput()
	return string(out), err
}

func builtinStore(t *testing.T, name string) Store {
	t.Helper()
	s, err := Named(name)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// The messages are from riak_core_console.erl. "riak admin" exits with 0 for all of them.
func TestRiakIsQuiescentWithoutTransfers(t *testing.T) {
	for text, want := range map[string]bool{
		"No transfers active":                                      true,
		"riak@a waiting to handoff 3 partitions":                   false,
		"riak@a does not have 2 primary partitions running":        false,
		"Nodes [riak@a] are currently down.\nNo transfers active":  false,
		"Transfers failed, see log for details\nActive Transfers:": false,
	} {
		out, err := runWithFakeProgram(t, "riak", "echo '"+text+"'",
			builtinStore(t, "riak").Quiescent("n1", oneNode, nil)...)
		if (err == nil) != want {
			t.Errorf("%q: got %q, %v; want success: %t", text, out, err, want)
		}
	}
}

func TestRiakGetsTheAdminCommandOfItsVersion(t *testing.T) {
	s := builtinStore(t, "riak")
	bin, program := t.TempDir(), []byte("#!/bin/sh\necho riak-admin $*")
	if err := os.WriteFile(filepath.Join(bin, "riak-admin"), program, 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))

	for want, riak := range map[string]string{
		"riak-admin ": "# installed by node_package", "riak admin ": "echo riak $*",
	} {
		for _, command := range [][]string{
			{"sh", "-c", strings.Join(s.Prepare, "\n")},
			s.Admin.Hooks["no-handoff"].Run("n1", oneNode, nil),
			s.Admin.Membership.Remove("n1", oneNode, nil),
		} {
			out, err := runWithFakeProgram(t, "riak", riak, command...)
			if err != nil || out == "" || strings.Count(out, want) != strings.Count(out, "\n") {
				t.Errorf("%q ran %q, %v; want only calls of %q", command, out, err, want)
			}
		}
	}
}

func TestScyllaDBGetsAKeyspaceWithoutTablets(t *testing.T) {
	const tablets = `case $4 in *tablets*) echo "%s" >&2; exit 2; esac; echo "$4"`
	for answer, plain := range map[string]bool{
		"SyntaxException: Unknown property 'tablets'": true, "OperationTimedOut": false,
	} {
		out, _ := runWithFakeProgram(t, "cqlsh", fmt.Sprintf(tablets, answer),
			"sh", "-c", builtinStore(t, "scylladb").Prepare[0])
		if strings.Contains(out, "CREATE KEYSPACE") != plain {
			t.Errorf("after %q: got %s, want CREATE KEYSPACE: %t", answer, out, plain)
		}
	}
}

// Tests cannot start these stores, so this one checks the syntax of their scripts for every node.
func TestScriptsOfOfficialImagesParse(t *testing.T) {
	members := map[harness.NodeID]string{"n1": "192.0.2.1:1", "n2": "192.0.2.2:1"}
	for _, name := range []string{"alternator", "cassandra", "riak", "scylladb"} {
		s := builtinStore(t, name)
		o := s.Pods.Options(engine.Session{Terms: harness.Terms{Settings: thirdparty.DefaultSettings(s.Settings)}})
		for _, words := range [][]string{
			o.Command("n1", members), o.Command("n2", members), o.Custom.Once[0]("n1", members),
		} {
			if words[1] != "-c" {
				continue
			}
			script := words[2]
			if name == "riak" { // it evaluates its arguments
				script = strings.Join(words[3:], "\n")
			}
			out, err := exec.CommandContext(t.Context(), words[0], "-n", "-c", script).CombinedOutput()
			if err != nil {
				t.Errorf("%s: %v: %s\n%s", name, err, out, script)
			}
		}
	}
}

// By default these stores acknowledge a write before it is synced.
func TestRecipesSyncEachWrite(t *testing.T) {
	members := map[harness.NodeID]string{"n1": "192.0.2.1:1"}
	for name, want := range map[string]string{
		"tarantool": "wal_mode = 'fsync'",
		"scylladb":  "--commitlog-sync=batch", "alternator": "--commitlog-sync=batch",
	} {
		s := builtinStore(t, name)
		o := s.Pods.Options(engine.Session{Terms: harness.Terms{Settings: thirdparty.DefaultSettings(s.Settings)}})
		got := fmt.Sprint(o.Command("n1", members), o.Custom.Files("n1", members))
		if !strings.Contains(got, want) {
			t.Errorf("%s lacks %q: %s", name, want, got)
		}
	}
}

func TestOnlyRiaksOwnImageGoesWithoutTheFeaturesOfRiak3(t *testing.T) {
	members := map[harness.NodeID]string{"n1": "192.0.2.1:1"}
	s := builtinStore(t, "riak")
	settings := thirdparty.DefaultSettings(s.InOwnImage().Settings)
	for _, three := range []bool{false, true} {
		o := s.Pods.Options(engine.Session{Terms: harness.Terms{Settings: settings}})
		got := fmt.Sprint(o.Command("n1", members), o.Custom.Once[0]("n1", members))
		for _, feature := range []string{"riak eval", `"sync_on_write":"all"`} {
			if strings.Contains(got, feature) != three {
				t.Errorf("with %v, want %s: %t; got %s", settings, feature, three, got)
			}
		}
		settings = thirdparty.DefaultSettings(s.Settings)
	}
}
