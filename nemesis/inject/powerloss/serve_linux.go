package powerloss

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"cartwheel/harness"
	"cartwheel/nemesis/inject/requests"
)

const (
	imagePath      = "/disk/image"
	mountPoint     = "/tmp/mnt"
	unsyncedCanary = mountPoint + "/.cartwheel-canary"
	// syncedCanary is an attribute, which the store cannot see: some stores refuse a data directory
	// with a file that they do not know.
	syncedCanary = "trusted.cartwheel"
)

// Serve answers each [Request] on in with a [Reply] on out. It keeps the loop device attached, so it
// returns only when ctx ends, also if in is closed: the cluster may outlive the harness.
func Serve(ctx context.Context, in io.Reader, out io.Writer) error {
	var d disk
	err := requests.Serve(ctx, in, out, d.handleRequest)
	if d.held == nil {
		return err
	}

	<-ctx.Done()
	return errors.Join(err, d.held.Close())
}

type disk struct {
	held    *os.File         // the loop device
	token   string           // the value of the synced canary
	flushed *requestCounts   // at the last Flush
	cut     harness.PowerCut // of the last Cut
}

func (d *disk) handleRequest(q Request) (r Reply, err error) {
	device := loopDevice(q.Device)
	switch q.Op {
	case Attach:
		r, err = d.attach()
	case Clear:
		err = device.whileMounted(removeAllFiles)
	case Flush:
		err = device.whileMounted(func() error { return d.flush(device) })
	case Cut:
		err = device.whileMounted(func() (err error) {
			r, err = d.cutPower(device, q)
			return err
		})
	case Recover:
		if err = device.awaitUnmounted(); err == nil {
			err = device.whileMounted(d.recordSurvivors)
		}
		r.Cut = d.cut
	case Shutdown:
		err = device.shutDown(q.Dir)
	default:
		err = fmt.Errorf("no operation %q", q.Op)
	}
	return r, err
}

func (d *disk) attach() (r Reply, err error) {
	if d.held, err = createAndMountDisk(); err != nil {
		return r, err
	}

	var root unix.Stat_t
	err = unix.Stat(mountPoint, &root)
	r.Device, r.DeviceNumber = d.held.Name(), uint64(root.Dev)

	// Docker copies an image's files only into an empty volume.
	return r, errors.Join(err, removeAllFiles(), d.writeSyncedCanary(), unix.Unmount(mountPoint, 0))
}

func removeAllFiles() error {
	entries, err := os.ReadDir(mountPoint)
	for _, e := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(mountPoint, e.Name())))
	}
	return err
}

// writeSyncedCanary also commits the journal, but writes no unsynced data.
func (d *disk) writeSyncedCanary() error {
	d.token = rand.Text()
	if err := unix.Setxattr(mountPoint, syncedCanary, []byte(d.token), 0); err != nil {
		return fmt.Errorf("write the synced canary: %w", err)
	}
	return withDescriptor(mountPoint, unix.Fsync)
}

func (d *disk) flush(device loopDevice) error {
	if err := withDescriptor(mountPoint, unix.Syncfs); err != nil {
		return err
	}
	counts, err := device.countRequests()
	d.flushed = &counts
	return err
}

// uncommittedJournalOneIn is the share of torn power losses in which the journal is not committed.
const uncommittedJournalOneIn = 8

// tears reports whether a part of the unsynced data survives the power loss.
func (q Request) tears() bool { return q.Tear != 0 }

// commitsJournal reports whether the names and sizes of files survive too. They do in most torn
// power losses, because ext4 commits its journal every 5 s by default.
func (q Request) commitsJournal() bool { return q.tears() && q.Tear%uncommittedJournalOneIn != 0 }

func (d *disk) cutPower(device loopDevice, q Request) (r Reply, err error) {
	files, listErr := listFiles()
	counts, countErr := device.countRequests()
	if err := errors.Join(listErr, countErr); err != nil {
		return r, err
	}

	// A sync that is under way has also written and not yet flushed, but only a few blocks.
	r.Unflushed = d.flushed != nil && counts.writes >= d.flushed.writes+5 && counts.flushes == d.flushed.flushes
	r.Cut.Unwritten = true
	for _, f := range files {
		r.Cut.FilesBefore++
		r.Cut.BytesBefore += f.size
		r.Cut.Unwritten = r.Cut.Unwritten && (f.size == 0 || !f.changed.After(q.Since))
	}

	if q.tears() {
		r.Cut.UnsyncedBytes, r.Cut.TornBytes, err = tearWrites(files, q.Tear)
	}
	if err == nil && q.commitsJournal() {
		err = d.writeSyncedCanary()
	}
	if err == nil {
		err = os.WriteFile(unsyncedCanary, []byte(d.token), 0o644)
	}
	if err != nil {
		return r, err
	}

	d.cut = r.Cut
	return r, device.shutDown(mountPoint)
}

// recordSurvivors notes which canaries and how many files the disk has kept.
func (d *disk) recordSurvivors() error {
	canary, err := os.Stat(unsyncedCanary)
	if d.cut.UnsyncedKept = err == nil && canary.Size() > 0; err == nil {
		err = os.Remove(unsyncedCanary)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	token := make([]byte, len(d.token))
	n, err := unix.Getxattr(mountPoint, syncedCanary, token)
	d.cut.SyncedKept = err == nil && string(token[:n]) == d.token

	files, err := listFiles()
	for _, f := range files {
		d.cut.FilesAfter++
		d.cut.BytesAfter += f.size
	}
	return err
}

// A dataFile is a regular file on the disk.
type dataFile struct {
	path    string
	size    int64
	changed time.Time
}

// listFiles lists the regular files, always in the same order.
func listFiles() (files []dataFile, err error) {
	err = filepath.WalkDir(mountPoint, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}

		var info unix.Stat_t
		if err := unix.Lstat(path, &info); err != nil {
			return &fs.PathError{Op: "stat", Path: path, Err: err}
		}
		files = append(files, dataFile{path, info.Size, time.Unix(info.Ctim.Unix())})
		return nil
	})
	return files, err
}

// withDescriptor opens a file for reading, and calls do with its descriptor.
func withDescriptor(path string, do func(fd int) error) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	if err = do(int(f.Fd())); err != nil {
		err = fmt.Errorf("%s: %w", path, err)
	}
	return errors.Join(err, f.Close())
}
