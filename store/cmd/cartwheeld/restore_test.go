package main

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"cartwheel/store"
	"cartwheel/store/client"
)

// A node is backed up while it serves, and a node on an empty disk begins from the backup.
func TestBackupMadeWhileServingIsRestored(t *testing.T) {
	address, dir, fresh := freeAddress(t), t.TempDir(), filepath.Join(t.TempDir(), "fresh")
	args := []string{
		"--id", "n1", "--replicas", "1", "--read-quorum", "1", "--write-quorum", "1",
		"--partitions", "8",
		"--listen", address, "--members", "n1=" + address,
	}

	life := func(more []string, f func(c *client.Client, a *client.Admin)) {
		t.Helper()
		stop, _ := startDaemon(t, nil, append(args, more...)...)
		waitUntilReady(t, address)
		c, err := client.Dial(client.Options{Addresses: []string{address}})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		a, err := client.DialAdmin(address, client.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer a.Close()
		f(c, a)
		if err := stop(); err != nil {
			t.Fatal(err)
		}
	}

	var backup string
	var number uint64
	life([]string{"--data", dir}, func(c *client.Client, a *client.Admin) {
		if _, err := c.Put(t.Context(), "before", []byte("milk"), nil, store.WriteOptions{}); err != nil {
			t.Fatal(err)
		}
		var size int64
		var err error
		if backup, size, err = a.Backup(t.Context(), "monday"); err != nil || size == 0 {
			t.Fatalf("backup of %d bytes: %v; want some bytes", size, err)
		}
		if _, err := c.Put(t.Context(), "after", []byte("eggs"), nil, store.WriteOptions{}); err != nil {
			t.Fatal(err)
		}
		st, err := a.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		number = st.NodeNumber
	})

	life([]string{"--data", fresh, "--restore", backup}, func(c *client.Client, a *client.Admin) {
		for key, want := range map[store.Key]int{"before": 1, "after": 0} {
			if got, err := c.Get(t.Context(), key, store.ReadOptions{}); err != nil || len(got.Siblings) != want {
				t.Errorf("%q: %v, %v; want %d siblings", key, got.Siblings, err, want)
			}
		}
		if st, err := a.Status(t.Context()); err != nil || st.NodeNumber == number {
			t.Errorf("the restored node goes on under the number %x, %v", number, err)
		}
	})

	if err := run(t.Context(), append(args, "--data", dir, "--restore", backup), environment(nil),
		&syncBuffer{}, &syncBuffer{}); err == nil || !strings.Contains(err.Error(), "data already") {
		t.Errorf("restored over data: %v; want a refusal", err)
	}
}

func TestCopyAtAnotherAddressStartsOnlyAsANewCluster(t *testing.T) {
	nodeAt := func(address string, more ...string) []string {
		return append([]string{
			"--id", "n1", "--replicas", "1", "--read-quorum", "1", "--write-quorum", "1", "--partitions", "8",
			"--listen", address, "--members", "n1=" + address, "--data", t.TempDir(),
		}, more...)
	}
	dialAdmin := func(address string) *client.Admin {
		waitUntilReady(t, address)
		a, err := client.DialAdmin(address, client.Options{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = a.Close() })
		return a
	}

	original := freeAddress(t)
	startDaemon(t, nil, nodeAt(original)...)
	backup, _, err := dialAdmin(original).Backup(t.Context(), "monday")
	if err != nil {
		t.Fatal(err)
	}

	drill := freeAddress(t)
	err = run(t.Context(), nodeAt(drill, "--restore", backup), environment(nil), &syncBuffer{}, &syncBuffer{})
	if err == nil || !strings.Contains(err.Error(), "--new-cluster") {
		t.Errorf("got %v, want a refusal that names --new-cluster", err)
	}

	settings := nodeAt(drill)
	restore := []string{"--restore", backup, "--new-cluster", "--cluster-name", "drill"}
	stop, _ := startDaemon(t, nil, slices.Concat(settings, restore)...)
	layout, err := dialAdmin(drill).Ring(t.Context())
	if err != nil || len(layout.Members) != 1 || layout.Members[0].Address != drill {
		t.Errorf("got the members %v, %v; want only %s", layout.Members, err, drill)
	}

	if err := stop(); err != nil {
		t.Fatal(err)
	}
	err = run(t.Context(), settings, environment(nil), &syncBuffer{}, &syncBuffer{})
	if err == nil || !strings.Contains(err.Error(), `--cluster-name "drill"`) {
		t.Errorf("restart without the name: got %v, want a refusal that has it", err)
	}
}
