package reference

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/ring"
)

// archivesMax limits the number of partitions in a backup. Each is a separate file.
const archivesMax = 32

// An archiveSet describes the archives that a node wrote in a restore task.
type archiveSet struct {
	node      store.NodeID // a new node runs on the machine if its disk is wiped
	name      string
	parts     []ring.Partition
	keyCounts []int // number of keys in each partition
}

// Tasks returns the operator tasks that the store supports. Restore is left out if tombstones can
// be collected during the run, because a backup could then bring deleted values back. No run
// outlasts a grace period of an hour.
func (t *Target) Tasks() []string {
	all := []string{harness.TaskDrain, harness.TaskBackup, harness.TaskMisuse, harness.TaskRotate}
	if t.tombstoneGCInterval > 0 && t.settings.TombstoneGrace < time.Hour {
		return all
	}
	return append(all, harness.TaskRestore)
}

// BeginTask starts an operator task, for example by draining the node.
func (t *Target) BeginTask(ctx context.Context, c harness.Cluster, n harness.NodeID, task string) (string, error) {
	return t.runAdminTask(ctx, c, n, task, false)
}

// EndTask completes an operator task, for example by undoing the drain.
func (t *Target) EndTask(ctx context.Context, c harness.Cluster, n harness.NodeID, task string) (string, error) {
	return t.runAdminTask(ctx, c, n, task, true)
}

func (t *Target) runAdminTask(
	ctx context.Context, c harness.Cluster, n harness.NodeID, task string, end bool,
) (string, error) {
	switch {
	case task == harness.TaskDrain:
		return t.drainOrResume(ctx, c, n, end)
	case task == harness.TaskBackup:
		return t.backUpNode(ctx, c, n)
	case task == harness.TaskMisuse:
		return t.sendInvalidRequests(ctx, c, n)
	case task == harness.TaskRotate && end:
		return t.rotateCredentials(ctx, c, n, harness.IssueCredentials)
	case task == harness.TaskRotate:
		return t.rotateCredentials(ctx, c, n, harness.TrustNewCA)
	case end:
		return t.restoreArchives(ctx, c, n)
	}
	return t.archivePartitions(ctx, c, n)
}

// backUpNode makes a node back up all its data, and checks that it refuses to overwrite that
// backup.
func (t *Target) backUpNode(ctx context.Context, c harness.Cluster, n harness.NodeID) (string, error) {
	name := t.nextBackupName()
	return callAdmin(ctx, c, n, func(ctx context.Context, a *client.Admin) (string, error) {
		dir, size, err := a.Backup(ctx, name)
		t.expectContract(n, !errors.Is(err, store.ErrInvalid), "it refuses a backup: %v", err)
		if err != nil {
			return "", err
		}
		t.expectContract(n, size > 0 && path.Base(dir) == name, "backup %s has %d bytes in %s", name, size, dir)
		_, _, err = a.Backup(ctx, name)
		t.expectContract(n, err != nil, "it writes a backup over another one")
		return "copied its disk", nil
	})
}

func (t *Target) nextBackupName() string { return fmt.Sprint("task-", t.backups.Add(1)) }

func (t *Target) drainOrResume(ctx context.Context, c harness.Cluster, n harness.NodeID, undo bool) (string, error) {
	d, err := callAdmin(ctx, c, n, func(ctx context.Context, a *client.Admin) (client.Drain, error) {
		return a.Drain(ctx, undo)
	})
	if err != nil {
		return "", err
	}
	t.expectContract(n, d.Draining != undo, "draining is %t, although it was told otherwise", d.Draining)
	if undo {
		return "serves clients again", nil
	}
	return "refuses clients", nil
}

// archivePartitions makes a node write its records of some partitions to files.
func (t *Target) archivePartitions(ctx context.Context, c harness.Cluster, n harness.NodeID) (string, error) {
	l, err := callAdmin(ctx, c, n, adaptAdminMethod((*client.Admin).Ring))
	if err != nil {
		return "", err
	}

	st, err := fetchStatus(ctx, c, n)
	if err != nil {
		return "", err
	}

	s := archiveSet{node: st.Node, name: t.nextBackupName()}
	keys := 0
	for p, owners := range l.Partitions {
		if len(s.parts) == archivesMax || !slices.Contains(owners[:l.Replicas], st.Node) {
			continue
		}
		part := ring.Partition(p)
		file, err := callAdmin(ctx, c, n, func(ctx context.Context, a *client.Admin) (client.Archive, error) {
			return a.Archive(ctx, s.name, part)
		})
		if errors.Is(err, store.ErrNotOwner) {
			continue // the members have just changed
		}
		if err != nil {
			return "", err
		}
		keys += file.Keys
		s.parts, s.keyCounts = append(s.parts, part), append(s.keyCounts, file.Keys)
	}

	t.mu.Lock()
	defer t.mu.Unlock()

	if t.lastBackups == nil {
		t.lastBackups = map[harness.NodeID]archiveSet{}
	}
	t.lastBackups[n] = s
	return fmt.Sprintf("wrote %d keys of %d partitions to files", keys, len(s.parts)), nil
}

// mergeBackupsOnAllNodes makes each node merge its last backup again. By the end of a run, much of
// the backup has been superseded and pruned from version vectors. The monitor detects if any of it
// reappears.
func (t *Target) mergeBackupsOnAllNodes(ctx context.Context, c harness.Cluster) error {
	t.mu.Lock()
	nodes := slices.Sorted(maps.Keys(t.lastBackups))
	t.mu.Unlock()
	for _, n := range nodes {
		if _, err := t.restoreArchives(ctx, c, n); err != nil {
			return err
		}
	}
	return nil
}

// restoreArchives makes a node merge its last backup into its records.
func (t *Target) restoreArchives(ctx context.Context, c harness.Cluster, n harness.NodeID) (string, error) {
	t.mu.Lock()
	s := t.lastBackups[n]
	t.mu.Unlock()

	st, err := fetchStatus(ctx, c, n)
	switch {
	case err != nil:
		return "", err
	case st.Node != s.node:
		return "lost the backup with its disk", nil
	}

	keys, changed := 0, 0
	for i, p := range s.parts {
		_, err := callAdmin(ctx, c, n, func(ctx context.Context, a *client.Admin) (struct{}, error) {
			k, ch, err := a.Restore(ctx, s.name, p)
			t.expectContract(n, err != nil || k == s.keyCounts[i] && ch <= k,
				"it restored %d keys and changed %d, from a backup of %d", k, ch, s.keyCounts[i])
			keys, changed = keys+k, changed+ch
			return struct{}{}, err
		})
		if err != nil && !errors.Is(err, store.ErrNotOwner) {
			return "", err
		}
	}
	return fmt.Sprintf("merged %d keys from its files, %d of them changed", keys, changed), nil
}
