package batch

import (
	"fmt"
	"os"
	"sync/atomic"
)

// A tempFile is an append-only file with one writer and any number of readers. It remembers its
// first error.
type tempFile struct {
	file *os.File
	size int64
	err  atomic.Pointer[error]
}

// An extent is a range of bytes in a tempFile.
type extent struct {
	offset int64
	length int
}

func createTempFile(dir string) *tempFile {
	const pattern = ".cartwheel-batches-*"
	file, err := os.CreateTemp(dir, pattern)
	if err != nil {
		file, err = os.CreateTemp("", pattern)
	}

	t := &tempFile{file: file}
	if err != nil {
		t.recordFirstError(fmt.Errorf("create a temporary file for a long history: %w", err))
		return t
	}

	// Without a name, the file disappears even if the process is killed.
	_ = os.Remove(file.Name())
	return t
}

// recordFirstError records an error, unless it is nil or not the first.
func (t *tempFile) recordFirstError(err error) {
	if err != nil {
		t.err.CompareAndSwap(nil, new(err))
	}
}

func (t *tempFile) firstError() error {
	if err := t.err.Load(); err != nil {
		return *err
	}
	return nil
}

func (t *tempFile) write(data []byte) extent {
	e := extent{t.size, len(data)}
	t.size += int64(len(data))
	if _, err := t.file.WriteAt(data, e.offset); err != nil {
		t.recordFirstError(fmt.Errorf("write the temporary file of a long history: %w", err))
	}
	return e
}

// read returns the bytes of an extent, in buffer if that is large enough. It returns nil after any
// error, because a failed write may have left a hole.
func (t *tempFile) read(e extent, buffer []byte) []byte {
	if cap(buffer) < e.length {
		buffer = make([]byte, e.length)
	}
	if _, err := t.file.ReadAt(buffer[:e.length], e.offset); err != nil {
		t.recordFirstError(fmt.Errorf("read the temporary file of a long history: %w", err))
	}

	if t.firstError() != nil {
		return nil
	}
	return buffer[:e.length]
}

func (t *tempFile) close() {
	if t.file != nil && t.file.Close() == nil {
		_ = os.Remove(t.file.Name()) // some systems cannot remove a file while it is open
	}
}
