package storage

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	iofs "io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
)

const (
	// backupListFile stores the [backupList], beside the two databases.
	backupListFile   = "backup.json"
	backupListFormat = 1

	// backupListMark is a comment at the end of each database's file of options. It tells a copy
	// that has lost its list from a backup of an earlier release, which never had one.
	backupListMark = "# The files of this backup are listed in ../" + backupListFile + "\n"
	// optionsFilePrefix begins the name of Pebble's file of options.
	optionsFilePrefix = "OPTIONS-"
)

// backupDatabases are the directories of a backup, in the order in which they are copied.
var backupDatabases = []string{"hints", "data"}

// A backupList proves that a copy of a backup is whole. The engine cannot: it takes a log that is
// missing or short for the result of a crash.
type backupList struct {
	Format int                    `json:"format"`
	ID     uint64                 `json:"id,string"` // the same in the copies of all members; 0: none
	Files  map[string]fileSummary `json:"files"`     // by path in the backup; empty until it is finished
}

type fileSummary struct {
	SizeBytes int64  `json:"bytes"`
	SHA256    string `json:"sha256"`
}

func (l backupList) save(fs vfs.FS, dir string) error {
	b, _ := json.MarshalIndent(l, "", "\t") // strings and numbers always marshal
	return replaceFile(fs, dir, backupListFile, append(b, '\n'))
}

// finishBackup marks the databases in dir, and lists their files.
func finishBackup(ctx context.Context, fs vfs.FS, dir string, l backupList) error {
	files, err := databaseFiles(fs, dir)
	if err != nil {
		return err
	}

	l.Files = map[string]fileSummary{}
	for _, file := range files {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if isOptionsFile(file) {
			options, err := readSmallFile(fs, dir, file)
			if err == nil {
				db, name := path.Split(file)
				err = replaceFile(fs, path.Join(dir, db), name, append(options, backupListMark...))
			}
			if err != nil {
				return err
			}
		}
		if l.Files[file], err = summarizeFile(fs, path.Join(dir, file)); err != nil {
			return err
		}
	}
	return l.save(fs, dir)
}

// verifyBackup returns the id of a backup, or an error if the copy in dir differs from the
// original.
func verifyBackup(fs vfs.FS, dir string) (id uint64, err error) {
	files, err := databaseFiles(fs, dir)
	if err != nil {
		return 0, err
	}
	stored, err := readSmallFile(fs, dir, backupListFile)
	if err != nil {
		return 0, err
	}
	if stored == nil {
		return 0, verifyUnlistedBackup(fs, dir, files)
	}

	var l backupList
	switch err := json.Unmarshal(stored, &l); {
	case err != nil:
		return 0, incompleteCopyError("%s cannot be read: %v", backupListFile, err)
	case l.Format != backupListFormat:
		return 0, fmt.Errorf("%s has the format %d, and this release reads %d: %w",
			backupListFile, l.Format, backupListFormat, store.ErrInvalid)
	case len(l.Files) == 0:
		return 0, fmt.Errorf("the backup was never finished, use another one: %w", store.ErrInvalid)
	}

	for _, file := range slices.Sorted(maps.Keys(l.Files)) {
		if _, found := slices.BinarySearch(files, file); !found {
			return 0, incompleteCopyError("%s is missing", file)
		}
	}
	for _, file := range files {
		if err := l.verifyFile(fs, dir, file); err != nil {
			return 0, err
		}
	}
	return l.ID, nil
}

func (l backupList) verifyFile(fs vfs.FS, dir, file string) error {
	want, isListed := l.Files[file]
	if !isListed {
		return incompleteCopyError("%s is no part of the backup", file)
	}

	switch got, err := summarizeFile(fs, path.Join(dir, file)); {
	case err != nil:
		return err
	case got.SizeBytes != want.SizeBytes:
		return incompleteCopyError("%s has %d bytes instead of %d", file, got.SizeBytes, want.SizeBytes)
	case got != want:
		return incompleteCopyError("%s has another checksum", file)
	}
	return nil
}

// verifyUnlistedBackup checks a backup of an earlier release, or the directory of a stopped node.
// All that is known of them is that each database has a log and a file of options.
func verifyUnlistedBackup(fs vfs.FS, dir string, files []string) error {
	for _, db := range backupDatabases {
		hasLog, hasOptions := false, false
		for _, file := range files {
			if path.Dir(file) != db {
				continue
			}
			hasLog = hasLog || path.Ext(file) == ".log"
			if !isOptionsFile(file) {
				continue
			}

			options, err := readSmallFile(fs, dir, file)
			if err != nil {
				return err
			}
			if bytes.HasSuffix(options, []byte(backupListMark)) {
				return incompleteCopyError("%s is missing", backupListFile)
			}
			hasOptions = true
		}

		switch {
		case !hasLog:
			return incompleteCopyError("%s/*.log is missing", db)
		case !hasOptions:
			return incompleteCopyError("%s/%s* is missing", db, optionsFilePrefix)
		}
	}
	return nil
}

// acceptBackupInPlace verifies a backup that was copied into a node's directory, if there is one.
// It then removes the list, because the files are about to change.
func acceptBackupInPlace(fs vfs.FS, dir string) error {
	list := path.Join(dir, backupListFile)
	if _, err := fs.Stat(list); err != nil {
		return nil
	}
	if _, err := verifyBackup(fs, dir); err != nil {
		return err
	}
	return errors.Join(fs.Remove(list), syncDir(fs, dir))
}

func incompleteCopyError(format string, args ...any) error {
	return fmt.Errorf("the copy of the backup is incomplete or changed, copy its whole directory again: %s: %w",
		fmt.Sprintf(format, args...), store.ErrInvalid)
}

func isOptionsFile(file string) bool { return strings.HasPrefix(path.Base(file), optionsFilePrefix) }

// databaseFiles returns the sorted paths of the files of both databases, relative to dir.
func databaseFiles(fs vfs.FS, dir string) (files []string, err error) {
	for _, db := range backupDatabases {
		err := eachFile(fs, path.Join(dir, db), func(file string, _ int64) error {
			files = append(files, path.Join(db, file))
			return nil
		})
		if err != nil && !errors.Is(err, iofs.ErrNotExist) {
			return nil, err
		}
	}
	slices.Sort(files)
	return files, nil
}

func summarizeFile(fs vfs.FS, name string) (fileSummary, error) {
	f, err := fs.Open(name)
	if err != nil {
		return fileSummary{}, err
	}
	sum := sha256.New()
	size, err := io.Copy(sum, f)
	return fileSummary{size, hex.EncodeToString(sum.Sum(nil))}, errors.Join(err, f.Close())
}
