package output

import (
	"errors"
	"io/fs"
	"os"
)

// WriteNamed replaces the content of a file that the user has named, if [Kind.CheckNamed] accepts
// the file. It writes in place, so that links and mounted files keep working.
func (k Kind) WriteNamed(path string, data []byte) error {
	if err := k.CheckNamed(path); err != nil {
		return err
	}
	return write(path, os.O_TRUNC, data)
}

// Append appends to a file or a stream that the user has named, and creates the file if needed.
func Append(path string, data []byte) error { return write(path, os.O_APPEND, data) }

func write(path string, openFlag int, data []byte) error {
	// Opening /dev/stdout again would truncate the log to which the shell has redirected it.
	if info, err := os.Stat(path); err == nil {
		if stream := standardStream(info); stream != nil {
			_, err := stream.Write(data)
			return err
		}
	}

	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|openFlag, 0o644)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Close())
}

// isStream reports whether writing to a file only adds to what was written before.
func isStream(info fs.FileInfo) bool {
	return info.Mode()&(fs.ModeCharDevice|fs.ModeNamedPipe|fs.ModeSocket) != 0 || standardStream(info) != nil
}

// standardStream returns standard output or standard error if that is the file, and otherwise nil.
func standardStream(info fs.FileInfo) *os.File {
	for _, stream := range []*os.File{os.Stdout, os.Stderr} {
		if open, err := stream.Stat(); err == nil && os.SameFile(info, open) {
			return stream
		}
	}
	return nil
}

// IsSameFile reports whether two paths lead to one existing file or folder.
func IsSameFile(a, b string) bool {
	first, firstErr := os.Stat(a)
	second, secondErr := os.Stat(b)
	return firstErr == nil && secondErr == nil && os.SameFile(first, second)
}
