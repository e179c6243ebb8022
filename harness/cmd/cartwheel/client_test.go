package main

import (
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"cartwheel/harness/bridge/bridgetest"
)

func TestClientCheckSaysWhichRuleIsBroken(t *testing.T) {
	python := bridgetest.Python(t)
	_, address := bridgetest.Serve(t)
	source, err := os.ReadFile("../../../docs/examples/client.py")
	if err != nil {
		t.Fatal(err)
	}

	t.Setenv("PATH", strings.TrimPrefix(python, "PATH="))
	right := filepath.Join(t.TempDir(), "client.py")
	wrong := filepath.Join(t.TempDir(), "wrong.py")
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	nowhere := closed.Addr().String()
	if err := closed.Close(); err != nil {
		t.Fatal(err)
	}

	writeFile(t, right, strings.Replace(string(source), "timeout=5", "timeout=1", 1))
	writeFile(t, wrong, strings.Replace(string(source), `"kind": "info"`, `"kind": "fail"`, 1))
	for _, c := range []struct {
		name string
		args []string
		code int
		says string
	}{
		{"right", []string{
			"python3 " + right, "--at", "n1=" + address + ",n2=" + address, "--set",
			"reads=all",
		}, exitValid, "17 passed, 0 broken, 5 skipped"},
		{
			"wrong",
			[]string{"python3 " + wrong, "--at", "n1=" + address},
			exitInvalid,
			"BROKEN   answers info if a write's response is lost",
		},
		{"not executable", []string{right, "--at", "n1=" + address}, exitInvalid, "chmod +x"},
		{
			"no store",
			[]string{"python3 " + right, "--at", "n1=" + nowhere},
			exitUsage,
			"start the store",
		},
		{"no address", []string{right}, exitUsage, "--at n1=127.0.0.1:6379"},
		{
			"address without a node",
			[]string{right, "--at", address},
			exitUsage,
			"want NODE=HOST:PORT",
		},
		{
			"a node twice",
			[]string{right, "--at", "n1=" + address + ",n1=" + address},
			exitUsage,
			"twice",
		},
		{"no client", nil, exitUsage, "check takes COMMAND"},
		{"the reference store", []string{"--target", "cartwheel"}, exitUsage, "no client that these rules apply to"},
		{
			"two stores",
			[]string{right, "--nodes-at", "n1=" + address, "--at", "n1=" + address},
			exitUsage, "only one of",
		},
		{
			"the flags of test",
			[]string{"--client", "python3 " + right, "--nodes-at", "n1=" + address},
			exitValid, "16 passed",
		},
		{"a pipe", []string{"a | b", "--at", "n1=" + address}, exitUsage, "sh -c"},
		{
			"no setting",
			[]string{right, "--at", "n1=" + address, "--set", "fast"},
			exitUsage,
			"want NAME=VALUE",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			code, out, stderr := cartwheel(nil, append([]string{"client", "check"}, c.args...)...)
			if code != c.code || !strings.Contains(out+stderr, c.says) {
				t.Errorf(
					"got exit code %d, want %d with %q:\n%s%s",
					code,
					c.code,
					c.says,
					out,
					stderr,
				)
			}
			if strings.Contains(stderr, "results/latest") {
				t.Errorf("it speaks of results:\n%s", stderr)
			}
		})
	}
}

func TestClientCheckAcceptsTheEntryThatItPrints(t *testing.T) {
	t.Setenv("PATH", strings.TrimPrefix(bridgetest.Python(t), "PATH="))
	_, address := bridgetest.Serve(t)
	source, err := os.ReadFile("../../target/rules/testdata/full.py")
	if err != nil {
		t.Fatal(err)
	}

	client, known := filepath.Join(t.TempDir(), "client.py"), filepath.Join(t.TempDir(), "known.yaml")
	writeFile(t, client, strings.Replace(string(source), "status == 409", "False", 1))
	args := []string{"client", "check", "python3 " + client, "--at", "n1=" + address}
	code, out, _ := cartwheel(nil, args...)
	entry := regexp.MustCompile(` *- failure: .*\n.*\n`).FindString(out)
	if code != exitInvalid || !strings.Contains(entry, "ignored-condition without faults") {
		t.Fatalf("got exit code %d, want %d and an entry for ignored-condition:\n%s", code, exitInvalid, out)
	}

	writeFile(t, known, entry)
	code, out, stderr := cartwheel(nil, append(args, "--known", known)...)
	if code != exitValid || !strings.Contains(out, "0 broken, 0 skipped, 2 accepted") {
		t.Errorf("got exit code %d, want %d with 2 rules accepted:\n%s%s", code, exitValid, out, stderr)
	}
}
