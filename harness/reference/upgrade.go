package reference

import (
	"archive/zip"
	"bytes"
	"context"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/harness"
	"cartwheel/store"
	"cartwheel/store/client"
)

// releaseDisks holds the disks that each earlier release wrote. See
// harness/dev/compat/testdata/record/disks.go.
//
//go:embed releases/*.zip
var releaseDisks embed.FS

// The size of the cluster that wrote those disks.
const (
	ReleasedNodes         = 5
	releaseDiskPartitions = 16
)

// Releases returns the names of the releases whose disks a simulated cluster can start from.
func Releases() (names []string) {
	files, _ := releaseDisks.ReadDir("releases") // go:embed guarantees the directory
	for _, f := range files {
		names = append(names, f.Name()[:len(f.Name())-len(".zip")])
	}
	return names
}

func openReleaseDisks(name string) (fs.FS, error) {
	b, err := releaseDisks.ReadFile("releases/" + name + ".zip")
	if err != nil {
		return nil, fmt.Errorf("no disks of release %q, only of %q", name, Releases())
	}
	return zip.NewReader(bytes.NewReader(b), int64(len(b)))
}

// copyReleaseDisk copies a node's files from a release's disks to dir. It does nothing if dir
// exists or the release has no files for the node.
func copyReleaseDisk(release string, n store.NodeID, disk vfs.FS, dir string) error {
	all, err := openReleaseDisks(release)
	if err != nil {
		return err
	}

	_, diskErr := disk.Stat(dir)
	if _, releaseErr := fs.Stat(all, string(n)); diskErr == nil || releaseErr != nil {
		return nil
	}

	files := vfs.NewMem()
	if err := fs.WalkDir(all, string(n), func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return errors.Join(err, files.MkdirAll(name, 0o755))
		}
		text, err := fs.ReadFile(all, name)
		f, failed := files.Create(name, vfs.WriteCategoryUnspecified)
		if err = errors.Join(err, failed); err != nil {
			return err
		}
		_, err = f.Write(text)
		return errors.Join(err, f.Close())
	}); err != nil {
		return fmt.Errorf("unpack the disk of %s: %w", n, err)
	}

	if _, err := vfs.Clone(files, disk, string(n), dir, vfs.CloneSync); err != nil {
		return fmt.Errorf("copy the disk of %s: %w", n, err)
	}

	parent, err := disk.OpenDir(path.Dir(dir))
	if err != nil {
		return fmt.Errorf("copy the disk of %s: %w", n, err)
	}
	return errors.Join(parent.Sync(), parent.Close())
}

// restoreOldReleaseArchives makes a node restore the archives on its disk from an earlier release.
// Only the intact one may succeed.
func (t *Target) restoreOldReleaseArchives(ctx context.Context, c harness.Cluster, n harness.NodeID) error {
	st, err := fetchStatus(ctx, c, n)
	if err != nil {
		return err
	}
	if hasDownPeers(st) { // it tried to deliver hints to a node that had not started
		return fmt.Errorf("%s has not found all others", n)
	}

	all, err := openReleaseDisks(t.settings.Release)
	if err != nil {
		return err
	}

	backups, _ := fs.ReadDir(all, path.Join(string(n), "backups")) // most nodes have none
	for _, b := range backups {
		_, err := callAdmin(ctx, c, n, func(ctx context.Context, a *client.Admin) (int, error) {
			keys, _, err := a.Restore(ctx, b.Name(), 0)
			return keys, err
		})
		t.expectContract(n, (err == nil) == (b.Name() == "whole"),
			"it was given the %s archive of release %s, and its error is %v", b.Name(), t.settings.Release, err)
	}
	return nil
}

// valuesWrittenByRelease returns the values that a release wrote to its disks, by key.
func valuesWrittenByRelease(release string) (values map[string][]string, err error) {
	all, err := openReleaseDisks(release)
	if err != nil {
		return nil, err
	}
	text, err := fs.ReadFile(all, "values.json")
	if err = errors.Join(err, json.Unmarshal(text, &values)); err != nil {
		return nil, fmt.Errorf("values of release %s: %w", release, err)
	}
	return values, nil
}
