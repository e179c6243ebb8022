package launch_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartwheel/harness/launch"
	"cartwheel/harness/suite"
)

func TestStoredRunPrefersTheCurrentCheckout(t *testing.T) {
	first, second, empty := t.TempDir(), t.TempDir(), t.TempDir()
	for _, dir := range []string{first, second} {
		const client = "#!/bin/sh\nread a\necho '{\"protocol\":1,\"can\":[\"get\",\"put\"]}'\nread b\n"
		if err := os.WriteFile(filepath.Join(dir, "client.sh"), []byte(client), 0o755); err != nil {
			t.Fatal(err)
		}
	}

	for _, client := range []string{"./client.sh", "sh client.sh", first + "/client.sh"} {
		t.Chdir(first)
		p, dir := storeTestRun(t, suite.Config{Client: client, NodesAt: "n1=127.0.0.1:1", Nemesis: "none"})
		for from, want := range map[string]string{second: second, empty: first} {
			t.Chdir(from)
			said := ""
			test, err := launch.LoadStoredTest(dir, p, launch.Env{Note: func(text string) { said = text }})
			if err != nil || strings.Contains(commandLine(test), first) != (want == first) ||
				!strings.HasPrefix(said, "using the files of "+want) {
				t.Errorf("%s from %s: %v, %q, %s; want the files of %s", client, from, err, said, commandLine(test), want)
			}
		}
	}
}

func TestReplayHasTheLimitsOfItsRound(t *testing.T) {
	p, dir := storeTestRun(t, suite.Config{Target: "etcd", Flags: "faults-until=30s&ops-until=500"})
	test, err := launch.LoadStoredTest(dir, p, launch.Env{})
	if err != nil {
		t.Fatal(err)
	}
	again, err := launch.Prepare(t.Context(), launch.Job{Test: test})
	if err != nil {
		t.Fatal(err)
	}
	if o := again.Options; o.FaultsUntil != 30*time.Second || o.OpsUntil != 500 ||
		!strings.Contains(o.Repeat, "--faults-until 30s --ops-until 500") {
		t.Errorf("got %v, %d and %s; want the limits 30s and 500, also in the command",
			o.FaultsUntil, o.OpsUntil, o.Repeat)
	}
}

func TestReplayHasThePrefixOfItsRun(t *testing.T) {
	p, dir := storeTestRun(t, suite.Config{Target: "etcd", Flags: "placement=cw2-@cw1-"})
	test, err := launch.LoadStoredTest(dir, p, launch.Env{})
	if err != nil {
		t.Fatal(err)
	}
	again, err := launch.Prepare(t.Context(), launch.Job{Test: test})
	if err != nil {
		t.Fatal(err)
	}
	prefix, network := again.Session.Terms.Prefix, again.Test.Placement.Network()
	if prefix != "cw2-" || network != "cw1-" {
		t.Errorf("got the prefix %q and the network %q; want cw2- and cw1-", prefix, network)
	}

	// Running nodes may still have the earlier keys.
	test.NodesAt, test.Nodes = "n1=127.0.0.1:1", 1
	_, err = launch.Prepare(t.Context(), launch.Job{Test: test})
	if err == nil || !strings.Contains(err.Error(), "--placement") {
		t.Errorf("got %v on running nodes; want --placement to be refused", err)
	}
}
