package main

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"time"
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: archive FOLDER PREFIX")
		os.Exit(2)
	}
	if err := writeTarGz(os.Stdout, os.DirFS(os.Args[1]), os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "archive:", err)
		os.Exit(1)
	}
}

func writeTarGz(w io.Writer, folder fs.FS, prefix string) error {
	zipped := gzip.NewWriter(w)
	archive := tar.NewWriter(zipped)
	err := fs.WalkDir(folder, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := fs.Lstat(folder, name)
		if err != nil {
			return err
		}
		h := &tar.Header{
			Name: path.Join(prefix, name), Mode: 0o644,
			ModTime: info.ModTime().Truncate(time.Second),
		}
		if info.Mode()&fs.ModeSticky != 0 { // such as /tmp
			h.Mode = 0o1777
		} else if info.Mode()&0o100 != 0 {
			h.Mode = 0o755
		}
		var content []byte
		switch info.Mode().Type() {
		case fs.ModeDir:
			h.Typeflag, h.Name = tar.TypeDir, h.Name+"/"
		case fs.ModeSymlink:
			h.Typeflag = tar.TypeSymlink
			h.Linkname, err = fs.ReadLink(folder, name)
		default:
			content, err = fs.ReadFile(folder, name)
			h.Size = int64(len(content))
		}
		if err := errors.Join(err, archive.WriteHeader(h)); err != nil {
			return err
		}
		_, err = archive.Write(content)
		return err
	})
	return errors.Join(err, archive.Close(), zipped.Close())
}
