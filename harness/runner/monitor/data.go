package monitor

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"cartwheel/harness"
	"cartwheel/internal/secret"
)

// omittedListFile is the last file of an archive that lacks others. It lists them.
const omittedListFile = "LEFT-OUT.txt"

var (
	errTooBig = errors.New("the archive would be larger than --keep-data")
	errSecret = errors.New("it contains a secret of the run")
)

// ArchiveDataDir writes a node's data directory into the folder dir, as NODE.tar.gz of about limit
// bytes at most. It leaves out whole files: those that do not fit, and those with a known secret.
func (m *Monitor) ArchiveDataDir(ctx context.Context, n harness.NodeID, dir string, limit int64) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}

	path := filepath.Join(dir, strings.TrimSuffix(logName(n, ""), ".log")+".tar.gz")
	f, err := os.Create(path)
	if err != nil {
		return err
	}

	from, to := io.Pipe()
	var fetching sync.WaitGroup
	fetching.Go(func() { _ = to.CloseWithError(m.Data(ctx, n, to)) }) // the reader gets the error
	a := &dataDirArchiveWriter{file: f, limit: limit, secrets: m.secrets}
	err = errors.Join(a.copySecretFreeEntries(tar.NewReader(from)), f.Close(), from.Close())
	fetching.Wait()
	if err != nil {
		_ = os.Remove(path) // an incomplete file would look complete
	}
	return err
}

// A dataDirArchiveWriter compresses each entry by itself, so that it can take the last one back.
// Readers of gzip join such members (RFC 1952, section 2.2).
type dataDirArchiveWriter struct {
	file        *os.File
	size, limit int64
	secrets     secret.Set
	zip         *gzip.Writer
}

func (a *dataDirArchiveWriter) copySecretFreeEntries(from *tar.Reader) error {
	a.zip, _ = gzip.NewWriterLevel(a, gzip.BestSpeed) // the level is valid
	var leftOut strings.Builder
	for {
		h, err := from.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil && a.secrets.OccursIn(h.Name+" "+h.Linkname) {
			err = errSecret
		} else if err == nil {
			err = a.addEntry(h, &secretDetectingReader{from: from, secrets: a.secrets})
		}
		if !errors.Is(err, errTooBig) && !errors.Is(err, errSecret) {
			if err != nil {
				return err
			}
		} else if leftOut.Len() < maskBlockBytesMax {
			fmt.Fprintf(&leftOut, "%s (%d bytes): %v\n", a.secrets.Mask(h.Name), h.Size, err)
		}
	}

	a.limit += 2 * maskBlockBytesMax
	if leftOut.Len() > 0 {
		h := &tar.Header{Name: omittedListFile, Mode: 0o644, Size: int64(leftOut.Len())}
		if err := a.addEntry(h, strings.NewReader(leftOut.String())); err != nil {
			return err
		}
	}

	a.zip.Reset(a)
	return errors.Join(tar.NewWriter(a.zip).Close(), a.zip.Close())
}

// addEntry appends an entry, or nothing.
func (a *dataDirArchiveWriter) addEntry(h *tar.Header, contents io.Reader) error {
	before := a.size
	a.zip.Reset(a)
	w := tar.NewWriter(a.zip)
	err := w.WriteHeader(h)
	if err == nil {
		_, err = io.Copy(w, contents)
	}
	if err == nil {
		err = w.Flush()
	}

	if err == nil {
		err = a.zip.Close()
	}
	if err != nil {
		a.size = before
		return cmp.Or(a.file.Truncate(before), err)
	}
	return nil
}

func (a *dataDirArchiveWriter) Write(p []byte) (int, error) {
	if a.size+int64(len(p)) > a.limit {
		return 0, errTooBig
	}
	n, err := a.file.WriteAt(p, a.size)
	a.size += int64(n)
	return n, err
}

// A secretDetectingReader fails when it has read a secret.
type secretDetectingReader struct {
	from    io.Reader
	secrets secret.Set
	tail    string // of the last read, in which a secret may have begun
}

func (g *secretDetectingReader) Read(p []byte) (int, error) {
	n, err := g.from.Read(p)
	text := g.tail + string(p[:n])
	if g.secrets.OccursIn(text) {
		return 0, errSecret
	}
	g.tail = text[max(0, len(text)-4<<10):]
	return n, err
}
