package disk

import (
	"bytes"
	"path"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
)

// Parts of the store's formats (docs/dev/FORMATS.md).
const (
	historyKey   = "m/history" // the database's key for the history of layouts
	damageFile   = "damage"
	fencedFormat = 4 // the first byte of that file, while the directories that are set aside are fenced
)

// Contents is what can be read from the databases of a data directory.
type Contents struct {
	Copies  []storage.Hint     // the hints, and the records, which have no target
	Fenced  []storage.Hint     // the same, of the databases that the node holds back
	Layouts transition.History // zero if there is none
}

// Contents reads what would survive a power loss now. It uses a copy of the files, so the node
// notices nothing, and the store's repairs at a start play no part. Whatever is missing or
// corrupted is left out.
func (d *Disk) Contents(dir string) (c Contents) {
	image := d.Image()
	c.Copies, c.Layouts = readDatabase(image, path.Join(dir, "data"))
	hints, _ := readDatabase(image, path.Join(dir, "hints"))
	c.Copies = append(c.Copies, hints...)

	if isFenced(image, dir) {
		names, _ := image.List(dir)
		for _, name := range slices.Sorted(slices.Values(names)) {
			if strings.Contains(name, ".damaged") {
				fenced, _ := readDatabase(image, path.Join(dir, name))
				c.Fenced = append(c.Fenced, fenced...)
			}
		}
	}
	return c
}

func isFenced(fs vfs.FS, dir string) bool {
	f, err := fs.Open(path.Join(dir, damageFile))
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }() // it was only read

	var format [1]byte
	_, err = f.ReadAt(format[:], 0)
	return err == nil && format[0] == fencedFormat
}

func readDatabase(fs vfs.FS, dir string) (copies []storage.Hint, layouts transition.History) {
	if _, err := fs.Stat(dir); err != nil {
		return nil, layouts
	}

	kv, err := storage.OpenPebble(storage.PebbleOptions{
		FS: fs, Dir: dir, NoTableStats: true,
		MemtableSizeBytes: storage.MemtableSizeBytesMin, CacheSizeBytes: storage.CacheSizeBytesMin,
	})
	if err != nil {
		return nil, layouts
	}
	defer func() { _ = kv.Close() }() // the copy is thrown away

	_ = kv.Scan(nil, nil, func(key, value []byte) bool {
		switch {
		case string(key) == historyKey:
			layouts, _ = transition.Decode(bytes.Clone(value))
		case storage.IsRecord(key), storage.IsHint(key):
			if stored, err := storage.Inspect(key, bytes.Clone(value)); err == nil {
				copies = append(copies, stored)
			}
		}
		return true
	})
	return copies, layouts
}
