package launch

import (
	"os"
	"path/filepath"
	"sync"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/target/thirdparty"
)

func TestAttachedStoreHasItsSettingsForAttaching(t *testing.T) {
	var j Job
	j.Target, j.Attach = "riak", []string{"mine"}
	attached, err := j.resolveTarget()
	if got := thirdparty.DefaultSettings(attached.Settings)["notice"]; err != nil || got != "75s" {
		t.Errorf("an attached Riak has notice=%s, %v; want 75s", got, err)
	}
}

func TestCommandFlagsRunLocallyForNodesWithoutContainers(t *testing.T) {
	var j Job
	j.Target, j.NodesAt = filepath.Join(t.TempDir(), "s.yaml"), "n1=127.0.0.1:1,n2=127.0.0.1:2"
	const file = "{name: s, protocol: etcd, port: 1, promises: linearizable, quiescent: nodetool}"
	if err := os.WriteFile(j.Target, []byte(file), 0o644); err != nil {
		t.Fatal(err)
	}

	connect := func() (harness.Target, harness.Cluster) {
		p, err := j.resolve(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		p.useShell(j.shell(p.Env.ExternalNodes))
		return p.Store.Connect(p.Session), p.Env.ExternalNodes
	}
	store, _ := connect()
	if _, ok := store.(harness.Quiescer); ok {
		t.Error("a command for containers runs on this machine")
	}

	j.Quiescent = `sh -c "echo busy; test {{.Number}} != 2"`
	store, cluster := connect()
	if reason, err := store.(harness.Quiescer).PendingWork(t.Context(), cluster, nil); reason != "n2: busy" ||
		err != nil {
		t.Errorf("got %q, %v; want \"n2: busy\"", reason, err)
	}
}

func TestProbeCacheIsSharedOnlyByRunsOfTheSameStore(t *testing.T) {
	env := Env{ProbeCache: new(sync.Map)}
	cacheOf := func(settings string, seed uint64) *sync.Map {
		test := engine.Test{Target: "etcd", Settings: []string{settings}, Seed: seed}
		run, err := Prepare(t.Context(), Job{test, env})
		if err != nil {
			t.Fatal(err)
		}
		return run.Session.ProbeCache
	}

	first := cacheOf("leases=off", 1)
	if cacheOf("leases=off", 2) != first {
		t.Error("another seed has another cache, want the same")
	}
	if cacheOf("leases=on", 1) == first {
		t.Error("other settings have the same cache, want another")
	}
}

func TestRepairCommandMustBeAbleToRun(t *testing.T) {
	var j Job
	j.Target, j.NodesAt = filepath.Join(t.TempDir(), "s.yaml"), "n1=127.0.0.1:1,n2=127.0.0.1:2"
	const file = "{name: s, protocol: etcd, port: 1, repair: sync, hooks: {sync: {run: admin sync, prints: done}}}"
	if err := os.WriteFile(j.Target, []byte(file), 0o644); err != nil {
		t.Fatal(err)
	}

	for flag, wantRefusal := range map[string]bool{"": true, "sync": true, "never": false, "ssh admin sync": false} {
		j.ReplicaRepair = flag
		p, err := j.resolve(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if err := p.checkRepairCanRun(j.shell(p.Env.ExternalNodes)); (err != nil) != wantRefusal {
			t.Errorf("--replica-repair %q: got %v, want a refusal: %t", flag, err, wantRefusal)
		}
	}
}
