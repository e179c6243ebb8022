package batch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"cartwheel/harness"
	"cartwheel/harness/history"
)

// A Reader returns the lines of a history, and then io.EOF. A [history.Reader] is one.
type Reader interface {
	Next() (harness.Op, error)
}

// Read returns all lines of a reader. The caller closes the history.
func Read(ctx context.Context, in Reader, o Options) (*History, error) {
	b := NewBuilder(o)
	err := b.AddAll(ctx, in)

	h := b.History()
	if err = cmp.Or(err, h.Err()); err != nil {
		h.Close()
		return nil, err
	}
	return h, nil
}

// AddAll adds the lines of a reader until it returns io.EOF.
func (b *Builder) AddAll(ctx context.Context, in Reader) (err error) {
	var op harness.Op
	for err == nil {
		if op, err = in.Next(); err != nil {
			break
		}
		b.Add(&op)

		if b.size.Lines%100_000 == 0 {
			Progressf(ctx, "read %d history lines", b.size.Lines)
			err = context.Cause(ctx)
		}
	}

	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// ReadFile is [history.ReadFile] for a file of any length. The caller closes the history.
func ReadFile(ctx context.Context, path string) (h *History, notes []string, err error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, nil, fmt.Errorf("open history: %w", err)
	}
	defer func() { _ = file.Close() }() // the file was only read

	in := history.NewReader(file)
	if h, err = Read(ctx, in, Options{Dir: filepath.Dir(path)}); err != nil {
		return nil, nil, fmt.Errorf("%s: %w", path, err)
	}
	return h, in.Notes(), nil
}
