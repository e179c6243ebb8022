package docker

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/mount"

	"cartwheel/harness"
	"cartwheel/nemesis"
)

var (
	_ nemesis.ThirdPartyDisks = (*thirdPartyCluster)(nil)
	_ nemesis.ThirdPartyDisks = (*Attached)(nil)
)

func TestOnlyTheMountOfTheDataDirectoryIsDamaged(t *testing.T) {
	mounts := []container.MountPoint{
		{Type: mount.TypeVolume, Name: "wal", Destination: "/var/db/wal", RW: true},
		{Type: mount.TypeBind, Source: "/srv/n1", Destination: "/var/db", RW: true},
		{Type: mount.TypeBind, Source: "/srv/conf", Destination: "/var/db/conf"},
		{Type: mount.TypeTmpfs, Destination: "/run", RW: true},
	}
	for dir, want := range map[string]string{
		"/var/db": "/srv/n1 ", "/var/db/tables/": "/srv/n1 tables/", "/var/db/wal/1": "wal 1/",
		"/var/db/wallet": "/srv/n1 wallet/",
		"/var":           "", "/var/db/../etc": "", "/var/db/conf": "", "/run": "", "/var/dbx": "",
	} {
		m, below, err := mountContaining(mounts, dir)
		if got := m.Source + " " + below; (err != nil) != (want == "") || err == nil && got != want {
			t.Errorf("%s: got %q, %v, want %q", dir, got, err, want)
		}
	}
}

func TestUnsurvivableDamageIsRefused(t *testing.T) {
	for _, tt := range []struct {
		nodes      int
		damage     Damage
		name, want string
	}{
		{3, Damage{}, harness.DiskRotten, ""},
		{2, Damage{}, harness.DiskTruncated, "use 3 nodes or more"},
		{4, Damage{Nodes: 2}, harness.DiskRotting, "use 5 nodes or more"},
		{3, Damage{}, harness.DiskEmpty, ""},
		{2, Damage{}, harness.DiskOld, "use 3 nodes or more"},
		{3, Damage{}, harness.DiskRollback, ""},
		{2, Damage{}, harness.DiskWipe, "use 3 nodes or more"},
		{3, Damage{}, harness.DiskBadHints, "only a simulation"},
	} {
		d := disksOfStartedNodes(newCluster(Options{Nodes: tt.nodes, Damage: tt.damage}, harness.Layout{}), "/data")
		if err := d.RefusesDisk(tt.name); (err == nil) != (tt.want == "") ||
			!strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%+v: got %v, want %q", tt, err, tt.want)
		}
	}
}

func TestRollbackAndWipeAreDefaultFaultsOnlyIfClaimed(t *testing.T) {
	for claim, want := range map[string]bool{"wipe": true, "rollback": false} {
		c := newCluster(Options{Nodes: 3, Damage: Damage{Survives: []string{claim}}}, harness.Layout{})
		if err := disksOfStartedNodes(c, "/data").OnlyByName("disk=wipe"); (err == nil) != want {
			t.Errorf("survives %s: got %v, want a default wipe: %t", claim, err, want)
		}
	}
}

