package remote

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

const (
	// copiedFilesBytesMax limits the total bytes of the files that are copied to the pod.
	copiedFilesBytesMax = 256 << 20
	// fileChunkBytesMax limits the bytes of result files in one message.
	fileChunkBytesMax = 1 << 20
)

// ReadFiles reads files and whole folders for [Serve].
func ReadFiles(paths []string) (files []File, err error) {
	var size int64
	read := func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := os.Stat(path)
		if err != nil || !info.Mode().IsRegular() {
			return err
		}
		if size += info.Size(); size > copiedFilesBytesMax {
			return fmt.Errorf("more than %d MiB: put them into an image", copiedFilesBytesMax>>20)
		}
		f := File{Mode: info.Mode().Perm() | 0o600}
		if f.Path, err = filepath.Abs(path); err == nil {
			f.Data, err = os.ReadFile(path)
		}
		files = append(files, f)
		return err
	}

	for _, path := range paths {
		if err := filepath.WalkDir(path, read); err != nil {
			return nil, fmt.Errorf("read files for the clients: %w", err)
		}
	}
	return files, nil
}

func (f File) write() error {
	if err := os.MkdirAll(filepath.Dir(f.Path), 0o755); err != nil {
		return err
	}
	to, err := os.OpenFile(f.Path, os.O_CREATE|os.O_WRONLY, f.Mode)
	if err != nil {
		return err
	}
	_, err = to.WriteAt(f.Data, f.Offset)
	return errors.Join(err, to.Truncate(f.Offset+int64(len(f.Data))), to.Close())
}

// sendFolder sends all files of a folder in parts.
func sendFolder(dir fs.FS, send func(File) error) error {
	buffer := make([]byte, fileChunkBytesMax)
	return fs.WalkDir(dir, ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		from, err := dir.Open(path)
		if err != nil {
			return err
		}
		defer func() { _ = from.Close() }()
		for offset := int64(0); ; offset += fileChunkBytesMax {
			n, err := io.ReadFull(from, buffer)
			if err == nil || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
				err = send(File{Path: path, Offset: offset, Data: buffer[:n]})
			}
			if err != nil || n < fileChunkBytesMax {
				return err
			}
		}
	})
}
