package launch_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/suite"
)

func TestUpgradesAndScriptsThatCannotWorkAreRefused(t *testing.T) {
	file := filepath.Join(t.TempDir(), "s.yaml")
	if err := os.WriteFile(file, []byte("name: s\nimage: s:2\nport: 1\nprotocol: etcd\n"), 0o644); err != nil {
		t.Fatal(err)
	}

	script := scheduleFile(t, []harness.Fault{{
		ID: "f1", Kind: "script", Name: "/bin/sh", Nodes: []harness.NodeID{"n1"},
		Start: time.Second, Stop: 2 * time.Second,
	}})

	for _, c := range []struct {
		k    suite.Config
		want string // empty: accepted
	}{
		{suite.Config{Target: "etcd:3.5", UpgradeFrom: "3.4"}, ""},
		{suite.Config{Target: "etcd", UpgradeFrom: "example.org/etcd:3.3"}, ""},
		{suite.Config{UpgradeFrom: "HEAD~1"}, ""},
		{suite.Config{Target: "etcd", UpgradeFrom: "3 4"}, "name a version of the target"},
		{suite.Config{Target: file, UpgradeFrom: "1"}, "the field data"},
		{suite.Config{Target: "etcd", NodesAt: "n1=127.0.0.1:1", UpgradeFrom: "3.4"}, "that the run starts"},
		{suite.Config{Cluster: "sim", UpgradeFrom: "83c09d4"}, "--cluster docker"},
		{suite.Config{Target: "etcd", Nemesis: "./missing.sh"}, "no such file"},
		{suite.Config{Target: "etcd", Nemesis: file}, "chmod +x"},
		{suite.Config{Target: "etcd", Nemesis: "/bin/sh,/bin/sh"}, "named twice"},
		{suite.Config{Target: "etcd", Nemesis: "/bin/sh=leader", Schedule: script}, ""},
		{suite.Config{Target: "etcd", Nemesis: "all", Schedule: script}, "name it in --nemesis"},
		{suite.Config{Nemesis: "kill=leader"}, "has no such role"},
	} {
		if err := check(c.k); c.want == "" && err != nil || c.want != "" && !isUsageError(err, c.want) {
			t.Errorf("%s: got %v, want %q", jobOf(c.k).CommandLine(), err, c.want)
		}
	}

	if got := jobOf(suite.Config{UpgradeFrom: "v1"}).CommandLine(); !strings.Contains(got, "--upgrade-from v1") {
		t.Errorf("the command that repeats an upgrade is %s", got)
	}
}