// runInDataDir runs a script in a node's data directory, and returns its output.
func runInDataDir(t *testing.T, c *Cluster, n harness.NodeID, script string) string {
	t.Helper()
	r, p, err := c.pod(n)
	if err == nil {
		p.files.node = n
		err = r.runOnDataVolume(t.Context(), p, func(dir string) []string {
			return []string{"bash", "-ec", "cd " + dir + "; echo -n .; " + script}
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	return p.files.log[len(p.files.log)-1][1:]
}

// The image runs as an ordinary user, and ships a file in its data directory.
func TestThirdPartyDiskPowerLossCorruptionAndReplacement(t *testing.T) {
	t.Parallel()
	needEngine(t)
	ctx, o := t.Context(), quietOptions(t, runName(t))
	cli, err := connectEngine(ctx)
	if err != nil {
		t.Fatal(err)
	}
	base := o.Image
	o.Image = "cartwheel-test:" + o.Run
	t.Cleanup(func() {
		_, err := cli.ImageRemove(context.Background(), o.Image, image.RemoveOptions{PruneChildren: true})
		if err := errors.Join(err, cli.Close()); err != nil {
			t.Error(err)
		}
	})
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	recipe := "FROM " + base + "\nCOPY --chown=65532 a.db /data/\n"
	must(buildImage(ctx, cli, o.Image, "test", []buildContextFile{
		{name: "Dockerfile", mode: 0o644, data: []byte(recipe)},
		{name: "a.db", mode: 0o600, data: []byte("0123")},
	}))
	o.Nodes, o.Data = 3, "/data"
	o.Damage = Damage{Files: []string{"*.db"}, Survives: []string{"rollback", "wipe"}}
	o.Custom = &Custom{
		Env:   func(harness.NodeID, map[harness.NodeID]string) []string { return nil },
		Ready: func(harness.NodeID, map[harness.NodeID]string) []string { return nil },
		Files: func(harness.NodeID, map[harness.NodeID]string) map[string]string {
			return map[string]string{"/data/conf": "c"}
		},
	}
	pods, err := Pods(o)
	must(err)
	c := pods.(*thirdPartyCluster)
	c.cluster.loop.wanted.Store(true) // skip the probe in PreparePower, which has its own test
	must(c.Start(ctx))
	t.Cleanup(func() { must(c.Stop(context.Background())) })
	see := func(when, want string) {
		t.Helper()
		got := runInDataDir(t, c.cluster, "n1", `echo $(<a.db) $(<conf) $(<lives) $(stat -c %u . a.db)`)
		if want += " 65532 65532"; got != want {
			t.Errorf("%s: got %q, want %q", when, got, want)
		}
	}

	must(c.Ready(ctx, "n1"), c.Kill(ctx, "n1"), c.InjectDiskFault(ctx, "n1", harness.DiskFault{Rotten: 1, Stays: true}),
		c.LeaveDamage(ctx, "n1"), c.Restart(ctx, "n1"),
		c.InjectDiskFault(ctx, "n1", harness.DiskFault{Old: true, Stays: true}))
	cut, err := c.CutPower(ctx, "n1")
	if err != nil || !cut.SyncedKept || cut.UnsyncedKept {
		t.Fatalf("got %+v, %v; want only synced data kept", cut, err)
	}
	must(c.Restart(ctx, "n1"), c.Kill(ctx, "n1"))
	runInDataDir(t, c.cluster, "n1", "echo new >conf")
	must(c.HealDiskFault(ctx, "n1"))
	see("on the old disk", "0122 c 2")
	must(c.InjectDiskFault(ctx, "n1", harness.DiskFault{Empty: true, Stays: true}), c.Restart(ctx, "n1"))
	see("on the empty disk", "0123 c 1")
}

func TestDataOfAttachedContainersIsProtected(t *testing.T) {
	t.Parallel()
	a := newAttachFixture(t)
	names, ctx := a.startContainers(3, nil), t.Context()
	attach := func(dir string) (*Attached, error) {
		return Attach(ctx, Attachment{Run: runName(t), At: names, AllowDamage: dir})
	}
	for dir, want := range map[string]string{
		"data": "absolute path", "/etc": "not on a writable volume or bind mount (it has: /data)",
	} {
		if _, err := attach(dir); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", dir, err, want)
		}
	}

	c, err := attach("")
	if err != nil {
		t.Fatal(err)
	}

	for _, f := range []harness.DiskFault{{Rotting: 1}, {Full: true}, {Empty: true, Stays: true}} {
		if err := c.InjectDiskFault(ctx, "n1", f); !strings.Contains(fmt.Sprint(err), "--allow-damage") {
			t.Errorf("%+v: got %v, want the flag", f, err)
		}
	}

	if c, err = attach("/data"); err == nil {
		err = c.Start(ctx)
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := c.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	}()

	if err := errors.Join(c.InjectDiskFault(ctx, "n1", harness.DiskFault{Rotting: 1, File: 1, Stays: true}),
		c.LeaveDamage(ctx, "n1"), c.InjectDiskFault(ctx, "n1", harness.DiskFault{Slow: time.Millisecond}),
		c.Kill(ctx, "n1")); err != nil {
		t.Fatal(err)
	}

	log, err := c.DamageLog(ctx, "n1")
	if len(log) != 1 || !strings.HasPrefix(log[0], "notes has a flipped bit") {
		t.Errorf("got %q, %v; want one flipped bit in notes", log, err)
	}

	before, err := c.DiskFaultHits(ctx, "n1")
	if err := errors.Join(err, c.Restart(ctx, "n1")); err != nil {
		t.Fatal(err)
	}

	eventually(t, "the disk is slow after a restart", func() (bool, string) {
		hit, err := c.DiskFaultHits(ctx, "n1")
		return hit > before, fmt.Sprint(hit, err)
	})
}

func TestDataMountRefusesAWritableMountBelowTheData(t *testing.T) {
	data := container.MountPoint{Type: mount.TypeVolume, Name: "v", Destination: "/data", RW: true}
	for other, refused := range map[container.MountPoint]bool{
		{Type: mount.TypeVolume, Destination: "/data/db", RW: true}:  true,
		{Type: mount.TypeBind, Destination: "/data/wal", RW: true}:   true,
		{Type: mount.TypeBind, Destination: "/data/conf"}:            false,
		{Type: mount.TypeVolume, Destination: "/database", RW: true}: false,
	} {
		if _, _, err := dataMount([]container.MountPoint{data, other}, "/data"); (err != nil) != refused {
			t.Errorf("%s: got %v, want an error: %t", other.Destination, err, refused)
		}
	}
}

func TestOnlyTheLatestProcessCountsAsServing(t *testing.T) {
	p := new(pod)
	p.servedAt.Store(time.Date(2020, 1, 1, 0, 0, 10, 0, time.UTC))
	for started, want := range map[string]bool{"2020-01-01T00:00:09.5Z": true, "2020-01-01T00:00:10.5Z": false} {
		if _, got := p.servingSince(&container.State{StartedAt: started}); got != want {
			t.Errorf("started at %s: got %t, want %t", started, got, want)
		}
	}
}
