package polls

import (
	"errors"
	"fmt"
	"os"
	"strconv"

	"golang.org/x/sys/unix"

	"cartwheel/nemesis/inject/procfs"
)

// enterContainer gives the children of the calling thread the namespaces and the capabilities of a
// container's first process. That cannot be undone, so the thread must not be used again.
func enterContainer(container string, init int) error {
	// An open directory stays with its process, even if another process gets the same ID.
	process, err := os.OpenRoot(procfs.Path(init, ""))
	if err != nil {
		return err
	}
	defer func() { _ = process.Close() }()

	var namespaces []*os.File
	for _, name := range []string{"user", "ipc", "uts", "net", "pid", "mnt"} {
		namespace, err := os.Open(procfs.Path(init, "ns/"+name))
		if err != nil {
			return err
		}
		defer func() { _ = namespace.Close() }()
		namespaces = append(namespaces, namespace)
	}

	capabilities, err := strconv.ParseUint(procfs.StatusField(init, "CapBnd"), 16, 64)
	if err != nil || len(procfs.FilterByContainer([]int{init}, container)) == 0 {
		return errors.New("the container has exited")
	}
	if _, err := process.Stat("status"); err != nil {
		return fmt.Errorf("the container has exited: %w", err)
	}
	if err := requireOwnUserNamespace(namespaces[0]); err != nil {
		return err
	}

	if err := unix.Unshare(unix.CLONE_FS); err != nil { // the threads of a process share their root
		return fmt.Errorf("unshare: %w", err)
	}
	for _, namespace := range namespaces[1:] {
		if err := unix.Setns(int(namespace.Fd()), 0); err != nil {
			return fmt.Errorf("enter %s: %w", namespace.Name(), err)
		}
	}
	return limitCapabilitiesOfChildren(capabilities)
}

// requireOwnUserNamespace returns an error for any other one, which a process with threads cannot
// enter. The command would then have the rights of the machine's root.
func requireOwnUserNamespace(namespace *os.File) error {
	theirs, err := namespace.Stat()
	ours, ourErr := os.Stat("/proc/self/ns/user")
	if err := errors.Join(err, ourErr); err != nil {
		return err
	}
	if !os.SameFile(theirs, ours) {
		return errors.New("the container has a user namespace of its own")
	}
	return nil
}

// limitCapabilitiesOfChildren limits the two sets from which a program that root starts gets its
// capabilities, see capabilities(7).
func limitCapabilitiesOfChildren(allowed uint64) error {
	for c := range uintptr(unix.CAP_LAST_CAP + 1) {
		if allowed&(1<<c) != 0 {
			continue
		}
		// An older kernel does not know the last ones.
		if err := unix.Prctl(unix.PR_CAPBSET_DROP, c, 0, 0, 0); err != nil && !errors.Is(err, unix.EINVAL) {
			return fmt.Errorf("drop capability %d: %w", c, err)
		}
	}

	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var sets [2]unix.CapUserData
	if err := unix.Capget(&header, &sets[0]); err != nil {
		return fmt.Errorf("read the capabilities: %w", err)
	}
	sets[0].Inheritable, sets[1].Inheritable = 0, 0
	return unix.Capset(&header, &sets[0])
}
