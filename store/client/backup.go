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
// timeout.
func (a *Admin) Backup(ctx context.Context, name string) (dir string, sizeBytes int64, err error) {
	err = a.call(ctx, func(ctx context.Context, admin storepb.AdminClient) error {
		reply, err := admin.Backup(ctx, &storepb.BackupRequest{Name: name})
		if err != nil {
			return err
		}
		b := rpc.BackupOf(reply)
		dir, sizeBytes = b.Dir, b.SizeBytes
		return nil
	})
	if err != nil {
		return "", 0, &Error{Op: "backup", Err: err, definite: true}
	}
	return dir, sizeBytes, nil
}

// An Archive describes a file with one node's records of a partition.
type Archive = admin.Archive

// Archive makes the node copy its records of a partition to a new file on its own machine, in
// backups/name in its data directory. If the node does not own the partition the error wraps
// store.ErrNotOwner.
func (a *Admin) Archive(ctx context.Context, name string, p ring.Partition) (file Archive, err error) {
	err = a.call(ctx, func(ctx context.Context, admin storepb.AdminClient) error {
		number := uint32(p)
		reply, err := admin.Backup(ctx, &storepb.BackupRequest{Name: name, Partition: &number})
		if err != nil {
			return err
		}
		file = rpc.ArchiveOf(reply)
		return nil
	})
	if err != nil {
		return Archive{}, &Error{Op: "archive", Err: err, definite: true}
	}
	return file, nil
}

// Restore makes the node merge such a file into its records. Newer data stays. It returns the
// number of keys in the file, and how many of the node's records changed. After an error some keys
// may have been merged; it is safe to repeat the call.
func (a *Admin) Restore(ctx context.Context, name string, p ring.Partition) (keys, changed int, err error) {
	return a.restore(ctx, "restore", &storepb.RestoreRequest{Name: name, Partition: uint32(p)})
}

// restore calls the method Restore. op names the operation in errors.
func (a *Admin) restore(ctx context.Context, op string, r *storepb.RestoreRequest) (keys, changed int, err error) {
	err = a.call(ctx, func(ctx context.Context, admin storepb.AdminClient) error {
		reply, err := admin.Restore(ctx, r)
		keys, changed = int(reply.GetKeys()), int(reply.GetChanged())
		return err
	})
	if err != nil {
		return 0, 0, &Error{Op: op, Err: err, definite: true}
	}
	return keys, changed, nil
}
