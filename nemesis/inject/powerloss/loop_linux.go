package powerloss

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	diskBytes       = 64 << 30 // the image is sparse
	loopMajor       = 7
	attachTriesMax  = 20               // concurrent runs compete for free devices
	unmountTimeout  = 90 * time.Second // see [loopDevice.awaitUnmounted]
	unmountInterval = 5 * time.Millisecond
)

// A loopDevice is the path of a loop device.
type loopDevice string

// createAndMountDisk makes a file system in the image, mounts it, and opens its loop device. A device
// that "mount -o loop" has set up is detached automatically when its last user closes it, so we
// never detach one by name.
func createAndMountDisk() (*os.File, error) {
	if err := errors.Join(os.Mkdir(mountPoint, 0o700), os.WriteFile(imagePath, nil, 0o600),
		os.Truncate(imagePath, diskBytes)); err != nil {
		return nil, err
	}

	// Since Linux 6.16, ext4 caches a file in large folios and writes each of them whole, so a large
	// write could not tear between its pages. The feature "encrypt" turns large folios off, and encrypts
	// nothing by itself. See ext4_should_enable_large_folio in the kernel's fs/ext4/inode.c.
	if err := runProgram("mkfs.ext4", "-q", "-b", "4096", "-m", "0", "-J", "size=64", "-O", "encrypt",
		"-E", "lazy_itable_init=1,lazy_journal_init=1", imagePath); err != nil {
		return nil, err
	}

	for try := 1; ; try++ {
		err := createDeviceFiles()
		if err == nil {
			err = runProgram("mount", "-t", "ext4", "-o", "loop,noinit_itable", imagePath, mountPoint)
		}
		if err == nil {
			break
		} else if try == attachTriesMax {
			return nil, err
		}
	}

	var root unix.Stat_t
	if err := unix.Stat(mountPoint, &root); err != nil {
		return nil, err
	}
	number := uint64(root.Dev)
	target, err := os.Readlink(fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(number), unix.Minor(number)))
	if err != nil {
		return nil, err
	}
	return os.Open("/dev/" + filepath.Base(target))
}

func runProgram(name string, args ...string) error {
	if output, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", name, err, strings.TrimSpace(string(output)))
	}
	return nil
}

// createDeviceFiles gives the container a file for each loop device of the machine. If all are
// taken, it first has the kernel make another.
func createDeviceFiles() error {
	err := withDescriptor("/dev/loop-control", func(fd int) error {
		_, err := unix.IoctlRetInt(fd, unix.LOOP_CTL_GET_FREE)
		return err
	})

	devices, _ := filepath.Glob("/sys/block/loop*") // the pattern is valid
	for _, dir := range devices {
		var major, minor uint32
		numbers, _ := os.ReadFile(dir + "/dev")
		if _, gone := fmt.Sscanf(string(numbers), "%d:%d", &major, &minor); gone != nil {
			continue
		}

		made := unix.Mknod("/dev/"+filepath.Base(dir), unix.S_IFBLK|0o600, int(unix.Mkdev(loopMajor, minor)))
		if made != nil && !errors.Is(made, fs.ErrExist) {
			err = errors.Join(err, fmt.Errorf("create the file of %s: %w", dir, made))
		}
	}
	return err
}

// holdsImage reports whether the device is backed by this container's image. The image has the same
// path in all containers, so the inode is compared.
func (d loopDevice) holdsImage() bool {
	var image unix.Stat_t
	var status *unix.LoopInfo64
	err := withDescriptor(string(d), func(fd int) (err error) {
		status, err = unix.IoctlLoopGetStatus64(fd)
		return err
	})
	return err == nil && unix.Stat(imagePath, &image) == nil &&
		status.Device == uint64(image.Dev) && status.Inode == image.Ino
}

// whileMounted mounts the disk for one call.
func (d loopDevice) whileMounted(do func() error) error {
	if !d.holdsImage() {
		return fmt.Errorf("%s no longer holds this run's disk", d)
	}
	if err := unix.Mount(string(d), mountPoint, "ext4", 0, "noinit_itable"); err != nil {
		return fmt.Errorf("mount %s: %w", d, err)
	}
	return errors.Join(do(), unix.Unmount(mountPoint, unix.MNT_DETACH))
}

// shutDown stops the file system that holds a directory, without writing its journal. The ioctl
// would stop any ext4 or XFS, including the machine's. So the directory is opened first, and that
// descriptor must be on this container's loop device.
func (d loopDevice) shutDown(dir string) error {
	const shutdown, noLogFlush = 0x8004587D, 2 // EXT4_IOC_SHUTDOWN and its flag, from uapi/linux/ext4.h
	return withDescriptor(dir, func(fd int) error {
		var opened, device unix.Stat_t
		if err := errors.Join(unix.Fstat(fd, &opened), unix.Stat(string(d), &device)); err != nil {
			return fmt.Errorf("refused to shut down: %w", err)
		}

		on := uint64(opened.Dev)
		if unix.Major(on) != loopMajor || device.Mode&unix.S_IFMT != unix.S_IFBLK || opened.Dev != device.Rdev ||
			!d.holdsImage() {
			return fmt.Errorf("refused to shut down: it is on device %d:%d, not on this run's loop device %s",
				unix.Major(on), unix.Minor(on), d)
		}
		return unix.IoctlSetPointerInt(fd, shutdown, noLogFlush)
	})
}

// awaitUnmounted waits until no mount is left. Until then a new one would share the file system that
// was shut down. A new mount namespace has a copy of each mount of the engine, and unmounts reach that
// copy only if the engine's mounts are shared. So any container that is being started, and any
// "docker cp", keeps the disk mounted until it has changed its root. A busy machine stretches that.
func (d loopDevice) awaitUnmounted() error {
	for begun := time.Now(); time.Since(begun) < unmountTimeout; time.Sleep(unmountInterval) {
		if _, err := os.Stat("/sys/fs/ext4/" + filepath.Base(string(d))); err != nil {
			return nil
		}
	}
	return fmt.Errorf("%s is still mounted: the machine is overloaded, or a container or a sandbox "+
		"has a copy of Docker's mounts", d)
}

// requestCounts are the requests that a device has completed.
type requestCounts struct{ writes, flushes uint64 }

// countRequests reads the file of the kernel's Documentation/block/stat.rst. Kernels before 5.5 count
// no flushes, so each write counts as one.
func (d loopDevice) countRequests() (c requestCounts, err error) {
	const writesField, flushesField = 4, 15
	text, err := os.ReadFile("/sys/block/" + filepath.Base(string(d)) + "/stat")
	fields := strings.Fields(string(text))
	if len(fields) <= writesField {
		return c, errors.Join(fmt.Errorf("%s has no statistics", d), err)
	}

	c.writes, err = strconv.ParseUint(fields[writesField], 10, 64)
	if c.flushes = c.writes; err == nil && len(fields) > flushesField {
		c.flushes, err = strconv.ParseUint(fields[flushesField], 10, 64)
	}
	return c, err
}
