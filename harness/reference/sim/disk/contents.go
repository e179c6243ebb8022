package disk

import (
	"bytes"
	"io"
	"path"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
)

// Parts of the store's formats (docs/dev/FORMATS.md).
const (
	historyKey    = "m/history" // the database's key for the history of layouts
	fenceKey      = "m/fenced"  // the database's key for the cause of a fence
	damageFile    = "damage"
	discardMarker = "data/discard" // in that file, if the next start discards the databases
)

// Contents is what can be read from the databases of a data directory.
type Contents struct {
	Copies  []storage.Hint     // the hints, and the records, which have no target
	Fenced  []storage.Hint     // instead of Copies, if the node is fenced
	Layouts transition.History // zero if there is none

	isFenced bool
}

// Contents reads what would survive a power loss now. It uses a copy of the files, so the node
// notices nothing, and the store's repairs at a start play no part. Whatever is missing or
// corrupted is left out.
func (d *Disk) Contents(dir string) (c Contents) {
	image := d.Image()
	if !isDiscarded(image, dir) {
		c = readDatabase(image, path.Join(dir, "data"))
		c.Copies = append(c.Copies, readDatabase(image, path.Join(dir, "hints")).Copies...)
	}
	if c.isFenced {
		c.Copies, c.Fenced = nil, c.Copies
	}
	return c
}

func isDiscarded(fs vfs.FS, dir string) bool {
	f, err := fs.Open(path.Join(dir, damageFile))
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }() // it was only read

	notes, _ := io.ReadAll(f)
	return bytes.Contains(notes, []byte(discardMarker))
}

func readDatabase(fs vfs.FS, dir string) (c Contents) {
	if _, err := fs.Stat(dir); err != nil {
		return c
	}

	kv, err := storage.OpenPebble(storage.PebbleOptions{
		FS: fs, Dir: dir, NoTableStats: true,
		MemtableSizeBytes: storage.MemtableSizeBytesMin, CacheSizeBytes: storage.CacheSizeBytesMin,
	})
	if err != nil {
		return c
	}
	defer func() { _ = kv.Close() }() // the copy is thrown away

	_ = kv.Scan(nil, nil, func(key, value []byte) bool {
		switch {
		case string(key) == historyKey:
			c.Layouts, _ = transition.Decode(bytes.Clone(value))
		case string(key) == fenceKey:
			c.isFenced = len(value) > 0 // otherwise it is only unconfirmed
		case storage.IsRecord(key), storage.IsHint(key):
			if stored, err := storage.Inspect(key, bytes.Clone(value)); err == nil {
				c.Copies = append(c.Copies, stored)
			}
		}
		return true
	})
	return c
}
