package docker

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/docker/docker/api/types/container"
	"golang.org/x/sync/errgroup"
)

// A Copy is a file or a directory that is put into a container before it starts. It replaces a bind
// mount, so that nothing in the container can change the original.
type Copy struct {
	Source  string // on this machine; empty: Content
	Content string
	Target  string
	Hollow  string // a directory in the container that is copied without its contents
}

// copyInto makes the copies in a container, with the owners and modes of the originals.
func (p *plan) copyInto(ctx context.Context, id string, copies []Copy) error {
	if len(copies) == 0 {
		return nil
	}
	r, w := io.Pipe()
	var eg errgroup.Group
	eg.Go(func() (err error) {
		archive := tar.NewWriter(w)
		for i := 0; i < len(copies) && err == nil; i++ {
			err = copies[i].write(archive)
		}
		if err == nil {
			err = archive.Close()
		}
		return errors.Join(err, w.CloseWithError(err))
	})
	err := p.cli.CopyToContainer(ctx, id, "/", r, container.CopyToContainerOptions{})
	return wrap(errors.Join(err, r.Close(), eg.Wait()), "copy files")
}

func (c Copy) write(w *tar.Writer) error {
	if c.Source == "" {
		h := &tar.Header{Name: c.Target[1:], Mode: 0o444, Size: int64(len(c.Content))}
		if err := w.WriteHeader(h); err != nil {
			return err
		}
		_, err := io.WriteString(w, c.Content)
		return err
	}
	root, err := filepath.EvalSymlinks(c.Source)
	if err != nil {
		return err
	}
	return filepath.Walk(root, func(name string, info fs.FileInfo, err error) error {
		if info == nil || info.Mode().Type()&^(fs.ModeDir|fs.ModeSymlink) != 0 {
			return err // sockets and devices cannot be copied
		}
		target := path.Join(c.Target, strings.TrimPrefix(name, root))
		if err != nil && target != c.Hollow {
			return err
		}
		link, _ := os.Readlink(name) // empty unless it is a link
		h, err := tar.FileInfoHeader(info, link)
		if err != nil {
			return err
		}
		h.Name, h.Uname, h.Gname = target[1:], "", ""
		switch err := w.WriteHeader(h); {
		case err == nil && target == c.Hollow:
			return filepath.SkipDir
		case err != nil || !info.Mode().IsRegular():
			return err
		}
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		if _, err = io.CopyN(w, f, h.Size); err != nil {
			err = fmt.Errorf("%s: %w", name, err)
		}
		return errors.Join(err, f.Close())
	})
}
