package client

import (
	"context"

	"cartwheel/store/admin"
	"cartwheel/store/ring"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

// Backup makes the node copy all its data to a new directory on its own machine: backups/name in
// its data directory. It returns the path. The call lasts as long as the copy, so use a long
// timeout. To back up a whole cluster, prefer [Admin.BackupWithID].
func (a *Admin) Backup(ctx context.Context, name string) (dir string, sizeBytes int64, err error) {
	return a.BackupWithID(ctx, name, 0)
}

// BackupWithID is Backup for one member's part of a backup of the cluster. Choose a random id, and
// pass it to all members: copies with different ids are not restored as one cluster. 0 is no id.
// Use that unless all members have Status.StoresBackupIDs.
func (a *Admin) BackupWithID(ctx context.Context, name string, id uint64) (dir string, sizeBytes int64, err error) {
	reply, err := callAdmin(ctx, a, "backup", storepb.AdminClient.Backup, &storepb.BackupRequest{Name: name, Id: id})
	return reply.GetDir(), int64(reply.GetBytes()), errorOfChange(err)
}

// An Archive describes a file with one node's records of a partition.
type Archive = admin.Archive

// Archive makes the node copy its records of a partition to a new file on its own machine, in
// backups/name in its data directory. If the node does not own the partition the error wraps
// store.ErrNotOwner.
func (a *Admin) Archive(ctx context.Context, name string, p ring.Partition) (Archive, error) {
	r := &storepb.BackupRequest{Name: name, Partition: new(uint32(p))}
	reply, err := callAdmin(ctx, a, "archive", storepb.AdminClient.Backup, r)
	return rpc.ArchiveOf(reply), errorOfChange(err)
}

// Restore makes the node merge such a file into its records. Newer data stays. It returns the
// number of keys in the file, and how many of the node's records changed. After an error some keys
// may have been merged; it is safe to repeat the call.
func (a *Admin) Restore(ctx context.Context, name string, p ring.Partition) (keys, changed int, err error) {
	return a.restore(ctx, "restore", &storepb.RestoreRequest{Name: name, Partition: uint32(p)})
}

// restore calls the method Restore. op names the operation in errors.
func (a *Admin) restore(ctx context.Context, op string, r *storepb.RestoreRequest) (keys, changed int, err error) {
	reply, err := callAdmin(ctx, a, op, storepb.AdminClient.Restore, r)
	return int(reply.GetKeys()), int(reply.GetChanged()), errorOfChange(err)
}
