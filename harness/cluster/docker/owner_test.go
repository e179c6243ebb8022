package docker

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// claimInTempDirs returns the labels of a live run, and those of one that was killed.
func claimInTempDirs(t *testing.T) (live, killed map[string]string) {
	t.Helper()
	for _, name := range []string{"TMPDIR", "HOME", "XDG_CACHE_HOME"} {
		t.Setenv(name, t.TempDir())
	}
	live, release, err := Claim(t.Context(), "r")
	mustSucceed(t, err)
	t.Cleanup(release)

	ended := exec.CommandContext(t.Context(), "true")
	mustSucceed(t, ended.Run())
	killed = maps.Clone(live)
	killed[labelPid], killed[labelLease] = strconv.Itoa(ended.Process.Pid), filepath.Join(t.TempDir(), "r.lock")
	mustSucceed(t, os.WriteFile(killed[labelLease], nil, 0o600))
	return live, killed
}

// abandonClaim leaves a cluster's lock file as the death of its process would.
func abandonClaim(t *testing.T, c *Cluster) {
	t.Helper()
	c.running.releaseClaim()
	path := c.running.factory.labels[labelLease]
	mustSucceed(t, os.WriteFile(path, nil, 0o600))
	t.Cleanup(func() { removeStaleLease(path) })
}

func TestIsOrphanedNeedsAProof(t *testing.T) {
	type labels = map[string]string
	live, killed := claimInTempDirs(t)
	host, missing := live[labelMachine], filepath.Join(t.TempDir(), "missing.lock")
	for _, machine := range []string{host, "shares-home"} {
		place{machine: machine, boot: "earlier"}.recordBoot()
	}

	for name, c := range map[string]struct {
		run, changes labels
		want         bool
	}{
		"live":                           {live, nil, false},
		"live, other temporary folder":   {live, labels{labelLease: missing}, false},
		"live, other machine":            {live, labels{labelLease: missing, labelBoot: "b"}, false},
		"taken over":                     {killed, labels{labelLease: live[labelLease]}, false},
		"killed":                         {killed, nil, true},
		"killed, ID reused":              {killed, labels{labelPid: live[labelPid]}, true},
		"killed, other temporary folder": {killed, labels{labelLease: missing}, true},
		"container with our /tmp":        {killed, labels{labelMachine: "c", labelPidNamespace: "n"}, true},
		"container with its own /tmp":    {killed, labels{labelLease: missing, labelPidNamespace: "n"}, false},
		"before a reboot":                {live, labels{labelLease: missing, labelBoot: "earlier"}, true},
		"clone of this machine":          {killed, labels{labelBoot: "b"}, false},
		"machine with our home folder":   {killed, labels{labelMachine: "shares-home", labelBoot: "earlier"}, false},
		"earlier release, killed":        {labels{labelOldLease: killed[labelLease], labelMachine: host}, nil, true},
		"earlier release, no lock file":  {killed, labels{labelBoot: "", labelLease: missing}, false},
		"earlier release, other machine": {killed, labels{labelBoot: "", labelMachine: "m"}, false},
		"no labels":                      {labels{}, nil, false},
	} {
		all := maps.Clone(c.run)
		maps.Copy(all, c.changes)
		if got := IsOrphaned(all); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}

	if !currentPlace().isBootRecorded() {
		t.Error("the claim has not recorded this boot")
	}
}

func TestScopeIncludesKeptAndLiveRunsOnlyOnRequest(t *testing.T) {
	live, killed := claimInTempDirs(t)
	kept := maps.Clone(killed)
	kept[labelKept] = "true"
	objects := []engineObject{{run: "l", labels: live}, {run: "d", labels: killed}, {run: "k", labels: kept}}

	for scope, want := range map[Scope]string{{}: "d", {Kept: true}: "dk", {All: true}: "ldk", {Run: "l"}: "l"} {
		got := ""
		for _, o := range objects {
			if scope.includes(o) {
				got += o.run
			}
		}
		if got != want {
			t.Errorf("%+v: got the runs %q, want %q", scope, got, want)
		}
	}
}

func TestKeptClusterOutlivesLaterRuns(t *testing.T) {
	needEngine(t)
	o := quietOptions(t, runName(t))
	o.Nodes, o.Keep = 1, true
	abandonClaim(t, startCluster(t, o))

	later, err := New(o)
	mustSucceed(t, err)
	if err := later.Start(t.Context()); err == nil || !strings.Contains(err.Error(), "another run is named") {
		t.Errorf("a run of the same name: got %v, want it refused", err)
	}
	if left := leftoversOf(t, o.Run); len(left.containers) != 2 {
		t.Errorf("got %+v, want both containers of the kept cluster", left)
	}

	_, err = Clean(t.Context(), Scope{Run: o.Run})
	if left := leftoversOf(t, o.Run); err != nil || !left.isEmpty() {
		t.Errorf("after Clean: got %+v, %v; want nothing", left, err)
	}
}
