package docker

import (
	"archive/tar"
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/container"
	"golang.org/x/sync/errgroup"
)

// A Copy is a file or a directory that is put into a container before it starts. It replaces a bind
// mount, so that nothing in the container can change the original.
type Copy struct {
	Source   string // on this machine; empty: Content
	Content  string
	Target   string
	EmptyDir string // a directory in the container that is copied without its contents

	// Without a Source: the mode, by default 0444, and the owner. [fs.ModeDir] makes it a directory
	// that the container's user can write.
	Mode     fs.FileMode
	UID, GID int
}

// A fileOwner is the user for whom copies are made. Docker Desktop shows a bind mount as owned by
// whoever uses it, so files that work there may have any owner on this machine.
type fileOwner struct {
	uid int // of the container; with 0 the originals' owners are kept
	// worldWritableDirs may write directories, because root may start the store as another user
	worldWritableDirs bool
}

func (p *podFactory) fileOwnerIn(ctx context.Context, id string) (fileOwner, error) {
	c, err := p.cli.ContainerInspect(ctx, id)
	if err != nil {
		return fileOwner{}, err
	}

	user, _, _ := strings.Cut(c.Config.User, ":")
	if user == "" || user == "root" || user == "0" {
		info, err := p.cli.Info(ctx)
		desktop := runtime.GOOS != "linux" || info.OperatingSystem == "Docker Desktop"
		return fileOwner{worldWritableDirs: desktop}, err
	}
	if uid, err := strconv.Atoi(user); err == nil {
		return fileOwner{uid: uid}, nil
	}

	packed, _, err := p.cli.CopyFromContainer(ctx, id, "/etc/passwd")
	if err != nil {
		return fileOwner{}, fmt.Errorf("user %s: %w", user, err)
	}
	defer func() { _ = packed.Close() }()

	archive := tar.NewReader(packed)
	_, err = archive.Next()
	for lines := bufio.NewScanner(archive); lines.Scan(); {
		if fields := strings.Split(lines.Text(), ":"); len(fields) > 2 && fields[0] == user {
			uid, err := strconv.Atoi(fields[2])
			return fileOwner{uid: uid}, err
		}
	}
	return fileOwner{}, err // the engine reports an unknown user when the container starts
}

func (o fileOwner) applyTo(h *tar.Header) *tar.Header {
	if h.Uid = cmp.Or(o.uid, h.Uid); o.worldWritableDirs && h.Typeflag == tar.TypeDir {
		h.Mode |= 0o777
	}
	return h
}

// copyInto makes the copies in a container.
func (p *podFactory) copyInto(ctx context.Context, id string, copies []Copy) error {
	if len(copies) == 0 {
		return nil
	}
	to, err := p.fileOwnerIn(ctx, id)
	if err != nil {
		return fmt.Errorf("copy files: %w", err)
	}
	for _, c := range copies {
		if err := p.copyOne(ctx, id, c, to); err != nil {
			return fmt.Errorf("copy files to %s: %w", c.Target, err)
		}
	}
	return nil
}

// copyOne unpacks a copy in the nearest directory that exists. Some engines refuse an archive whose
// names lead through an absolute link (moby/moby#53258).
func (p *podFactory) copyOne(ctx context.Context, id string, c Copy, to fileOwner) error {
	c.Target = path.Join("/", c.Target)
	dir := path.Dir(c.Target)
	for ; dir != "/"; dir = path.Dir(dir) {
		if _, err := p.cli.ContainerStatPath(ctx, id, dir); err == nil {
			c.Target = strings.TrimPrefix(c.Target, dir)
			if hollow, below := strings.CutPrefix(c.EmptyDir, dir); below {
				c.EmptyDir = hollow
			} else {
				c.EmptyDir = ""
			}
			break
		}
	}

	r, w := io.Pipe()
	var eg errgroup.Group
	eg.Go(func() error {
		archive := tar.NewWriter(w)
		err := c.write(archive, to)
		if err == nil {
			err = archive.Close()
		}
		return errors.Join(err, w.CloseWithError(err))
	})

	err := p.cli.CopyToContainer(ctx, id, dir, r, container.CopyToContainerOptions{})
	return errors.Join(err, r.Close(), eg.Wait())
}

func (c Copy) write(w *tar.Writer, to fileOwner) error {
	h := &tar.Header{
		Name: c.Target[1:], Mode: int64(cmp.Or(c.Mode.Perm(), 0o444)), Uid: c.UID, Gid: c.GID,
		Size: int64(len(c.Content)),
	}

	switch {
	case c.Mode.IsDir() && to == fileOwner{}:
		return nil // it keeps the owner that it has in the image
	case c.Mode.IsDir():
		h.Typeflag = tar.TypeDir
		return w.WriteHeader(to.applyTo(h))
	case c.Source == "":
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
		if err != nil && target != c.EmptyDir {
			return err
		}

		link, _ := os.Readlink(name) // empty unless it is a link
		h, err := tar.FileInfoHeader(info, link)
		if err != nil {
			return err
		}

		h.Name, h.Uname, h.Gname = target[1:], "", ""
		switch err := w.WriteHeader(to.applyTo(h)); {
		case err == nil && target == c.EmptyDir:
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
